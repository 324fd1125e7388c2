package handoff_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// sparseCluster returns a cluster in which A, B and C have the keys k0000 and so on, and have seen
// each other's writes. A scan takes several pages.
func sparseCluster(t *testing.T, keys int) *cluster {
	c := newCluster(t)
	c.answerEntries = 16
	c.restartAll()
	c.fill(keys)
	c.round()
	return c
}

// withDenseTrees makes a new cluster store the dense Merkle trees of releases up to 0.2, which a vnode
// uses until it has converted them. Call it before the first request.
func (c *cluster) withDenseTrees() *cluster {
	c.dense = true
	c.restartAll()
	return c
}

// restartAll restarts all members, with the cluster's current settings.
func (c *cluster) restartAll() {
	for _, h := range c.members {
		h.restart()
	}
}

// wantScans checks how often each member has scanned since the last call, and that all trees match their objects.
func (c *cluster) wantScans(want string) {
	c.t.Helper()
	scans := make(map[string]int)
	for _, h := range c.members {
		if n := h.noticed(vnode.NoticeScanned); n > 0 {
			scans[h.name] = n
		}
		h.notices = nil
		if err := h.machine.CheckTrees(h.disk); err != nil {
			c.t.Fatalf("%s: %v", h.name, err)
		}
	}
	wantSame(c.t, "scans", scans, "map["+want+"]")
}

// entries returns how many entries the member's Merkle tree has on disk.
func (h *host) entries() (n int) {
	lower, upper := storage.TreeRange(uint32(part), 3, 0, h.c.leaves)
	if err := h.disk.Scan(lower, upper, func(_, _ []byte) bool { n++; return true }); err != nil {
		h.c.t.Fatal(err)
	}
	return n
}

// vanish removes a record without the vnode's knowledge.
func (h *host) vanish(at []byte) {
	b := new(storage.Batch)
	b.Delete(at)
	if _, err := h.disk.Apply(b); err != nil {
		h.c.t.Fatal(err)
	}
	h.disk.Sync()
}

// overwrite has A replace the value of a key.
func (c *cluster) overwrite(k, value string, reach ...string) causal.Object {
	c.t.Helper()
	return c.put("A", k, value, c.context("A", k), reach...)
}

// Equal owners store no entries and never scan, not even after a crash.
func TestEqualSparseTreesNeedNoScan(t *testing.T) {
	c := sparseCluster(t, 50)
	c.overwrite("k0001", "new", "B", "C")
	c.host("A").crash()
	c.host("B").restart()
	wantSame(t, "sent, entries", []int{c.round(), c.host("A").entries(), c.host("B").entries()}, "[0 0 0]")
	c.wantScans("")
}

// Without key logs, and however many leaves differ, each side scans once. The leaves stay indexed for a while, and no longer.
func TestOneScanServesAllLeaves(t *testing.T) {
	c := sparseCluster(t, 300)
	c.hidesKeyLogs = true
	for i := range 150 {
		c.overwrite(fmt.Sprintf("k%04d", i), "missed", "C")
	}
	wantSame(t, "sent", c.agree("A", "B"), 150)
	c.wantScans("A:1 B:1")
	if n := c.host("A").entries(); n < 150 || n > 170 {
		t.Errorf("%d entries for 150 keys that differed", n)
	}
	for _, stage := range []struct {
		after time.Duration
		scans string
	}{{31 * time.Minute, ""}, {31 * time.Minute, ""}, {62 * time.Minute, "A:1 B:1"}} {
		for range stage.after / (31 * time.Minute) {
			c.now = c.now.Add(31 * time.Minute)
			c.round()
		}
		c.overwrite("k0007", "again", "C")
		wantSame(t, "sent", c.agree("A", "B"), 1)
		c.wantScans(stage.scans)
	}
	c.wantAgreed("k0007", "again")
}

// A write that is in progress when the sums are compared causes no scan. Nor do tombstones that one owner has let go.
func TestPassingDifferencesNeedNoScan(t *testing.T) {
	c := sparseCluster(t, 50)
	late := c.overwrite("k0001", "late", "C")
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		if _, ok := m.(replica.Entries); ok {
			c.store("B", key("k0001"), causal.AppendObject(nil, late))
		}
		return nil
	}
	wantSame(t, "sent", c.agree("A", "B"), 0)
	c.intercept = nil
	c.delete("A", "k0002", c.context("A", "k0002"), "B", "C")
	c.asked = nil
	c.round()
	wantSame(t, "entries were compared", slices.Contains(c.asked, "Entries"), true)
	c.wantScans("")
}

