package handoff_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
)

// fillWith puts keys with values of the given size at all owners.
func (c *cluster) fillWith(keys, valueBytes int) {
	for i := range keys {
		c.put("A", fmt.Sprintf("k%04d", i), strings.Repeat("x", valueBytes), nil, "B", "C")
	}
}

// withoutBulkFields returns what a member of release 0.6 reads of a message, and whether that differs.
func withoutBulkFields(m replica.Message) (replica.Message, bool) {
	switch m := m.(type) {
	case replica.Transfer:
		return replica.Transfer{Items: m.Items, Move: m.Move}, m.Run != 0
	case replica.ScanVersions:
		wantsObjects := m.WithObjects
		m.WithObjects = false
		return m, wantsObjects
	}
	return m, false
}

// TestMovesAreIngested sends 9.8 MiB, or 2,500 small objects. No message is large, whatever the speed.
func TestMovesAreIngested(t *testing.T) {
	for _, test := range []struct {
		name             string
		keys, valueBytes int
		sending          handoff.Sending
		isOlder          bool // the new owner
		ingestions       int
	}{
		{"large objects", 200, 50 << 10, sending, false, 3},
		{"a low rate", 200, 50 << 10, handoff.Sending{Throttle: new(hesitant)}, false, 3},
		{"small objects", 2500, 600, handoff.Sending{Throttle: free{}, TableMax: 1000}, false, 2},
		{"an earlier release", 200, 50 << 10, sending, true, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			c.fillWith(test.keys, test.valueBytes)
			c.intercept = func(to *host, m replica.Message) replica.Message {
				transfer, _ := m.(replica.Transfer)
				if len(transfer.Items) > 0 && transfer.Move == 0 {
					t.Errorf("a comparison had to bring %d objects", len(transfer.Items))
				}
				if len(transfer.Items)*test.valueBytes > 256<<10 {
					t.Errorf("a message has %d objects", len(transfer.Items))
				}
				if older, differs := withoutBulkFields(m); differs && test.isOlder {
					return to.ask(c.host("A"), false, older)
				}
				return nil
			}
			move := handoff.NewMove(handoff.MoveConfig{
				Move: c.beginMove(1, "A", "F", false), Replicas: 3, Leaves: replica.Leaves(partitions), Sending: test.sending,
			})
			wantSame(t, "error", c.run(c.host("A"), move), "<nil>")
			wantSame(t, "ingestions", c.host("F").disk.Ingestions(), test.ingestions)
			if c.objects("F") != c.objects("A") {
				t.Error("the new owner has other records than the old one")
			}
		})
	}
}

func TestLongKeysCountTowardATable(t *testing.T) {
	c := newCluster(t)
	for i := range 1500 {
		c.put("A", fmt.Sprintf("%01000d", i), "v", nil, "B", "C")
	}
	move := handoff.NewMove(handoff.MoveConfig{
		Move: c.beginMove(1, "A", "F", false), Replicas: 3, Leaves: replica.Leaves(partitions),
		Sending: handoff.Sending{Throttle: free{}, TableBytesMax: 700 << 10},
	})
	wantSame(t, "error", c.run(c.host("A"), move), "<nil>")
	wantSame(t, "ingestions", c.host("F").disk.Ingestions(), 2)
}

// The comparison after a move brings what the new owner had gathered when it restarted.
func TestMoveSurvivesTheLossOfGatheredObjects(t *testing.T) {
	c := newCluster(t)
	c.fillWith(20, 10)
	transfers := 0
	c.intercept = func(to *host, m replica.Message) replica.Message {
		if _, ok := m.(replica.Transfer); ok {
			if transfers++; transfers == 3 {
				to.crash()
			}
		}
		return nil
	}
	move := handoff.NewMove(handoff.MoveConfig{
		Move: c.beginMove(1, "A", "F", false), Replicas: 3, Leaves: replica.Leaves(partitions),
		Sending: handoff.Sending{Throttle: free{}, BatchMax: 2},
	})
	wantSame(t, "error", c.run(c.host("A"), move), "<nil>")
	wantSame(t, "keys that the comparison has found", move.Progress().Differed, 4)
	wantSame(t, "objects", c.objects("F"), c.objects("A"))
}

func TestMoveEstimatesWhatIsLeft(t *testing.T) {
	c := crowdedCluster(t)
	move := handoff.NewMove(handoff.MoveConfig{Move: c.beginMove(1, "A", "F", false), Replicas: 3, Leaves: c.leaves, Sending: sending})
	estimates := 0
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		if transfer, _ := m.(replica.Transfer); transfer.Move != 0 {
			estimates++
			wantSame(t, "keys done and left", move.Progress().Done+move.Progress().Left, 800)
		}
		return nil
	}
	wantSame(t, "error", c.run(c.host("A"), move), "<nil>")
	wantSame(t, "estimates, and keys left at the end", []any{estimates > 1, move.Progress().Left}, "[true 0]")
}

