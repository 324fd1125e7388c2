package cluster

import (
	"encoding/json"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
)

// TestRolledBackLogTakesTheWitnessedTerm: with its old term, the member could help a deposed leader to commit.
func TestRolledBackLogTakesTheWitnessedTerm(t *testing.T) {
	h := idleHost(t)
	check(t, createLogFile(must(newLogStorage(h.node.nodeBase, "")).filePath(), map[string]uint64{string(keyTerm): 2}))
	seen := logPosition{LogSummary: datadir.LogSummary{Transaction: 100, Term: 7}}
	check(t, h.node.CheckSeen(0, string(must(json.Marshal(seen)))))

	f := must(must(newLogStorage(h.node.nodeBase, "")).open())
	defer f.Close()
	wantEqual(t, "the term", must(f.GetUint64(keyTerm)), 7)
	wantEqual(t, "whether the member abstains", must(f.GetUint64(keyAbstains)), 1)
}
