package entity

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

const markKey = "restored/" + StrictType

// restorer does what a member does for the requests of a restore.
type restorer struct {
	*Restores
	w *world
}

func (w *world) newRestorer() restorer {
	r, c := restorer{new(Restores), w}, w.connect(-1)
	w.t.Cleanup(func() { c.Close() })
	r.Connect(c)
	return r
}

// bring restores an entity of the service "s", whose timer is due after d.
func (r restorer) bring(key string, d time.Duration) {
	r.w.t.Helper()
	r.goOn("s")
	r.w.plant(key, d)
}

// goOn is a request that brings timers of the given services.
func (r restorer) goOn(services ...string) {
	r.w.t.Helper()
	r.request("ann", StrictType, services...)
}

func (r restorer) request(user, bucketType string, buckets ...string) {
	r.w.t.Helper()
	if err := r.Hold(r.w.t.Context(), user, bucketType, buckets); err != nil {
		r.w.t.Error(err)
	}
}

// afterRestore is the longest time from the end of a restore until its timers have fired.
const afterRestore = restoreQuiet + 2*markEvery + pollEvery

// A handler might call an entity that the restore has yet to bring, which would then keep its new state.
func TestTimersWaitForTheEndOfARestore(t *testing.T) {
	withMember(t, func(w *world) {
		w.index("scheduled", w.plant("scheduled", 4*time.Second))
		w.pass(time.Second)
		r := w.newRestorer()
		r.bring("k", -time.Hour)
		w.pass(markEvery)
		w.index("indexed", w.plant("indexed", 0))
		w.do("called", "in 1s t", "")
		w.start(1)
		for i := range 6 {
			w.first.Store(int32(i / 4)) // the second member has started during the restore
			w.pass(restoreQuiet - 2*markEvery)
			r.goOn()
		}
		w.hasNotes("called", "t")
		w.hasCounts("scan 0, put 2")
		w.pass(afterRestore)
		for _, key := range []string{"k", "scheduled", "indexed"} {
			w.hasNotes(key, "saved t")
		}
		w.locked(func() {
			if marks := w.fetchMarksLocked(); len(marks) != 1 {
				t.Errorf("the restore has left the marks %v", marks)
			}
		})
	})
}

func (w *world) fetchMarksLocked() (marks []string) {
	for mark, version := range w.sets[place{"service-timers", "s", markKey}] {
		if version != 0 {
			marks = append(marks, mark)
		}
	}
	return marks
}

func TestARestoreThatIsResumedIsFollowedByAnotherRepair(t *testing.T) {
	withMember(t, func(w *world) {
		r := w.newRestorer()
		for i, pause := range []time.Duration{0, restoreGapMax, 0} {
			w.pass(pause)
			r.bring(fmt.Sprint(i), 0)
			r.bring(fmt.Sprint(i, "too"), 0)
			w.hasCounts("add 1")
			w.pass(afterRestore)
			w.hasNotes(fmt.Sprint(i), "saved t")
			w.hasNotes(fmt.Sprint(i, "too"), "saved t")
			w.forgetOps()
		}
		w.pass(restoreGapMax)
		r.goOn()
		w.hasCounts("add 0")
	})
}

func TestARestoreInterruptsARepair(t *testing.T) {
	inWorld(t, func(w *world) {
		keys := keysIn(0, 4*storePage)
		for _, key := range keys[1:] {
			w.plant(key, time.Hour)
		}
		w.setFaults(func(o op) fault { return fault{delay: map[string]time.Duration{"scan": time.Second}[o.name]} })
		w.start(0)
		w.pass(markEvery + 1500*time.Millisecond)
		r := w.newRestorer()
		r.bring(keys[0], time.Hour)
		w.pass(restoreQuiet)
		if n := w.count("scan"); n > 2 {
			t.Errorf("%d pages were checked", n)
		}
		w.pass(20 * time.Second)
		w.hasWakes(len(keys))
	})
}

