package feed

import (
	"testing"
	"time"
)

func TestDeleteFindsOutWhetherAReaderLives(t *testing.T) {
	onBench(t, "", func(b bench) {
		r := b.join(shop, false)
		_, err := b.groups().Delete(b.Context(), shop, admin)
		b.wantRefusal(err, "has readers")
		time.Sleep(2 * checkEntryEvery)
		if len(r.ended) > 0 {
			b.Fatalf("the reader has ended with %v", <-r.ended)
		}
		r.cut()
		b.delete(shop, admin, true)
		b.delete(shop, admin, false)
		b.hasKeys(0)
	})
}

// A reader may join just after Delete has found no readers. That reader must not advance the positions of a new group
// with the same name.
func TestReaderOfADeletedGroupDoesNotMoveItsSuccessor(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.gets(shop, 0)
		old, roster := b.join(shop, false), b.keysOf(b.T, "g").key(rosterName).name()
		seats := b.values[roster]
		b.set(roster, nil)
		b.delete(shop, admin, true)
		successor := b.join(shop, false)
		b.must(successor.finish(b.T))
		b.set(roster, seats)
		b.change(1)
		b.wantRefusal(<-old.ended, whyUnknown)
		b.gets(shop, 1)
	})
}

func TestKeysThatAreWrittenAfterADeletionAreRemoved(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.gets(inBucket("whose registry is lost"), 0)
		b.set(strictKey{nil, registryBucket, "t"}.name(), nil)
		r := b.join(shop, true, func(r *streamOf) { r.fate = func(string) injectedFault { return injectedFault{delay: time.Second} } })
		for len(b.survey().Groups) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		b.delete(shop, admin, true)
		b.wantRefusal(r.finish(b.T), whyUnknown)
		b.hasKeys(keysOfGroup + 8)
		b.change(1)
		b.gets(shop, 0)

		go new(GroupMonitor).Run(b.Context(), b.groups(), func() bool { return true })
		time.Sleep(2 * time.Second)
		b.hasKeys(2 * keysOfGroup)
		b.gets(shop, 0)
		b.isRefused(inBucket("whose registry is lost"), whyCorrupt)
	})
}

func TestReaderOfADeletedGroupStops(t *testing.T) {
	onBench(t, "", func(b bench) {
		r := b.join(shop, true)
		b.set(strictKey{nil, registryBucket, "t"}.name(), nil)
		b.wantRefusal(<-r.ended, whyUnknown)
	})
}

func TestDeleteUnknownSparesAGroupThatIsKnownOrRead(t *testing.T) {
	withEachStepFailing(t, func(b bench, fail func(*streamOf)) {
		b.leaveRegisteredOldGroup()
		b.despite(fail, func(g GroupManager) error {
			_, err := g.DeleteUnknown(b.Context(), "t", "g")
			return err
		})
		b.hasKeys(keysOfGroup)
	})
	onBench(t, "read", func(b bench) {
		b.leaveOldGroup()
		b.leaveOldReader(time.Hour)
		_, err := b.groups().DeleteUnknown(b.Context(), "t", "g")
		b.wantRefusal(err, "has readers")
	})
}
