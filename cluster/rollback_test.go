package cluster

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
)

// TestRolledBackLogTakesTheWitnessedTerm: with its old term, the member could help a deposed leader to commit.
func TestRolledBackLogTakesTheWitnessedTerm(t *testing.T) {
	h := idleHost(t)
	f := h.openLogFile()
	check(t, errors.Join(f.SetUint64(keyTerm, 2), f.Close()))
	seen := logPosition{LogSummary: datadir.LogSummary{Transaction: 100, Term: 7}}
	check(t, h.node.CheckSeen(0, string(must(json.Marshal(seen)))))

	check(t, h.node.consensus.enterLog())
	wantEqual(t, "the term", h.node.consensus.raft.Load().Raft().CurrentTerm(), 7)
	wantEqual(t, "whether the member abstains", h.node.LogLost(), true)
}