func TestAMemberThatStartsWaitsOnlyForARecentMark(t *testing.T) {
	for age, wait := range map[time.Duration]time.Duration{time.Hour: 0, 2 * time.Second: 3 * time.Second, -time.Hour: restoreQuiet} {
		inWorld(t, func(w *world) {
			w.locked(func() { w.addLocked(place{timersType, "s", markKey}, fmt.Sprint(now()-age.Milliseconds())) })
			w.index("k", w.plant("k", 0))
			if w.start(0); wait > 0 {
				w.firesIn(wait, "k", "saved", "saved t")
			}
			w.hasNotes("k", "saved t")
		})
	}
}

func TestAMarkThatCantBeReadIsFoundLater(t *testing.T) {
	withMember(t, func(w *world) {
		w.newRestorer().bring("earlier", 0)
		w.pass(afterRestore)
		w.forgetOps()
		w.setFaults(func(o op) (f fault) {
			if o.key == markKey && o.member == 0 {
				f.end = refused
			}
			return f
		})
		w.do("other", "in 10s t", "")
		w.newRestorer().bring("k", 0)
		w.firesIn(10*time.Second, "other", "", "t")
		w.hasCounts("scan 0")
		w.setFaults(nil)
		w.pass(afterRestore)
		w.hasNotes("k", "saved t")
	})
}

func TestARestoreFailsUntilItHasLeftItsMark(t *testing.T) {
	for _, step := range []string{"connect", "page", "add", "remove"} {
		withMember(t, func(w *world) {
			r := w.newRestorer()
			r.bring("first", 0)
			w.pass(afterRestore)
			c := r.client.Load()
			if w.failAll(step); step == "connect" {
				r.Connect(nil)
			}
			w.plant("k", 0)
			if err := r.Hold(w.t.Context(), "ann", StrictType, []string{"s"}); replica.KindOf(err) != replica.KindUnavailable {
				t.Errorf("if %s fails, the error is %v", step, err)
			}
			w.setFaults(nil)
			r.Connect(c)
			w.pass(restoreGapMax)
			r.goOn()
			w.pass(afterRestore)
			w.hasNotes("k", "saved t")
		})
	}
}

func TestARestoreThatNeverLeftItsMarkIsForgotten(t *testing.T) {
	withMember(t, func(w *world) {
		r := w.newRestorer()
		w.failAll("add")
		if err := r.Hold(w.t.Context(), "ann", StrictType, []string{"s"}); err == nil {
			t.Error("the mark was left")
		}
		w.setFaults(nil)
		w.pass(restoreGapMax + markEvery)
		w.forgetOps()
		r.goOn()
		w.hasCounts("add 0")
	})
}

func TestOnlyRestoredTimersLeaveAMarkAndOnlyForTheirService(t *testing.T) {
	withMember(t, func(w *world) {
		r := w.newRestorer()
		value, _ := saved(0)
		if !r.HasTimers(value) || r.HasTimers([]byte(`{"ringd_entity":1,"state":{}}`)) || r.HasTimers([]byte(`{"timers":{"t":1}}`)) {
			t.Error("HasTimers is wrong")
		}
		for i := range markedMax + 1 {
			r.goOn(fmt.Sprint("other", i))
		}
		w.hasCounts(fmt.Sprint("add ", markedMax))
		w.pass(afterRestore)
		w.hasCounts("scan 0")
	})
}

func TestABucketOfAnotherTypeHoldsNoTimers(t *testing.T) {
	withMember(t, func(w *world) {
		w.index("k", w.plant("k", 4*time.Second))
		w.newRestorer().request("bob", "other", "s")
		w.firesIn(4*time.Second, "k", "saved", "saved t")
	})
}

func TestRequestsOfAnotherUserNeitherProlongNorPreventAHold(t *testing.T) {
	withMember(t, func(w *world) {
		r := w.newRestorer()
		for i := range markedMax {
			r.request("bob", "other", fmt.Sprint(i))
		}
		r.bring("k", 0)
		for range afterRestore / markEvery {
			w.pass(markEvery)
			r.request("bob", "other")
		}
		w.hasNotes("k", "saved t")
	})
}

