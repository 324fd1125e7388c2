package txn

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// slowHost is a Host whose steps and looks all take the same time.
type slowHost struct {
	now   time.Time
	takes time.Duration
	// aborts is how many commits find their lock gone.
	aborts     int
	holder     replica.Transaction
	isRenewing bool
	taken      []replica.StepKind
}

func (h *slowHost) Now() time.Time           { return h.now }
func (h *slowHost) TimeReached() time.Time   { return h.now }
func (h *slowHost) Pause(time.Duration) bool { return true }
func (h *slowHost) Random() uint64           { return 1 }
func (h *slowHost) Post([]Step)              {}

func (h *slowHost) Repeat(Step, time.Duration) (stop func()) {
	h.isRenewing = true
	return func() { h.isRenewing = false }
}

func (h *slowHost) Take(steps []Step) []StepResult {
	h.now = h.now.Add(h.takes)
	h.taken = append(h.taken, steps[0].Kind)
	answers := make([]StepResult, len(steps))
	if steps[0].Kind == replica.StepCommit && h.aborts > 0 {
		h.aborts--
		answers[0].Outcome = replica.OutcomeAborted
	}
	return answers
}

// ReadLedgers finds an intent that was renewed just when the look began.
func (h *slowHost) ReadLedgers([]replica.Key) []LedgerResult {
	intents := []Intent[struct{}]{{Transaction: h.holder, Renewed: h.now.UnixMilli()}}
	h.now = h.now.Add(h.takes)
	return []LedgerResult{{Ledger: Ledger{Intents: intents}}}
}

func TestTheLeaseDoublesOnlyIfItMayHaveRunOut(t *testing.T) {
	for takes, want := range map[time.Duration][]time.Duration{
		time.Millisecond: {1, 1, 1},
		Lease:            {1, 2, 4, 4},
		time.Minute:      {1, 2, 4, 8, 16, 16},
	} {
		h, keys := &slowHost{takes: takes, aborts: len(want) - 1}, []replica.Key{{Key: "a"}, {Key: "b"}}
		var leases []time.Duration
		err := Run(h, func(a *Attempt) error {
			leases = append(leases, a.Lease/Lease)
			if err := a.Lock(keys); err != nil || !h.isRenewing {
				t.Fatalf("locking: %v, renewing: %v", err, h.isRenewing)
			}
			return a.Commit(keys)
		})
		if err != nil || h.isRenewing || !slices.Equal(leases, want) {
			t.Errorf("steps of %v: leases %d, want %d; error %v, renewing: %v", takes, leases, want, err, h.isRenewing)
		}
	}
}

func TestASlowLookAbortsNoLiveTransaction(t *testing.T) {
	h := &slowHost{now: time.Unix(100, 0), takes: 2 * Lease, holder: replica.Transaction{ID: 7, Lease: Lease}}
	if err := new(Waiter).Wait(h, BlockingLock{Holder: h.holder}); err != nil || len(h.taken) > 0 {
		t.Errorf("error %v, steps %v", err, h.taken)
	}
}
