package plants

// wrongQuery and wrongIndex match the violations of queries, and of the indexes on disk.
var wrongQuery, wrongIndex = []string{"the query of "}, []string{"differ from those built anew"}

var indexes = []Plant{
	{
		Name:    "query-believes-one-owner",
		Mistake: "a query takes an entry that only one owner has, although another has a newer value",
		Edits: []Edit{{
			File: "quorum/ranges.go",
			Old:  "Part{Object: listed, Unconfirmed: true}",
			New:  "Part{Object: listed}",
		}},
		Simulated: &Simulated{Indexes: true, Violations: wrongQuery},
	},
	{
		Name:    "damaged-value-keeps-its-entries",
		Mistake: "an index is left as it is when a damaged value is overwritten, so queries miss the new value",
		Edits: []Edit{{
			File: "vnode/internal/indexes/entries.go",
			Old:  "ix.Reset()\n\t\treturn nil",
			New:  "return nil",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestDamagedIndexedValueIsOverwritten"},
	},
	{
		Name:    "query-needs-all-owners",
		Mistake: "a query leaves out an entry that one of the owners lacks",
		Edits: []Edit{{
			File: "quorum/ranges.go",
			Old:  "Part{Object: listed, Unconfirmed: true}",
			New:  "Part{}",
		}},
		Simulated: &Simulated{Indexes: true, Violations: wrongQuery},
	},
	{
		Name:    "query-of-a-half-built-index",
		Mistake: "a vnode answers queries before it has indexed its older objects",
		Edits: []Edit{{
			File: "vnode/internal/indexes/status.go",
			Old:  "if ix.statuses[i].isBuilding() {",
			New:  "if false {",
		}},
		Simulated: &Simulated{Indexes: true, Seed: 6, Violations: wrongQuery},
	},
	{
		Name:    "index-misses-unread-stores",
		Mistake: "an owner overwrites an indexed object without reading it, and leaves its entries as they are",
		Edits: []Edit{{
			File: "vnode/derived.go",
			Old:  " && len(t.Indexes) == 0",
			New:  "",
		}},
		Simulated: &Simulated{Indexes: true, Violations: wrongIndex},
	},
	{
		Name:    "index-misses-filled-objects",
		Mistake: "objects of a move that outlive their batch in a crash get no entries",
		Edits: []Edit{{
			File: "vnode/check.go",
			Old:  "p.indexes.Change(k, t.Indexes, causal.Object{}, o)",
			New:  "nil",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestCrashWhileIndexedObjectsArrive"},
	},
	{
		Name:    "index-is-built-after-a-restart",
		Mistake: "a vnode that starts takes a half-built index for built",
		Edits: []Edit{{
			File: "vnode/internal/indexes/status.go",
			Old:  "bytes.Clone(parts[2])",
			New:  "nil",
		}},
		Simulated: &Simulated{Indexes: true, Seed: 5, Violations: wrongIndex},
	},
}