func TestRebuildsReadOnceAndAreIngested(t *testing.T) {
	for _, test := range []struct {
		name             string
		self, peer       string
		keys, valueBytes int
		throttle         handoff.Throttle
		isOlder          bool // the peer
		want             string
	}{
		{"begun by the owner that lacks data", "B", "A", 2500, 3000, free{}, false, "2 ingestions, fetched: false"},
		{"begun by another owner", "A", "B", 2500, 3000, free{}, false, "2 ingestions, fetched: false"},
		{"at a low rate", "B", "A", 2500, 3000, new(hesitant), false, "2 ingestions, fetched: false"},
		{"large values", "B", "A", 150, 50 << 10, free{}, false, "2 ingestions, fetched: true"},
		{"from an earlier release", "B", "A", 2500, 3000, free{}, true, "2 ingestions, fetched: true"},
		{"to an earlier release", "A", "B", 2500, 3000, free{}, true, "0 ingestions, fetched: false"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			c.leaves = 64
			c.inlineBytes = 4 << 10
			c.restartAll()
			c.fillWith(test.keys, test.valueBytes)
			c.host("B").wipe()
			c.intercept = func(to *host, m replica.Message) replica.Message {
				if older, differs := withoutBulkFields(m); differs && test.isOlder && to.name == test.peer {
					return to.ask(c.host(test.self), false, older)
				}
				return nil
			}
			config := c.sessionConfig(test.self, test.peer)
			config.Sending.Throttle = test.throttle
			wantSame(t, "error", c.run(c.host(test.self), handoff.NewSession(config)), "<nil>")
			got := fmt.Sprintf("%d ingestions, fetched: %v", c.host("B").disk.Ingestions(), c.timesAsked("Fetch") > 0)
			wantSame(t, "result", got, test.want)
			wantSame(t, "heads", c.timesAsked("Heads"), 0)
			if c.objects("B") != c.objects("A") {
				t.Error("the owners have different records")
			}
		})
	}
}

// A rebuild resumes after the last page that was stored, and not after one that was only gathered.
func TestRebuildResumesBeforeGatheredObjects(t *testing.T) {
	c := crowdedCluster(t)
	c.host("B").wipe()
	config := c.sessionConfig("B", "A")
	config.Sending.TableMax = 200 // tables end after about 160 and 320 keys
	x := handoff.NewSession(config)
	c.intercept = func(_ *host, m replica.Message) replica.Message {
		if _, ok := m.(replica.Transfer); ok && x.Progress().Done >= 400 {
			return replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "down")}
		}
		return nil
	}
	wantSame(t, "first attempt", c.run(c.host("B"), x).Kind, replica.KindUnavailable)
	c.intercept = nil
	c.host("B").crash()
	c.asked = nil
	if sent := c.agree("B", "C"); sent <= 400 || sent > 500 {
		t.Errorf("the second attempt has sent %d objects, want those after the second table", sent)
	}
	if pages := c.timesAsked("ScanVersions") / 2; pages > 40 {
		t.Errorf("%d pages of up to 16 keys: the second attempt has scanned all 800", pages)
	}
}

// ranking is a throttle that counts the bytes of each priority.
type ranking struct {
	priority handoff.Priority
	bytes    map[handoff.Priority]int
}

func (r ranking) Take(_ time.Time, bytes int) time.Duration {
	r.bytes[r.priority] += bytes
	return 0
}

func (r ranking) At(p handoff.Priority) handoff.Throttle { return ranking{p, r.bytes} }

func TestPriorities(t *testing.T) {
	c := newCluster(t)
	want := func(self string, priority handoff.Priority, newOp func(handoff.Sending) handoff.Op) {
		t.Helper()
		throttle := ranking{bytes: make(map[handoff.Priority]int)}
		op := newOp(handoff.Sending{Throttle: throttle})
		wantSame(t, "error", c.run(c.host(self), op), "<nil>")
		if len(throttle.bytes) != 1 || throttle.bytes[priority] == 0 || op.Progress().Priority != priority {
			t.Errorf("priority %d, with the bytes %v: want only %d", op.Progress().Priority, throttle.bytes, priority)
		}
	}
	session := func(s handoff.Sending) handoff.Op {
		config := c.sessionConfig("A", "B")
		config.Sending = s
		return handoff.NewSession(config)
	}
	c.put("A", "k", "v", nil)
	want("A", handoff.PriorityNormal, session)
	c.host("B").wipe()
	want("A", handoff.PriorityRebuild, session)
	want("A", handoff.PriorityLow, func(s handoff.Sending) handoff.Op {
		return handoff.NewMove(handoff.MoveConfig{Move: c.beginMove(1, "A", "F", false), Replicas: 3, Leaves: c.leaves, Sending: s})
	})
}
