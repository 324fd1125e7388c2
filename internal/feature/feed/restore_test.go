package feed

import (
	"testing"
	"time"
)

func (b bench) restore(of RestoreInfo, wantRefused int, wantRefusesNew bool) {
	b.Helper()
	if of.Type = "t"; of.ClusterID == "" {
		of.ClusterID = "lost"
	}
	if refused, refusesNew, err := b.groups().RefuseRestored(b.Context(), of); refused != wantRefused || refusesNew != wantRefusesNew || err != nil {
		b.Fatalf("got %d, %v, %v; want %d, %v", refused, refusesNew, err, wantRefused, wantRefusesNew)
	}
}

func TestGroupIsRefusedAfterARestore(t *testing.T) {
	withShop := RestoreInfo{Groups: []GroupID{shop}}
	onBench(t, "that names it", func(b bench) {
		b.restore(withShop, 1, false)
		b.restore(withShop, 0, false)
		b.change(1)
		b.isRefused(shop, whyRestored)
		b.gets(named("new"), 0)
		b.gets(inBucket("other"), 0)
		b.beginsAnew(shop, User{Name: "ann"})
		b.restore(withShop, 0, false)
		b.gets(shop, 0)
		b.restore(RestoreInfo{ClusterID: "third", Groups: withShop.Groups}, 1, false)
		b.restore(RestoreInfo{ClusterID: "fourth", Groups: withShop.Groups}, 0, false)
		b.beginsAnew(shop, admin)
		b.restore(withShop, 0, false)
	})
	onBench(t, "that names no groups", func(b bench) {
		b.gets(named("early"), 0)
		b.restore(RestoreInfo{AreNamesUnknown: true}, 1, true)
		b.change(1)
		b.isRefused(named("early"), whyRestored)
		b.isRefused(shop, whyMayBeOld)
		b.gets(GroupID{Type: "u", Name: "g"}, 0)
		b.delete(shop, admin, true)
		b.restore(RestoreInfo{ClusterID: "third", AreNamesUnknown: true}, 0, true)
		b.gets(shop, 0)
		b.isRefused(named("h"), whyMayBeOld)
		b.must(b.groups().AdmitNew(b.Context(), "t"))
		b.gets(named("h"), 0)
		b.isRefused(named("early"), whyRestored)
		b.restore(RestoreInfo{AreNamesUnknown: true}, 0, false)
	})
	onBench(t, "while its reader runs", func(b bench) {
		r, other := b.join(shop, true), b.join(named("other"), true)
		b.restore(withShop, 1, false)
		began := time.Now()
		if b.wantRefusal(<-r.ended, whyRestored); time.Since(began) > checkEntryEvery || len(other.ended) > 0 {
			b.Errorf("after %v; the other group has ended: %v", time.Since(began), len(other.ended) > 0)
		}
	})
	onBench(t, "unless it exists, and is spared", func(b bench) {
		b.gets(shop, 0)
		b.restore(RestoreInfo{Groups: []GroupID{shop, named("h")}, SparesExisting: true}, 1, false)
		b.change(1)
		b.gets(shop, 1)
		b.isRefused(named("h"), whyRestored)
		b.restore(withShop, 1, false)
	})
}

func TestGroupIsRefusedByARestoreWhileItBegins(t *testing.T) {
	onBench(t, "", func(b bench) {
		r := b.join(shop, true, func(r *streamOf) { r.fate = func(string) injectedFault { return injectedFault{delay: time.Second} } })
		for len(b.keys()) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		b.restore(RestoreInfo{Groups: []GroupID{shop}}, 1, false)
		b.wantRefusal(r.finish(b.T), whyRestored)
		b.isRefused(shop, whyRestored)
	})
}
