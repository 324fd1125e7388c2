package upkeep

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Of the owners that are up, the first deletes expired values, on the
// condition that they are still what the vnode listed.
func TestSweepDeletesWhatItSaw(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, func(ring.PartitionID) []ring.MemberID { return []ring.MemberID{memberA, self, memberB} }))
	key := replica.Key{Type: "default", Bucket: "b", Key: "k"}
	h.answer = func(a Ask) replica.Message {
		if e, ok := a.Message.(replica.Expired); ok && a.Partition == 1 {
			if !e.By.Equal(h.now) {
				t.Errorf("sweeps what expired by %v, want the time of most clocks", e.By)
			}
			return replica.ExpiredAnswer{Keys: []replica.Key{key}, Contexts: make([]causal.Vector, 1)}
		}
		return healthy(a)
	}
	deletes := func() (n int) {
		for _, a := range h.did {
			if d, ok := a.(Delete); ok {
				n++
				if w := d.Write; w.Key != key || !w.Delete || !w.IfMatch {
					t.Errorf("not a deletion of what was listed: %+v", w)
				}
			}
		}
		h.did = nil
		return n
	}
	h.pass(3 * time.Minute)
	if n := deletes(); n > 0 {
		t.Errorf("%d deletions, though another owner sweeps", n)
	}
	h.down[memberA] = true
	h.look.ExpiredBy = func() (time.Time, bool) { return time.Time{}, false }
	h.pass(3 * time.Minute)
	if n := deletes(); n > 0 {
		t.Errorf("%d deletions, though the clocks don't agree", n)
	}
	h.look.ExpiredBy = func() (time.Time, bool) { return h.now, true }
	h.pass(3 * time.Minute)
	if n := deletes(); n == 0 {
		t.Error("what has expired stays for ever")
	}
}

// expire gives p an expired key for each letter. Only lower-case keys can be deleted.
func (h *harness) expire(p ring.PartitionID, letters string) {
	stays := func(k replica.Key) bool { return k.Key < "a" }
	h.hold = func(a Action) bool {
		h.err = nil
		if d, ok := a.Do.(Delete); ok && stays(d.Write.Key) {
			h.err = errFailed
		}
		return false
	}
	on(h, p, func(_ ring.MemberID, m replica.Expired) replica.Message {
		var a replica.ExpiredAnswer
		for _, letter := range letters {
			k := keyOf(string(letter))
			tried := slices.ContainsFunc(h.did, func(do any) bool { d, ok := do.(Delete); return ok && d.Write.Key == k })
			if len(a.Keys) < m.Limit && (stays(k) || !tried) {
				a.Keys, a.Contexts = append(a.Keys, k), append(a.Contexts, causal.Vector{{Actor: 1, Counter: uint64(letter)}})
			}
		}
		return a
	})
}

// A sweep goes on past keys that it can't delete, up to its limits. The next sweep begins where the last one ended.
func TestSweepLimits(t *testing.T) {
	for _, c := range []struct {
		failures, deletes int
		sweeps            []string
	}{
		{100, 100, []string{"", "AbCDefguvwxyz", "ACD"}},
		{3, 100, []string{"", "AbCDuvwxyz", "ACDe"}},
		{100, 4, []string{"", "AbCD", "uvwx", "ACDe", "yzAC"}},
	} {
		h := newQuiet(t, selfOwns)
		h.arrive(0, 0, memberC, 1) // another member sweeps this partition
		pages := &h.machine.config.Pages
		pages.Sweep, pages.SweepFailures, pages.SweepDeletes = 2, c.failures, c.deletes
		h.expire(2, "AbCDefg")
		h.expire(7, "uvwxyz")
		for i, want := range c.sweeps {
			h.pass(time.Minute)
			got := ""
			for _, d := range taken[Delete](h) {
				got += d.Write.Key.Key
				h.want("the context", d.Write.Context.Seen, causal.Vector{{Actor: 1, Counter: uint64(d.Write.Key.Key[0])}})
			}
			h.want(fmt.Sprintf("%+v, minute %d", c, i), got, want)
		}
	}
}

// A sweep goes by the time of most clocks, not by the member's own. Its deletions suit the data type, and are
// never shown as siblings.
func TestSweepOfACounter(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.addType(replica.BucketType{Name: "counters", N: 3, Data: replica.DataType{Kind: crdt.Counter}})
	by := h.now.Add(-time.Hour)
	h.look.ExpiredBy = func() (time.Time, bool) { return by, true }
	k := replica.Key{Type: "counters", Bucket: "b", Key: crdt.Part{}.Name("k")}
	always[replica.Expired](h, 1, replica.ExpiredAnswer{Keys: []replica.Key{k}, Contexts: make([]causal.Vector, 1)})
	h.pass(2 * time.Minute)
	for _, m := range taken[replica.Expired](h) {
		h.want("the time", m.By, by)
	}
	h.want("deletions", taken[Delete](h), []Delete{{replica.Write{
		Key: k, Delete: true, Change: crdt.Increment, IfMatch: true, Expiry: 1, Options: replica.Options{PR: replica.Quorum},
	}}})
}

// Only a few deletions are under way at a time, and the next page waits for all of them.
func TestSweepDeletesFewAtATime(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.expire(0, "abcdefghijklmnopqrstuvwxyz")
	h.hold = is[Delete]
	h.pass(3 * time.Minute)
	h.want("deletions under way", len(h.held), deletesAtOnce)
	h.release()
	h.want("deletions in all", len(h.did), 26)
	h.want("pages", askedOf[replica.Expired](h), "[0 0 1 2 3 4 5 6 7]")
}
