package handoff_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// One session brings over every key of every class, also if pages end inside a leaf, and more keys or leaves
// differ than are compared at a time.
func TestSessionWithTinyPages(t *testing.T) {
	for _, test := range []struct {
		leaves  uint32
		isDense bool // dense trees have no key log, so the session lists their entries
	}{{5, false}, {1000, false}, {5, true}, {1000, true}} {
		c := tinyPages(t)
		if test.isDense {
			c.withDenseTrees()
		}
		c.leaves = test.leaves
		c.host("A").start()
		c.host("B").start()
		for i := range 300 {
			k := fmt.Sprint(i)
			c.put([]string{"A", "B"}[i%2], k, "v", nil)
			c.write([]string{"A", "B"}[i%2], replica.Write{Key: replica.Key{Type: []string{"default", "pair", "all"}[i%3], Bucket: "other", Key: k}, Value: []byte("v")})
		}
		began := c.now
		x, err := c.session("A", "B")
		wantSame(t, "error, agreed, keys that differed, objects by receiver", []any{err, x.Agreed(), x.Progress().Differed, c.sent}, "[<nil> true 600 map[A:300 B:300]]")
		wantSame(t, "one pause for each class", c.now.Sub(began), 3*time.Second)
	}
}

// A session of one bucket type sends only its keys, and does not advance seen.
func TestSessionOfOneType(t *testing.T) {
	c := newCluster(t)
	c.addType("other", 3)
	for name := range c.types {
		c.write("A", replica.Write{Key: replica.Key{Type: name, Bucket: "b", Key: "k"}, Value: []byte("v")})
	}
	config := c.sessionConfig("A", "B")
	config.BucketType, config.Class = "default", 3
	for range 2 {
		err := c.run(c.host("A"), handoff.NewSession(config))
		wantSame(t, "error, objects by receiver, seen advanced", []any{err, c.sent, slices.Contains(c.asked, "AddSeen")}, "[<nil> map[B:1] false]")
	}
	wantValues(t, c.values("B", "k"), "v")
}

// Each side is told the status that the other side had at the beginning, for the classes that both hold.
func TestSessionTellsEachSideOfTheOther(t *testing.T) {
	c := newCluster(t)
	seen := func(n uint64) causal.Vector { return causal.Vector{{Actor: replica.NewActor(1<<20, 3), Counter: n}} }
	status := map[string]replica.StatusAnswer{
		"A": {Incarnation: 1, Closed: 10, Seen: seen(1).With(causal.Dot{Actor: replica.NewActor(1<<20, 2), Counter: 1})},
		"C": {Incarnation: 2, Closed: 20, Seen: seen(2), Incomplete: true},
	}
	told := make(map[string]replica.AddSeen)
	c.intercept = func(to *host, m replica.Message) replica.Message {
		if add, ok := m.(replica.AddSeen); ok {
			told[to.name] = add
			return replica.AddSeenAnswer{}
		}
		return status[to.name]
	}
	for _, pair := range []string{"AC", "CA"} {
		clear(told)
		c.agree(pair[:1], pair[1:])
		wantSame(t, "told", told, map[string]replica.AddSeen{
			"A": {From: c.host("C").id, Incarnation: 1, Closed: 20, Seen: seen(2)},
			"C": {From: c.host("A").id, Incarnation: 2, Closed: 10, Seen: seen(1), Complete: true},
		})
	}
}

// A corrupt record keeps a session from agreeing, unless it belongs to a former owner, where nothing restores it.
func TestSessionWithACorruptRecord(t *testing.T) {
	for _, former := range []bool{false, true} {
		for _, fault := range []string{"A Heads", "B Heads", "A Fetch"} {
			c := newCluster(t)
			c.put("A", "k", "v", nil)
			c.intercept = func(to *host, m replica.Message) replica.Message {
				switch {
				case to.name+" "+nameOf(m) != fault:
					return nil
				case fault == "A Fetch":
					return replica.Failure{Err: replica.Errorf(replica.KindCorrupt, "wrong checksum")}
				}
				return replica.HeadsAnswer{Heads: []replica.Head{{Bad: true}}}
			}
			config := c.sessionConfig("A", "B")
			config.Former = former
			x := handoff.NewSession(config)
			err := c.run(c.host("A"), x)
			wantSame(t, fault+": error, agreed, seen advanced", []any{err, x.Agreed(), slices.Contains(c.asked, "AddSeen")}, []any{nil, former && fault[0] == 'A', false})
		}
	}
}

// B would take the key that it has not got for a deleted one.
func TestRehearsalThatSkipsALeafPassesOnNoSeenVector(t *testing.T) {
	c := sparseCluster(t, 4)
	c.put("A", "k", "v", nil)
	var rest uint64
	c.intercept = func(to *host, m replica.Message) replica.Message {
		switch m := m.(type) {
		case replica.Status, replica.BeginSession:
			status := to.ask(c.host("A"), false, m).(replica.StatusAnswer)
			status.HasKeyLog = false
			return status
		case replica.Entries:
			if m.Quick { // the leaf changes all the time
				rest++
				return replica.EntriesAnswer{Rests: slices.Repeat([]uint64{rest}, len(m.Leaves))}
			}
		}
		return nil
	}
	config := c.sessionConfig("A", "B")
	config.Rehearsal = true
	c.asked = nil
	wantSame(t, "error", c.run(c.host("A"), handoff.NewSession(config)), nil)
	wantSame(t, "B has the key, seen advanced", []bool{c.hasRecord("B", "k"), slices.Contains(c.asked, "AddSeen")}, []bool{false, false})
}