// Writes go on between the pages of a scan, before and behind its cursor.
func TestWritesDuringAScan(t *testing.T) {
	c := sparseCluster(t, 100)
	c.overwrite("k0050", "missed", "C")
	c.hidesKeyLogs = true
	c.host("A").vanish(c.host("A").keyLogRecords()[0])
	c.host("A").crash() // its sums need a scan too
	i := 0
	c.intercept = func(to *host, m replica.Message) replica.Message {
		if name := nameOf(m); to.name == "A" && (name == "Hashes" || name == "Entries") && i < 20 {
			i++
			k := fmt.Sprintf("k%04d", i*37%100)
			c.overwrite(k, "meanwhile", "B", "C")
			if i%3 == 0 {
				c.delete("A", k, c.context("A", k), "B", "C")
			}
			c.put("A", k+"+", "new", nil, "B", "C")
		}
		return nil
	}
	c.agree("A", "B")
	c.intercept = nil
	wantSame(t, "failures", c.host("A").noticed(vnode.NoticeReadFailed), 0)
	c.wantScans("A:2 B:1")
	c.wantAgreed("k0050", "missed")
}

// A record that has vanished is found by the check, or by the scan for a session. It comes back, although the vnode
// had seen it. No other owner loses it, or takes it for deleted without ever having had it.
func TestLostRecordOfASparseTree(t *testing.T) {
	for _, how := range []string{"check", "session", "crash, check", "crash, session", "restart, session", "indexed, check"} {
		t.Run(how, func(t *testing.T) {
			c := sparseCluster(t, 50)
			a := c.host("A")
			c.put("A", "lost", "v", nil, "C")
			if how == "indexed, check" {
				c.hidesKeyLogs = true
				c.agree("A", "B")
			}
			a.vanish(dataKeyOf(key("lost")))
			switch how {
			case "crash, check", "crash, session":
				a.crash()
			case "restart, session":
				a.restart()
			}
			if strings.HasSuffix(how, "check") {
				_, sums := c.checkTrees("A")
				wantSame(t, "wrong sums", sums, 1)
			} else if _, err := c.session("A", "B"); err == nil || err.Kind != replica.KindAborted {
				t.Fatalf("the session that found the loss ended with %v", err)
			}
			wantSame(t, "losses reported", a.noticed(vnode.NoticeReadFailed), 1)
			a.crash()
			c.round()
			c.round()
			c.wantAgreed("lost", "v")
			c.wantTreesRight("A")
		})
	}
}

// If a record of its trees is missing, a vnode trusts neither its entries nor its seen.
func TestLostPartsOfASparseTree(t *testing.T) {
	for _, lost := range []string{"roots", "sparse", "entry"} {
		c := sparseCluster(t, 50)
		a := c.host("A")
		c.hidesKeyLogs = lost == "entry"
		c.overwrite("k0001", "first", "C")
		c.agree("A", "B")
		c.overwrite("k0001", "second", "C")
		if lost != "entry" {
			a.vanish(storage.AppendPartitionMetaKey(nil, uint32(part), lost))
			a.crash()
		} else {
			a.vanish(c.entryOf("A", "k0001"))
			_, _ = c.session("A", "B")
		}
		c.round()
		wantSame(t, lost+": losses reported", a.noticed(vnode.NoticeReadFailed), 1)
		c.wantAgreed("k0001", "second")
	}
}

// A corrupt record keeps a move from ending, although no entry names its key.
func TestCorruptRecordOfASparseTree(t *testing.T) {
	c := sparseCluster(t, 50)
	a := c.host("A")
	good, _ := c.read("B", "k0003")
	a.corrupt(t, dataKeyOf(key("k0003")))
	m := c.beginMove(1, "A", "F", false)
	wantSame(t, "first attempt", c.move(m).Kind, replica.KindAborted)
	wantSame(t, "second attempt", c.move(m).Kind, replica.KindCorrupt)
	c.kept("A", replica.Restore{Key: key("k0003"), Object: good.Object})
	wantSame(t, "error after the restore", c.move(m), "<nil>")
	c.endMove(m, false)
	moved, _ := c.answers("F", "k0003")
	wantSame(t, "moved object", moved.Object, good.Object)
}

// The records of a bucket type that a vnode does not know don't look lost, and no session overlooks them.
func TestUnknownTypeInASparseTree(t *testing.T) {
	c := sparseCluster(t, 20)
	c.addType("other", 3)
	c.write("A", replica.Write{Key: replica.Key{Type: "other", Bucket: "b", Key: "k"}, Value: []byte("v")})
	c.write("A", replica.Write{Key: replica.Key{Type: "other", Bucket: "b", Key: "gone"}, Delete: true, Context: causal.Context{Seen: causal.Vector{{Actor: 3, Counter: 1}}}})
	delete(c.types, "other")
	c.host("A").restart()
	c.wantTreesRight("A")
	wantSame(t, "sent while only the receiver knows the type", c.agree("A", "B"), 2)
	c.addType("other", 3)
	wantSame(t, "sent once both know it", c.agree("A", "B"), 0)
	wantSame(t, "losses reported", c.host("A").noticed(vnode.NoticeReadFailed), 0)
}