// The nonce is odd, as it is in the record of an entity that had just set its timer when the backup was made.
func TestARepairThatARestoreSurprisesFiresNothing(t *testing.T) {
	for _, c := range []struct {
		slow      string
		takes     time.Duration
		isInPlace bool // whether the record is there before the restore
	}{{"scan", markEvery / 2, false}, {"has", 2 * markEvery, true}} {
		inWorld(t, func(w *world) {
			key := keysIn(0, 1)[0]
			value := fmt.Appendf(nil, `{"ringd_entity":1,"timers":{"t":%d},"wake":{"due":%[1]d,"nonce":1}}`, now())
			if c.isInPlace {
				w.write(at(key), value)
			}
			w.failNext(c.slow, fault{delay: c.takes})
			w.start(0)
			w.pass(markEvery + time.Millisecond)
			w.newRestorer().goOn("s")
			w.write(at(key), value)
			w.pass(restoreQuiet - markEvery)
			w.hasNotes(key, "")
			w.pass(afterRestore)
			w.hasNotes(key, "t")
		})
	}
}

func TestARestoreNeedsNoTypeForTheIndex(t *testing.T) {
	for _, present := range []*ringdv1.BucketType{nil, {Name: timersType}} {
		inWorld(t, func(w *world) {
			w.types[timersType] = present
			w.newRestorer().bring("k", 0)
			w.hasCounts("add 0")
		})
	}
}

func TestOnlyTheIndexIsDerived(t *testing.T) {
	var r Restores
	sets := replica.DataType{Kind: crdt.Set}
	if !r.IsDerived(replica.BucketType{Name: "service-timers", Data: sets}) || r.IsDerived(replica.BucketType{Name: "service-timers"}) ||
		r.IsDerived(replica.BucketType{Name: "tags", Data: sets}) {
		t.Error("IsDerived is wrong")
	}
}

func TestARestoreRevivesOnlyAnEntityWithoutStateAndTimers(t *testing.T) {
	const empty, full = `{"ringd_entity":1}`, `{"ringd_entity":1,"state":{"New": 1}}`
	for _, c := range []struct{ present, saved, want string }{
		{empty, full, full},
		{empty, `{"ringd_entity":1,"timers":{"t":1}}`, `{"ringd_entity":1,"timers":{"t":1}}`},
		{`{"ringd_entity":1,"forgotten":9}`, `{"ringd_entity":1,"state":1,"forgotten":5}`, `{"ringd_entity":1,"state":1,"forgotten":9}`},
		{`{"ringd_entity":1,"forgotten":5}`, `{"ringd_entity":1,"state":1,"forgotten":9}`, `{"ringd_entity":1,"state":1,"forgotten":9}`},
		{`{"ringd_entity":1,"state":{}}`, full, ""},
		{`{"ringd_entity":1,"timers":{"t":1}}`, full, ""},
		{`{}`, full, ""},
		{empty, `{"state":1}`, ""},
		{empty, empty, ""},
	} {
		if got, ok := new(Restores).Revived([]byte(c.present), []byte(c.saved)); !bytes.Equal(got, []byte(c.want)) || ok != (c.want != "") {
			t.Errorf("%s over %s gives %s, %v", c.saved, c.present, got, ok)
		}
	}
}

func TestARestoredEntityThatSendsNoMessagesLeavesNoKey(t *testing.T) {
	withMember(t, func(w *world) {
		backup, _ := new(Restores).Stamped([]byte(`{"ringd_entity":1,"timers":{"t":9000000000000}}`))
		w.write(at("k"), backup)
		w.do("k", "delete", "")
		w.pass(3*testLimits.OnceWindow + clockSkewMax)
		w.is(string(w.stored(at("k")).value), "")
	})
}

func TestARevivedEntityRemembersTheCallsBeforeAndAfterTheBackup(t *testing.T) {
	withMember(t, func(w *world) {
		before, deletion := w.newCall("k", "once, note a"), w.newCall("k", "once, delete")
		w.send(0, before)
		backup := w.stored(at("k")).value
		w.write(at("k"), nil)
		w.send(0, deletion)
		value, _ := new(Restores).Revived(w.stored(at("k")).value, backup)
		w.write(at("k"), value)
		w.do("k", "look", "a")
		w.is(w.send(0, before), "a")
		w.is(w.send(0, deletion), "")
		w.hasNotes("k", "a")
	})
}
