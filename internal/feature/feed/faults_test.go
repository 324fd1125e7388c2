package feed

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
)

// failures are the ways in which one request may fail while its member stays alive.
var failures = map[string]injectedFault{
	"refused":              {err: errCut},
	"applied without word": {err: replica.Errorf(replica.KindUnknown, "no answer"), isApplied: true},
	"timed out":            {err: replica.Errorf(replica.KindUnknown, "no answer"), delay: replica.DefaultTimeout},
}

// withEachStepFailing runs a test once for each request that it makes through fail, and for each way to fail. In each run,
// only that request fails.
func withEachStepFailing(t *testing.T, test func(b bench, fail func(*streamOf))) {
	run := func(t *testing.T, decide func(step string) injectedFault) {
		synctest.Test(t, func(t *testing.T) {
			counts := make(map[string]int)
			b := bench{t, newSmallStore()}
			b.pageSize = 4
			test(b, func(r *streamOf) {
				r.fate = func(request string) injectedFault {
					counts[request]++
					return decide(fmt.Sprint(request, " #", counts[request]))
				}
			})
		})
	}
	var steps []string
	run(t, func(step string) injectedFault {
		steps = append(steps, step)
		return injectedFault{}
	})
	if len(steps) == 0 {
		t.Fatal("the test makes no request")
	}
	for _, failing := range steps {
		for name, f := range failures {
			if run(t, func(step string) injectedFault {
				if step != failing {
					return injectedFault{}
				}
				return f
			}); t.Failed() {
				t.Fatalf("%s was %s", failing, name)
			}
		}
	}
}

// readDespite reads as a client does: after an error that is no refusal, it joins again.
func (b bench) readDespite(id GroupID, fromNow bool, fail func(*streamOf)) (readers []*streamOf, err error) {
	for range 2 {
		readers = append(readers, b.join(id, fromNow, fail))
		if err = readers[len(readers)-1].finish(b.T); replica.KindOf(err) != replica.KindUnavailable {
			break
		}
	}
	return readers, err
}

// despite calls do again if it fails.
func (b bench) despite(fail func(*streamOf), do func(GroupManager) error) {
	b.Helper()
	member := &streamOf{store: b.store}
	if fail(member); do(member.groups()) != nil {
		b.must(do(member.groups()))
	}
}

func TestNoFailingStepLosesAChange(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(bench)
		fromNow bool
		// want is how many changes of each partition the group has to get.
		want int
	}{
		"from the start":            {func(bench) {}, false, 3},
		"from now":                  {func(bench) {}, true, 1},
		"of a registered old group": {bench.leaveRegisteredOldGroup, true, 2},
		"going on":                  {func(b bench) { b.gets(shop, 0) }, true, 2},
		"after an upgrade":          {bench.leaveOldGroup, true, 2},
	} {
		t.Run(name, func(t *testing.T) {
			withEachStepFailing(t, func(b bench, fail func(*streamOf)) {
				b.change(1)
				c.prepare(b)
				b.change(1)
				readers, err := b.readDespite(shop, c.fromNow, fail)
				b.must(err)
				b.change(1)
				last := b.join(shop, true)
				b.must(last.finish(b.T))
				// Only a position that could not be stored repeats changes.
				if all, repeated := handled(append(readers, last)...); all-repeated != c.want*8 || repeated > 2 {
					b.Errorf("%d changes were handled, %d of them again", all, repeated)
				}
			})
		})
	}
}

func TestNoFailingStepHidesARefusal(t *testing.T) {
	for name, prepare := range map[string]func(bench){
		"switched off":                 func(b bench) { b.gets(shop, 0); b.switchOffAndOn() },
		"switched off, with old keys":  func(b bench) { b.leaveOldGroup(); b.switchOffAndOn() },
		"restored":                     func(b bench) { b.restore(RestoreInfo{Groups: []GroupID{shop}}, 1, false) },
		"restored without group names": func(b bench) { b.restore(RestoreInfo{AreNamesUnknown: true}, 0, true) },
	} {
		t.Run(name, func(t *testing.T) {
			withEachStepFailing(t, func(b bench, fail func(*streamOf)) {
				prepare(b)
				_, err := b.readDespite(shop, true, fail)
				b.wantRefusal(err, "may have missed changes")
			})
		})
	}
}

