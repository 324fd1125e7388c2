package upkeep

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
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
		for _, letter := range letters[strings.Index(letters, m.From):] {
			if len(a.Keys) == m.Limit {
				a.Next = string(letter)
				break
			}
			k := keyOf(string(letter))
			tried := slices.ContainsFunc(h.did, func(do any) bool { d, ok := do.(Delete); return ok && d.Write.Key == k })
			if stays(k) || !tried {
				a.Keys, a.Contexts = append(a.Keys, k), append(a.Contexts, causal.Vector{{Actor: 1, Counter: uint64(letter)}})
			}
		}
		return a
	})
}

// A sweep goes on past keys that it can't delete, unless too many fail in a row. Then it gives their bucket type up.
func TestSweepLimits(t *testing.T) {
	for _, c := range []struct {
		failures int
		sweeps   []string
	}{
		{3, []string{"", "AbCDefguvwxyz", "ACD"}},
		{2, []string{"", "AbCDuvwxyz", "AC"}},
	} {
		h := newQuiet(t, selfOwns)
		h.arrive(0, 0, memberC, 1) // another member sweeps this partition
		pages := &h.machine.config.Pages
		pages.Sweep, pages.SweepFailures = 2, c.failures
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

// expiryIndex holds the expired keys of one partition.
type expiryIndex struct {
	keys []replica.Key // in the order of their expiries, which is also that of their names
	// The deletions of the blocked bucket types fail. The keys of the type kept wait for a linked site.
	blocked []string
	kept    string
	listed  int
}

func (x *expiryIndex) expire(bucketType string, from, to int) {
	for i := from; i < to; i++ {
		x.keys = append(x.keys, replica.Key{Type: bucketType, Key: fmt.Sprintf("%04d", i)})
	}
	slices.SortFunc(x.keys, func(a, b replica.Key) int { return strings.Compare(a.Key, b.Key) })
}

func (h *harness) newExpiryIndex(blocked ...string) *expiryIndex {
	x := &expiryIndex{blocked: blocked}
	h.machine.config.Pages.Sweep = 10
	h.machine.config.Pages.SweepFailures = 20
	h.hold = func(a Action) bool {
		h.err = nil
		if d, ok := a.Do.(Delete); ok && slices.Contains(x.blocked, d.Write.Key.Type) {
			h.err = errFailed
		} else if ok {
			x.keys = slices.DeleteFunc(x.keys, func(k replica.Key) bool { return k == d.Write.Key })
		}
		return false
	}
	on(h, 2, func(_ ring.MemberID, m replica.Expired) replica.Message {
		var a replica.ExpiredAnswer
		for _, k := range x.keys {
			if len(a.Keys) == m.Limit {
				a.Next = k.Key
				break
			}
			switch {
			case k.Key < m.From:
			case k.Type == x.kept:
				a.FirstKept = 1
			default:
				a.Keys = append(a.Keys, k)
			}
		}
		a.Contexts = make([]causal.Vector, len(a.Keys))
		x.listed += len(a.Keys)
		return a
	})
	return x
}

// Keys that can't be deleted hold up no other bucket type, and most sweeps list only a few of them.
func TestSweepPassesABlockedType(t *testing.T) {
	h := newQuiet(t, selfOwns)
	x := h.newExpiryIndex("pair")
	x.expire("pair", 0, 500)
	x.expire("pair", 501, 1000)
	x.expire("default", 1000, 1005)
	h.pass(2 * time.Minute)
	h.want("keys left", len(x.keys), 999)

	x.expire("pair", 1005, 1105)
	x.expire("default", 1105, 1110)
	x.listed = 0
	h.pass(time.Minute)
	h.want("keys left after more have expired", len(x.keys), 1099)
	h.want("the earlier ones are not listed again", x.listed < 200, true)
	h.want("the sweeps count as incomplete", h.status().ExpiryLag > 0, true)

	x.expire("default", 500, 501)
	h.pass(time.Hour)
	h.want("keys left after one has arrived late", len(x.keys), 1099)

	x.blocked = nil
	h.pass(time.Minute)
	h.want("keys left in the end", len(x.keys), 0)
}

func TestSweepReturnsToKeysAmongThoseOfABlockedType(t *testing.T) {
	for name, c := range map[string]struct {
		keys          int
		blocked, kept string
	}{
		"a few deletions have failed":    {keys: 5, blocked: "default"},
		"their type was given up too":    {keys: 100, blocked: "default"},
		"they have waited for some site": {keys: 5, kept: "default"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newQuiet(t, selfOwns)
			x := h.newExpiryIndex("pair", c.blocked)
			x.kept = c.kept
			x.expire("pair", 0, 500)
			x.expire("default", 500, 500+c.keys)
			x.expire("pair", 1000, 1500)
			h.pass(3 * time.Minute)
			h.want("keys at first", len(x.keys), 1000+c.keys)

			x.blocked = []string{"pair"}
			x.kept = ""
			h.pass(time.Minute)
			h.want("keys left", len(x.keys), 1000)
			x.listed = 0
			h.pass(time.Minute)
			h.want("the others are not listed again", x.listed < 200, true)
		})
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

// Only a few deletions are in progress at a time.
func TestSweepDeletesFewAtATime(t *testing.T) {
	h := newQuiet(t, selfOwns)
	h.expire(0, "abcdefghijklmnopqrstuvwxyz")
	h.hold = is[Delete]
	h.pass(3 * time.Minute)
	h.want("deletions under way", len(h.held), deletesAtOnce)
	h.release()
	h.want("deletions in all", len(h.did), 26)
	h.want("pages", askedOf[replica.Expired](h), "[0 1 2 3 4 5 6 7]")
}

// Keys expire four times as fast as the first window deletes them, and at first there are large ones among them.
func TestSweepKeepsUp(t *testing.T) {
	const perTick, interval = 4 * deletesAtOnce, 5 * time.Second
	h := newQuiet(t, selfOwns)
	h.machine.config.Pace.Sweep = interval
	began, listed, largest := h.now, 0, 1<<20
	backlog := func(by time.Time) int { return perTick*int(by.Sub(began)/tick) - listed }
	on(h, 3, func(_ ring.MemberID, m replica.Expired) replica.Message {
		n := min(m.Limit, backlog(m.By))
		listed += n
		a := replica.ExpiredAnswer{Keys: make([]replica.Key, n), Contexts: make([]causal.Vector, n), Largest: largest}
		if n == m.Limit {
			a.Next = "more"
		}
		return a
	})
	h.hold = is[Delete]
	run := func(d time.Duration) (most int) { // each deletion takes one tick
		for range d / tick {
			h.pass(tick)
			held := h.held
			most = max(most, len(held))
			h.held, h.did, h.begun = nil, nil, nil
			for _, a := range held {
				h.carryOut(h.end(a))
			}
		}
		return most
	}
	h.want("deletions of large keys at a time", run(10*interval), deletesAtOnce)
	largest = 100
	h.want("deletions at a time while it is behind", run(20*interval), deletesAtOnce<<doublingsMax)
	h.want("it has slowed down again", run(10*interval) <= 4*perTick, true)
	h.want("the keys of two intervals ago are gone", backlog(h.now.Add(-2*interval)) <= 0, true)
}

func TestExpiryLagLastsUntilASweepLeavesNothing(t *testing.T) {
	h := newHarness(t, stateOf(t, 1, func(ring.PartitionID) []ring.MemberID { return []ring.MemberID{self, memberA, memberB} }))
	h.expire(1, "aBc")
	h.pass(10 * time.Minute)
	h.want("the lag has grown", h.status().ExpiryLag > 8*time.Minute, "true")
	h.expire(1, "b")
	h.pass(2 * time.Minute)
	h.want("the lag", h.status().ExpiryLag, "0s")
}
