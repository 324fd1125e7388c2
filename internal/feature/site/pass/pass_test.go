package pass_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage/simstore"
)

func TestHubRelaysBetweenOtherPartitionCounts(t *testing.T) {
	w := newWorld(t)
	a, hub, b := w.site("a", 32), w.site("hub", 8), w.site("b", 16)
	for i := range 200 {
		a.add(fmt.Sprint(i), "a")
	}
	a.link(hub)
	b.link(hub)
	w.run()
	for i := range 200 {
		b.add(fmt.Sprint(i), "b")
	}
	w.run()
	for i := range 200 {
		a.shows(fmt.Sprint(i), "a b")
		b.shows(fmt.Sprint(i), "a b")
	}
	b.erase("7") // b can forget it only if the hub has passed on what it knows of a
	w.run()
	a.shows("7", "")
}

func TestIslandRevivesNothing(t *testing.T) {
	w := newWorld(t)
	hub, island := w.site("hub", 16), w.site("island", 8)
	island.add("k", "old")
	island.meet(hub)
	hub.erase("k")
	hub.start(hub.disk) // what it has imported survives a restart
	island.add("k", "unsent")
	island.link(hub, onlyFrom(island))
	w.run()
	hub.shows("k", "unsent")
	island.meet(hub)
	island.shows("k", "unsent")
}

// forgotten returns a site that has forgotten the deletion of "k", one that still has the value, and a new one.
func forgotten(t *testing.T) (forgetful, stale, hub *site) {
	w := newWorld(t)
	forgetful, stale, hub = w.site("forgetful", 8), w.site("stale", 8), w.site("hub", 8)
	forgetful.add("k", "old")
	forgetful.meet(stale)
	forgetful.erase("k")
	return forgetful, stale, hub
}

func TestStaleValueArrivesDuringTheFirstCopy(t *testing.T) {
	forgetful, stale, hub := forgotten(t)
	first := forgetful.link(hub, onlyFrom(forgetful))
	first.holds = func(m replica.Message) bool { goal, _ := m.(replica.AdoptGoal); return goal.Incarnation != 0 }
	hub.run()
	stale.link(hub)
	hub.run()
	hub.shows("k", "old")
	first.release()
	hub.run()
	hub.shows("k", "")
	stale.shows("k", "")
}

func TestStaleValueArrivesAfterTheFirstCopy(t *testing.T) {
	forgetful, stale, hub := forgotten(t)
	hub.link(stale, onlyFrom(hub))
	hub.run()
	forgetful.meet(hub)
	stale.link(hub, onlyFrom(stale))
	hub.run()
	hub.shows("k", "")
	stale.shows("k", "")
}

// The hub never had the value, so its log can't tell of the deletion.
func TestComparisonsRecur(t *testing.T) {
	forgetful, stale, hub := forgotten(t)
	hub.link(stale, onlyFrom(hub))
	hub.run()
	forgetful.meet(hub)
	stale.shows("k", "old")
	hub.now = hub.now.Add(24 * time.Hour)
	hub.run()
	stale.shows("k", "")
}

func TestDroppedSiblingIsPassedOn(t *testing.T) {
	forgetful, stale, hub := forgotten(t)
	stale.add("k", "new")
	stale.link(hub)
	hub.run()
	hub.shows("k", "new old")
	forgetful.link(hub, onlyFrom(forgetful))
	hub.run()
	stale.shows("k", "new")
}

func TestLineCarriesNothingNeedless(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 8)
	a.add("old", "v")
	a.meet(b)
	line := a.link(b)
	w.run()
	a.add("new", "v")
	w.run()
	if sent, back := line.Status(), line.other.Status(); sent.SentKeys != 1 || back.SentKeys != 0 || sent.Comparisons != 0 || sent.ComparedAt.IsZero() {
		t.Errorf("after a short break and one write: %+v, and back: %+v", sent, back)
	}
	line.requests = nil
	if w.run(); len(line.requests) > 0 {
		t.Errorf("an idle line carries %+v", line.requests)
	}
	w.now = w.now.Add(24 * time.Hour)
	if w.run(); line.Status().Comparisons != 8 || slices.ContainsFunc(line.requests, is[replica.Import]) {
		t.Errorf("the daily comparison of equal sites sends %+v", line.requests)
	}
}

// The log has every key. But it begins with a dot of its own, which a new reader has not passed.
func TestFirstCopyIsThrottledAndLaterWritesAreNot(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 8)
	a.add("old", "v")
	line := a.link(b, onlyFrom(a), func(c *pass.Config) {
		c.Throttle = func(time.Time, int) time.Duration { return time.Hour }
	})
	w.run()
	b.shows("old", "")
	w.now = w.now.Add(time.Hour)
	w.run()
	a.add("old", "new")
	w.run()
	if b.shows("old", "new v"); line.Status().SentKeys != 2 {
		t.Errorf("after two writes: %+v", line.Status())
	}
}