func TestFailingDeletionLeavesTheGroupWholeOrRefused(t *testing.T) {
	for name, prepare := range map[string]func(bench){"own keys": func(b bench) { b.gets(shop, 0) }, "hashed keys": bench.leaveOldGroup} {
		t.Run(name, func(t *testing.T) {
			withEachStepFailing(t, func(b bench, fail func(*streamOf)) {
				b.change(1)
				prepare(b)
				b.change(1)
				b.despite(fail, func(g GroupManager) error {
					_, err := g.Delete(b.Context(), shop, admin)
					if err != nil {
						if r := b.join(shop, true, resuming); r.finish(b.T) == nil {
							wantHandledOnce(b.T, 8, r)
						}
					}
					return err
				})
				b.hasKeys(0)
				b.gets(shop, 0)
			})
		})
	}
}

func TestFailingRestoreCanBeRepeated(t *testing.T) {
	withEachStepFailing(t, func(b bench, fail func(*streamOf)) {
		b.gets(shop, 0)
		b.despite(fail, func(g GroupManager) error {
			_, _, err := g.RefuseRestored(b.Context(), RestoreInfo{Type: "t", ClusterID: "lost", AreNamesUnknown: true})
			return err
		})
		b.isRefused(shop, whyRestored)
		b.isRefused(named("h"), whyMayBeOld)
	})
}

func TestSurveyIsWholeOrFails(t *testing.T) {
	withEachStepFailing(t, func(b bench, fail func(*streamOf)) {
		b.gets(shop, 0)
		b.join(shop, true)
		b.despite(fail, func(g GroupManager) error {
			s, err := g.Survey(b.Context())
			if err == nil && (len(s.Groups) != 1 || s.Groups[0].Readers != 1) {
				b.Errorf("got %+v", s)
			}
			return err
		})
	})
}

func TestPositionThatCannotBeStoredIsStoredLater(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.gets(shop, 0)
		b.change(1)
		began := time.Now()
		first := b.join(shop, true, func(r *streamOf) {
			r.fate = func(request string) injectedFault {
				if request == "write g/3" && time.Since(began) < 2*storeEvery {
					return injectedFault{err: errCut, delay: time.Hour}
				}
				return injectedFault{}
			}
		})
		time.Sleep(storeEvery + storeWithin + time.Second)
		b.change(1)
		time.Sleep(storeWithin + time.Second)
		wantHandledOnce(b.T, 2*8, first) // the key that hangs does not hold up the reader
		time.Sleep(2 * storeEvery)
		first.cut()
		b.gets(shop, 0)
	})
}

func TestStreamEndsIfAKeyStaysUnreadable(t *testing.T) {
	for key, after := range map[string]time.Duration{"3": failingMax, rosterName: renewWithin} {
		onBench(t, key, func(b bench) {
			b.gets(shop, 0)
			began := time.Now()
			r := b.join(shop, true, func(r *streamOf) { r.unreadable = b.keysOf(b.T, "g").key(key).name() })
			if err, took := r.finish(b.T), time.Since(began); replica.KindOf(err) != replica.KindUnavailable || took < after || took > after+time.Second {
				b.Errorf("after %v: %v", took, err)
			}
		})
	}
}

func TestReaderWhoseSeatIsGoneStops(t *testing.T) {
	onBench(t, "", func(b bench) {
		r := b.join(shop, true)
		b.set(b.keysOf(b.T, "g").key(rosterName).name(), nil)
		began := time.Now()
		if err := <-r.ended; err != error(errLeaseLost) || time.Since(began) > heartbeatEvery {
			b.Errorf("after %v: %v", time.Since(began), err)
		}
		b.hasKeys(keysOfGroup - 1)
	})
}
