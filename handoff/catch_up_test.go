package handoff_test

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// crowdedCluster is like sparseCluster, but has 800 keys in 64 leaves. Its key logs keep 200 changes.
func crowdedCluster(t *testing.T) *cluster {
	c := newCluster(t)
	c.answerEntries = 16
	c.leaves = 64
	c.restartAll()
	c.fill(800)
	c.round()
	c.wantScans("")
	c.asked = nil
	return c
}

// miss has A overwrite the first n keys, without B.
func (c *cluster) miss(n int) {
	for i := range n {
		c.overwrite(fmt.Sprintf("k%04d", i), "missed", "C")
	}
}

// timesAsked returns how many messages of a type the ops have sent.
func (c *cluster) timesAsked(name string) (n int) {
	for _, asked := range c.asked {
		if asked == name {
			n++
		}
	}
	return n
}

func (c *cluster) wantEqualRoots(a, b string) {
	c.t.Helper()
	roots := func(name string) []replica.Root { return c.kept(name, replica.Status{}).(replica.StatusAnswer).Roots }
	wantSame(c.t, "roots", roots(a), roots(b))
}

// keyLogRecords returns the keys of the records of the member's key log.
func (h *host) keyLogRecords() (keys [][]byte) {
	lower := storage.AppendPartitionMetaKey(nil, uint32(part), "k.")
	err := h.disk.Scan(lower, append(slices.Clone(lower), math.MaxUint8), func(key, _ []byte) bool {
		keys = append(keys, slices.Clone(key))
		return true
	})
	wantSame(h.c.t, "error", err, nil)
	return keys
}

func TestCatchingUpCostsWhatWasMissed(t *testing.T) {
	for name, interrupt := range map[string]func(*host){"partition": func(*host) {}, "restart": (*host).restart, "crash": (*host).crash} {
		t.Run(name, func(t *testing.T) {
			c := crowdedCluster(t)
			c.put("B", "only at B", "v", nil)
			c.miss(100)
			c.delete("A", "k0700", c.context("A", "k0700"), "C")
			interrupt(c.host("A"))
			interrupt(c.host("B"))
			wantSame(t, "sent", c.agree("A", "B"), 102)
			wantSame(t, "pages of the two logs", c.timesAsked("ChangedKeys"), 2*7)
			wantSame(t, "pages in key order", c.timesAsked("ScanVersions"), 0)
			c.wantScans("")
			wantSame(t, "values at B", [][]string{c.values("B", "k0000"), c.values("B", "k0700")}, [][]string{{"missed"}, c.values("A", "k0700")})
		})
	}
}

// An owner that has missed more than the logs keep is compared in key order, within the throttle and without tree entries.
func TestFullKeyLogCostsAThrottledScan(t *testing.T) {
	c := crowdedCluster(t)
	c.miss(500)
	if n := len(c.host("A").keyLogRecords()); n > 6 {
		t.Errorf("the log has %d records of 64 changes each", n)
	}
	var throttle hesitant
	config := c.sessionConfig("A", "B")
	config.Sending.Throttle = &throttle
	x := handoff.NewSession(config)
	wantSame(t, "error", c.run(c.host("A"), x), "<nil>")
	wantSame(t, "sent, entries", []int{x.Progress().Done, c.host("A").entries(), c.host("B").entries()}, "[500 0 0]")
	if pages := c.timesAsked("ScanVersions") / 2; pages == 0 || throttle.asked < 2*pages || int64(throttle.let) <= x.Progress().Bytes {
		t.Errorf("%d pages and %d bytes of objects have cost %+v", pages, x.Progress().Bytes, throttle)
	}
	c.wantScans("A:1 B:1")
	c.wantEqualRoots("A", "B")
}

func TestDamagedKeyLogCostsNoData(t *testing.T) {
	for record := range 4 {
		for _, isLost := range []bool{false, true} {
			c := crowdedCluster(t)
			c.miss(150)
			a := c.host("A")
			if at := a.keyLogRecords()[record]; isLost {
				a.vanish(at)
			} else {
				a.corrupt(t, at)
			}
			a.crash()
			wantSame(t, "sent", c.agree("A", "B"), 150)
			wantSame(t, "trees", a.machine.CheckTrees(a.disk), nil)
			c.wantEqualRoots("A", "B")
		}
	}
}

