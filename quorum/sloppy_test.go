package quorum_test

import (
	"testing"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// TestFallbackStandsInWhileAMoveIsStalled lets the owner a refuse requests because of a move. If that
// move waits for a member that is down, a request can't wait for its end.
func TestFallbackStandsInWhileAMoveIsStalled(t *testing.T) {
	refusal := refused(replica.KindNotOwner)
	requests := map[string]struct {
		self string
		n    int
		run  func(t *testing.T, v quorum.View) *driver
	}{
		"a read": {"b", 2, func(t *testing.T, v quorum.View) *driver {
			d := drive(t, quorum.NewGet(v, testKey))
			d.answer("b", readOf(causal.Object{}))
			d.answer("a", refusal)
			return d
		}},
		"a write at another owner": {"b", 2, func(t *testing.T, v quorum.View) *driver {
			d := drive(t, quorum.NewWrite(v, replica.Write{Key: testKey}, false))
			d.answer("b", preparedOf(written('b', 1)))
			d.answer("b", replica.Committed{})
			d.answer("a", refusal)
			return d
		}},
		"a write at the refusing owner": {"a", 1, func(t *testing.T, v quorum.View) *driver {
			d := drive(t, quorum.NewWrite(v, replica.Write{Key: testKey}, false))
			d.answer("a", refusal)
			return d
		}},
		"a write at a gateway": {"g", 1, func(t *testing.T, v quorum.View) *driver {
			d := drive(t, quorum.NewWrite(v, replica.Write{Key: testKey}, false))
			d.answer("a", refusal) // the probe
			d.answer("a", refusal)
			return d
		}},
	}
	move := replica.Move{Partition: 5, From: idOf("a"), To: idOf("l")}
	rebuild := replica.Move{Partition: 5, From: idOf("x"), To: idOf("a"), Rebuild: true}
	cases := map[string]struct {
		down     string
		moves    []replica.Move
		standsIn bool
	}{
		"the new owner is down":  {"l", []replica.Move{move}, true},
		"the new owner is up":    {"", []replica.Move{move}, false},
		"another owner moves":    {"l", []replica.Move{{Partition: 5, From: idOf("c"), To: idOf("l")}}, false},
		"another partition":      {"l", []replica.Move{{Partition: 4, From: idOf("a"), To: idOf("l")}}, false},
		"a later move":           {"l", []replica.Move{{Partition: 5, From: idOf("a"), To: idOf("f")}, move}, false},
		"a source is down":       {"c", []replica.Move{rebuild}, true},
		"all sources are up":     {"x", []replica.Move{rebuild}, false},
		"another owner rebuilds": {"c", []replica.Move{{Partition: 5, From: idOf("x"), To: idOf("c"), Rebuild: true}}, false},
	}
	for what, r := range requests {
		for name, c := range cases {
			t.Run(what+"/"+name, func(t *testing.T) {
				d := r.run(t, viewFrom(t, r.self, peers{down: c.down}, func(config *quorum.ViewConfig) {
					config.Type = replica.NewBucketType(testKey.Type, r.n)
					config.Agreed.Moves = c.moves
				}, replica.Options{}))
				for d.result == nil && len(d.open) > 0 {
					d.answerAt(0, successOf(d.open[0].Message))
				}
				wantSame(t, "success", d.result != nil && d.result.Err == nil, c.standsIn)
			})
		}
	}
}

// successOf returns the answer of a fallback that carries out m.
func successOf(m replica.Message) replica.Message {
	switch m.(type) {
	case replica.Read:
		return readOf(causal.Object{})
	case replica.Forward:
		return replica.ForwardAnswer{}
	}
	return replica.StoreAnswer{Durable: true}
}
