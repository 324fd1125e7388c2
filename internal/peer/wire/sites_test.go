package wire

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// siteMessages returns one of each message that replication between sites uses, with the fields for sites set.
func siteMessages(k replica.Key, v causal.Vector, n uint64) []replica.Message {
	cell, vectors, dot := replica.Cell{Type: k.Type, Index: 3, Count: 8}, replica.CellVectors{v, nil}, causal.Dot{Actor: 9, Counter: n}
	other := replica.Key{Type: "t", Bucket: "b", Key: "other"}
	items, entries := []replica.Item{{Key: k, Object: []byte("object")}, {Key: other}}, []replica.Entry{{Key: k, Version: n}}
	imports := replica.Imports{{Type: "t", Class: 2, Writes: vectors, Compared: vectors[:1]}}
	return []replica.Message{
		replica.ExportLog{Cell: cell, Told: vectors, Last: dot, BytesMax: 100},
		replica.ExportRange{Cell: cell, Incarnation: n, From: k, To: other, Theirs: entries, BytesMax: 100},
		replica.ExportAnswer{Items: items, Known: vectors, Incarnation: n + 1, Done: n%2 == 0, Last: dot, Next: k, LogTooShort: n%3 == 0, DiskFull: n%5 == 0},
		replica.ListCell{Cell: cell, Incarnation: n, From: k, Limit: 5, ValuesOnly: true, Unless: n + 1},
		replica.ListCellAnswer{Digest: n, Entries: entries, Next: other, Known: vectors, Incarnation: n + 1},
		replica.Import{Cell: cell, Incarnation: n, Items: items, Known: vectors, SourceIncarnation: n + 1},
		replica.AdoptGoal{Cell: cell, Incarnation: n, Goal: vectors, Compared: v},
		replica.AdoptGoalAnswer{Known: vectors, Incarnation: n, Compared: v},
		replica.StatusAnswer{Imported: imports},
		replica.AddSeen{From: ring.MemberID{1}, Imported: imports},
		replica.HeadsAnswer{Heads: []replica.Head{{}, {Imported: v}, {}}},
		replica.PartsAnswer{Imported: vectors},
	}
}

func revertMessages(k replica.Key, v causal.Vector) []replica.Message {
	cell, vectors := replica.Cell{Type: k.Type, Index: 3, Count: 8}, replica.CellVectors{v, nil}
	return []replica.Message{
		replica.Revert{Cell: cell, Items: []replica.Item{{Key: k, Object: []byte("object")}}, Known: vectors, Held: vectors[:1], Listed: []replica.Entry{{Key: k, Version: 7}}, DryRun: true},
		replica.RevertAnswer{Keys: []replica.Divergence{{Key: k}, {Key: k, Effect: replica.EffectDeletes, IsForeign: true}}, Known: vectors},
	}
}

func genSites(t *rapid.T) replica.Message {
	k, v := genKey(t), genVector(t)
	return rapid.SampledFrom(append(siteMessages(k, v, rapid.Uint64().Draw(t, "number")), revertMessages(k, v)...)).Draw(t, "kind")
}

func TestGoldenFrameOfReverts(t *testing.T) {
	messages := revertMessages(replica.Key{Type: "t", Bucket: "b", Key: "k\xff"}, causal.Vector{{Actor: 1, Counter: 2}})
	checkGolden(t, frameOf(t, messages, false), "testdata/frame.v8-revert.hex")
}

func TestGoldenFrameOfSites(t *testing.T) {
	messages := siteMessages(replica.Key{Type: "t", Bucket: "b", Key: "k\xff"}, causal.Vector{{Actor: 1, Counter: 2}}, 6)
	checkGolden(t, frameOf(t, messages, false), "testdata/frame.v7-sites.hex")
}