func TestEmptiedReaderIsFilledAgain(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 8)
	a.add("k", "a")
	b.add("k", "b")
	a.link(b)
	w.run()
	b.start(simstore.New())
	w.now = w.now.Add(pass.DefaultConfig().ProbeEvery)
	w.run()
	a.shows("k", "a b")
	b.shows("k", "a b")
}

func TestVerificationNamesDifferences(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 16)
	for i := range 20 {
		a.add(fmt.Sprint("c/", i), "v")
	}
	a.meet(b)
	a.add("c/0a", "v")
	b.add("c/5", "more")
	b.add("c/9b", "v")
	line := a.link(b, func(c *pass.Config) { c.Sends, c.Receives, c.Verifies = false, false, c.ClusterID == "a" })
	w.run()
	v := line.Verdict()
	var found []string
	for _, d := range v.Examples {
		found = append(found, fmt.Sprintf("%s %t %t", d.Key.Key, d.Here != 0, d.There != 0))
	}
	if want := []string{"c/0a true false", "c/5 true true", "c/9b false true"}; v.CellsLeft != 0 || v.Keys != 22 || v.Differing != 3 || !slices.Equal(found, want) {
		t.Errorf("the verdict is %+v, want 22 keys and the differences %q", v, want)
	}
	b.shows("c/0a", "")
}

// The link reads from the first owner, which lacks a write and a deletion of the second.
func TestVerificationAsksAllOwners(t *testing.T) {
	for _, verifier := range []string{"a", "b"} {
		w := newWorld(t)
		a, b, second := w.site("a", 8), w.site("b", 16), w.site("a", 8)
		for i := range 20 {
			a.add(fmt.Sprint("c/", i), "v")
		}
		a.meet(b)
		a.meet(second)
		second.add("c/0a", "v")
		second.erase("c/5")
		a.second = second
		line := a.link(b, func(c *pass.Config) { c.Sends, c.Receives, c.Verifies = false, false, c.ClusterID == verifier })
		w.run()
		if verifier == "b" {
			line = line.other
		}
		v := line.Verdict()
		var found []string
		for _, d := range v.Examples {
			found = append(found, d.Key.Key)
		}
		if want := []string{"c/0a", "c/5"}; v.CellsLeft != 0 || v.Err != nil || v.Keys != 21 || !slices.Equal(found, want) {
			t.Errorf("the verdict at %s is %+v, want 21 keys and the differences %q", verifier, v, want)
		}
	}
}

func TestWrongRequestsAreRefused(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 8)
	a.add("k", "v")
	cell := replica.Cell{Type: shared.Name, Index: int(b.partition("k")), Count: 8}
	next := replica.Cell{Type: shared.Name, Index: (cell.Index + 1) % 8, Count: 8}
	items := func(o causal.Object) []replica.Item {
		return []replica.Item{{Key: key("k"), Object: causal.AppendObject(nil, o)}}
	}
	right, ballots := items(a.read("k")), causal.Ballots{Promised: 1}.Vector(1)
	reader, sender := b.link(a, onlyFrom(a)), b.link(a, onlyFrom(b))
	for name, c := range map[string]struct {
		at      *end
		request replica.Message
	}{
		"against the direction": {sender, replica.Import{Cell: cell, Items: right}},
		"no message of a line":  {reader, replica.Transfer{Items: right}},
		"another type":          {reader, replica.ListCell{Cell: replica.Cell{Type: "other", Count: 8}}},
		"another cell's key":    {reader, replica.Import{Cell: next, Items: right}},
		"no values":             {reader, replica.Import{Cell: cell, Items: items(a.read("k").Header())}},
		"ballots":               {reader, replica.AdoptGoal{Cell: cell, Goal: replica.CellVectors{ballots}}},
		"three shares":          {reader, replica.AdoptGoal{Cell: cell, Goal: make(replica.CellVectors, 3)}},
	} {
		fx := c.at.Step(w.now, pass.Message{Body: c.request})
		for _, ask := range fx.Asks {
			fx = c.at.Step(w.now, pass.Answered{ID: ask.ID, Message: b.ask(ask.Partition, ask.Message)})
		}
		if f, ok := fx.Sends[0].Body.(replica.Failure); !ok || f.Err.Kind != replica.KindInvalid {
			t.Errorf("%s: the answer is %+v", name, fx.Sends[0].Body)
		}
	}
	b.shows("k", "")
}
