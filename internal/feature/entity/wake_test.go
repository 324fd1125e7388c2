package entity

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/exempt"
)

// ofTimer has the exemptions of a wake-up's writes.
const ofTimer = exempt.RequestRate | exempt.SharedRate

// hasExemptions checks the exemptions of each write of an entity's record so far.
func (w *world) hasExemptions(key string, want ...exempt.Limits) {
	w.t.Helper()
	var got []exempt.Limits
	w.locked(func() {
		for _, o := range w.ops {
			if o.name == "put" && o.place == at(key) {
				got = append(got, o.exemptions)
			}
		}
	})
	if !slices.Equal(got, want) {
		w.t.Errorf("the writes of entity %s have the exemptions %v, want %v", key, got, want)
	}
}

// In a backlog all timers are overdue, so each stores an attempt before it stores its outcome.
func TestBothWritesOfAnOverdueTimerAreExemptFromTheRate(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in -1m t", "")
		w.pass(time.Second)
		w.hasNotes("k", "t")
		w.hasExemptions("k", 0, ofTimer, ofTimer) // the first write is that of the call
	})
}

// quotaForAll is a quota that covers every bucket.
type quotaForAll struct{}

func (quotaForAll) Covers(_, _ string) bool       { return true }
func (quotaForAll) MakesRoom(_, _, _ string) bool { return true }

func TestATimerThatAddsNoDataIsExemptFromQuotaAndRate(t *testing.T) {
	withMember(t, func(w *world) {
		w.members[0].Load().quotas = quotaForAll{}
		w.do("k", "in 1s t:delete", "")
		w.pass(2 * time.Second)
		w.hasExemptions("k", 0, exempt.Quotas|ofTimer)
	})
}