// A check finds a loss, and the trees are built again, between two requests of a session. The session then finds no
// difference, but must not pass on the seen that it noted.
func TestLossFoundDuringASession(t *testing.T) {
	c := sparseCluster(t, 20)
	c.put("A", "lost", "v", nil, "C")
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		if _, ok := m.(replica.Hashes); ok {
			c.intercept = nil
			c.host("A").vanish(dataKeyOf(key("lost")))
			c.checkTrees("A")
			c.checkTrees("A")
		}
		return nil
	}
	_, err := c.session("A", "B")
	wantSame(t, "error", err.Kind, replica.KindAborted)
	c.agree("B", "C")
	c.round()
	c.wantAgreed("lost", "v")
}

// A check whose scan another check has begun anew catches up in short steps, and still finds a loss.
func TestTwoChecksOfASparseTree(t *testing.T) {
	c := sparseCluster(t, 200)
	c.host("A").vanish(dataKeyOf(key("k0001")))
	a := c.kept("A", replica.CheckTree{Limit: 16}).(replica.CheckAnswer)
	for a.Last.Key < "k0170" {
		a = c.kept("A", replica.CheckTree{Limit: 16, Started: true, After: a.Last}).(replica.CheckAnswer)
	}
	c.kept("A", replica.CheckTree{Limit: 16})
	requests := 0
	for ; !a.Done; requests++ {
		a = c.kept("A", replica.CheckTree{Limit: 16, Started: true, After: a.Last}).(replica.CheckAnswer)
	}
	if requests < 5 || a.Hashes != 1 {
		t.Errorf("%d more requests found %d wrong sums", requests, a.Hashes)
	}
}

// Clients write and delete up to the fence, and one key all the time. Neither owner scans.
func TestMoveUnderLoadNeedsNoScan(t *testing.T) {
	c := sparseCluster(t, 200)
	c.delete("A", "k0199", c.context("A", "k0199"), "B", "C")
	m := c.beginMove(1, "A", "F", false)
	i, isFenced := 0, false
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		_, isFence := m.(replica.Fence)
		if !isFenced && (isFence || nameOf(m) != "BeginMove") {
			if i++; i%8 == 0 || isFence {
				c.overwrite(fmt.Sprintf("k%04d", i%199), "meanwhile")
			}
			if k := fmt.Sprintf("k%04d", 100+i%99); i%32 == 0 || isFence {
				c.delete("A", k, c.context("A", k))
			}
			c.overwrite("k0000", fmt.Sprint(i))
		}
		isFenced = isFenced || isFence
		return nil
	}
	wantSame(t, "error", c.move(m), "<nil>")
	c.wantScans("")
	c.endMove(m, false)
	for i := range 200 {
		k := key(fmt.Sprintf("k%04d", i))
		want, _ := c.host("A").disk.Get(dataKeyOf(k))
		got, _ := c.host("F").disk.Get(dataKeyOf(k))
		wantSame(t, k.Key, got, want)
	}
}

// Trees become sparse with their entries in place. They are compared with those that are still dense.
func TestTreesBecomeSparse(t *testing.T) {
	c := newCluster(t).withDenseTrees()
	c.fill(40)
	c.dense = false
	c.host("B").restart()
	c.host("C").restart()
	c.overwrite("k0001", "outdates its entry", "B", "C")
	c.delete("A", "k0002", c.context("A", "k0002"), "B", "C")
	c.put("A", "new", "v", nil, "B", "C")
	c.put("A", "missed", "v", nil, "C")
	wantSame(t, "entries", c.host("B").entries(), 40)

	wantSame(t, "sent", c.round(), 1)
	c.wantAgreed("missed", "v")
	wantSame(t, "scans of a dense tree", c.host("A").noticed(vnode.NoticeScanned), 0)

	// A dense side would list its whole leaves again for each page of the other side's log.
	logPages := 0
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		if _, ok := m.(replica.ChangedKeys); ok {
			logPages++
		}
		return nil
	}
	c.overwrite("k0003", "missed by C", "B")
	c.round()
	c.wantAgreed("k0003", "missed by C")
	wantSame(t, "log pages read", logPages, 0)
}

// B has lost a value unnoticed, and then stores a concurrent deletion, which it can list without a scan.
func TestTombstoneOverALostRecordDeletesNoCopy(t *testing.T) {
	c := sparseCluster(t, 5)
	want := c.values("A", "k0001")
	c.host("B").vanish(storage.AppendDataKey(nil, uint32(part), []byte("default"), []byte("b"), []byte("k0001")))
	c.host("B").crash()
	c.delete("B", "k0001", causal.Vector{{Actor: 999, Counter: 1}})
	if _, err := c.session("A", "B"); err == nil {
		t.Error("the session has not found the loss")
	}
	wantValues(t, c.values("A", "k0001"), want...)
}