// Neither the key log nor a scan in key order takes a record that the disk has lost for a deletion.
func TestLostRecordIsNoDeletion(t *testing.T) {
	for _, missed := range []int{150, 600} {
		c := crowdedCluster(t)
		c.miss(missed)
		a := c.host("A")
		for i := range 10 {
			a.vanish(dataKeyOf(key(fmt.Sprintf("k%04d", i))))
		}
		_, err := c.session("A", "B")
		wantSame(t, "error", err.Kind, replica.KindAborted)
		wantSame(t, "losses reported", a.noticed(vnode.NoticeReadFailed), 1)
		wantSame(t, "values at B", len(c.values("B", "k0003")), 1)
		c.round()
		c.wantAgreed("k0003", "missed")
	}
}

func TestRebuildStreamsInKeyOrderAndResumes(t *testing.T) {
	c := crowdedCluster(t)
	c.host("B").wipe()
	var sent []string
	config := c.sessionConfig("B", "A")
	config.Sending.TableMax = 16 // each page is stored at once
	x := handoff.NewSession(config)
	isInterrupted := false
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		transfer, _ := m.(replica.Transfer)
		if len(transfer.Items) > 0 && len(sent) >= 400 && !isInterrupted {
			isInterrupted = true
			wantSame(t, "keys left", x.Progress().Left, 800-len(sent))
			return replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "down")}
		}
		for _, item := range transfer.Items {
			sent = append(sent, item.Key.Key)
		}
		return nil
	}
	wantSame(t, "first attempt", c.run(c.host("B"), x).Kind, replica.KindUnavailable)
	c.host("B").crash()
	c.agree("B", "C")
	c.agree("B", "A")
	wantSame(t, "sent, in order", []any{len(sent), slices.IsSorted(sent)}, "[800 true]")
	if pages := c.timesAsked("ScanVersions") / 2; pages > 55 {
		t.Errorf("%d pages of 16 keys: the second attempt has not gone on from the cursor", pages)
	}
	wantSame(t, "heads, entries", []int{c.timesAsked("Heads"), c.host("A").entries(), c.host("B").entries()}, "[0 0 0]")
	wantSame(t, "values", c.values("B", "k0799"), c.values("A", "k0799"))
	c.wantScans("C:1")
}

func TestDropDoesNotWaitForASession(t *testing.T) {
	c := sparseCluster(t, 20)
	a := c.host("A")
	a.ask(c.host("C"), false, replica.BeginSession{})
	drop := handoff.NewDrop(handoff.DropConfig{
		Type: "default", Bucket: "b", Owners: c.ring.Owners(part), Session: c.sessionConfig("A", "B"),
		Up: func(id ring.MemberID) bool { return id != c.host("C").id },
	})
	wantSame(t, "error", c.run(a, drop), "<nil>")
	c.agree("C", "A")
	wantSame(t, "values at the owner that missed the drop", c.values("C", "k0001"), "[]")
	c.wantScans("")
}

// A former owner is sent nothing, so the writes since its move never stop to differ.
func TestFormerOwnerUnderLoadNeedsNoScan(t *testing.T) {
	c := crowdedCluster(t)
	c.miss(100)
	c.put("B", "only at B", "v", nil)
	config := c.sessionConfig("B", "A")
	config.Former = true
	x := handoff.NewSession(config)
	wantSame(t, "error", c.run(c.host("B"), x), "<nil>")
	wantSame(t, "agreed, sent, pages in key order", []any{x.Agreed(), x.Progress().Done, c.timesAsked("ScanVersions")}, "[true 1 0]")
	c.wantScans("")
}

// Two changes of one key whose bucket's name is corrupt in the log must not pass for changes of another leaf.
func TestCorruptNameInAKeyLog(t *testing.T) {
	c := sparseCluster(t, 0)
	c.put("A", "k", "first", nil, "C")
	c.overwrite("k", "second", "C")
	a := c.host("A")
	at := a.keyLogRecords()[0]
	record, err := a.disk.Get(at)
	wantSame(t, "error", err, nil)
	b := new(storage.Batch)
	b.Set(at, bytes.Replace(record, []byte("default"), []byte("defaulu"), 1))
	_, err = a.disk.Apply(b)
	wantSame(t, "error", err, nil)
	a.disk.Sync()
	a.crash()
	c.round()
	c.wantAgreed("k", "second")
}

// A corrupt block in the middle of the key log leaves the vnode complete.
func TestLostBlockOfAKeyLog(t *testing.T) {
	c := crowdedCluster(t)
	a := c.host("A")
	log := a.keyLogRecords()
	for upper, isLoss := range map[string]bool{string(log[3]): false, "q": true} {
		b := new(storage.Batch)
		lost := []storage.Range{{Lower: storage.Successor(log[1]), Upper: []byte(upper)}}
		wantSame(t, "error", vnode.LoseRanges(b, a.disk, part, a.id, a.startedWith, lost), nil)
		wantSame(t, "marked as a loss", b.Len() > 0, isLoss)
	}
}
