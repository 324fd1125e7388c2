package txn

import (
	"errors"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// expiringHost is a slowHost whose reads fail, and whose deadline comes after some pauses.
type expiringHost struct {
	slowHost
	pauses int
}

func (h *expiringHost) Pause(time.Duration) bool {
	h.now = h.now.Add(askEvery)
	h.pauses--
	return h.pauses >= 0
}

func (h *expiringHost) ReadLedgers([]replica.Key) []LedgerResult {
	h.now = h.now.Add(h.takes)
	return []LedgerResult{{Err: replica.Errorf(replica.KindUnavailable, "no owner has answered")}}
}

func TestWhomAWaiterBlamesAtItsDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		checks int
		takes  time.Duration
		isBusy bool
	}{
		"a check that has just begun": {1, time.Millisecond, true},
		"a check that has waited":     {1, silenceMin, false},
		"two checks that failed":      {2, time.Millisecond, false},
	} {
		h := &expiringHost{slowHost: slowHost{now: time.Unix(100, 0), takes: c.takes}, pauses: c.checks - 1}
		w := new(Waiter)
		var err error
		for err == nil {
			err = w.Wait(h, BlockingLock{Holder: replica.Transaction{ID: 7, Lease: Lease}})
		}
		if errors.Is(err, ErrBusy) != c.isBusy {
			t.Errorf("%s: %v", name, err)
		}
	}
}
