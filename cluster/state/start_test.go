package state

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica"
)

// TestLearn checks that a record accepts a higher count only for its own pending start.
func TestLearn(t *testing.T) {
	for _, own := range []string{"", "mine"} {
		for count := range uint64(6) {
			for _, nonce := range []string{"", "mine", "other"} {
				record := StartRecord{Count: 3, Nonce: own}
				want, old := record, count > 3
				if count == 4 && own == "mine" && nonce == "mine" {
					want, old = StartRecord{Count: 4}, false
				}
				got, err := record.Learn(count, nonce)
				if got != want || (err != nil) != old || old && replica.KindOf(err) != replica.KindPrecondition {
					t.Errorf("%+v learns of start %d with nonce %q: %+v, %v", record, count, nonce, got, err)
				}
			}
		}
	}
}

// TestFailedProposal checks that a start stays pending after any error, and that only a refusal ends the member.
func TestFailedProposal(t *testing.T) {
	record := StartRecord{Count: 3, Nonce: "n"}
	for kind, refused := range map[replica.Kind]bool{
		replica.KindPrecondition: true, replica.KindInvalid: true, replica.KindNotFound: true,
		replica.KindUnavailable: false, replica.KindUnknown: false, replica.KindInternal: false, replica.KindAborted: false,
	} {
		if got, err := record.AfterProposal(replica.Errorf(kind, "failed")); got != record || (err != nil) != refused {
			t.Errorf("%v: %+v, %v", kind, got, err)
		}
	}
}

// TestStartsAcrossCrashes checks that crashes and lost messages never get a member refused, and that a process
// is done only when the log has counted that process's own nonce.
func TestStartsAcrossCrashes(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := firstState(t)
		var record StartRecord
		for process := range 5 {
			var this Start
			nonce := fmt.Sprint("process ", process)
			for range rapid.IntRange(0, 6).Draw(rt, "steps before the crash") {
				m := s.Members[memberID(1)]
				counted := m.Nonce == nonce && m.Starts == record.Count
				var done bool
				if record, done = this.Next(record, func() string { return nonce }); done != counted {
					rt.Fatalf("done is %v with %+v and %+v", done, record, m)
				}
				if done {
					break
				}
				next, result := s.Apply(start(1, record.Count, record.Nonce))
				lost := rapid.SampledFrom([]string{"nothing", "proposal", "answer"}).Draw(rt, "lost")
				if lost != "proposal" {
					s = next
				}
				if lost != "nothing" {
					result = replica.Errorf(replica.KindUnknown, "lost")
				}
				var err error
				if record, err = record.AfterProposal(result); err != nil || record.Pending() == (lost == "nothing") {
					rt.Fatalf("%+v, %v", record, err)
				}
			}
		}
	})
}

// TestWhichStartsCount checks every relation between the starts that a member claims and those in the state.
func TestWhichStartsCount(t *testing.T) {
	plain := mustApply(t, ownedState(t, 3), start(1, 0, "first"), start(1, 1, "last"))
	for _, s := range []*State{plain, mustRecover(t, plain, 2)} {
		for before := range uint64(5) {
			for _, nonce := range []string{"last", "new"} {
				want := before == 2 || before == 1 && nonce == "last" || before > 2 && s != plain
				next, err := s.Apply(start(1, before, nonce))
				if m := next.Members[memberID(1)]; (err == nil) != want || want && (m.Starts != before+1 || m.Nonce != nonce) {
					t.Errorf("log %q, %d starts before, nonce %q: %+v, %v", s.Log(), before, nonce, m, err)
				}
			}
		}
	}
}
