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
		}, {
			File: "quorum/scan_merge.go",
			Old:  "len(entries) == r.partitions[entries[0].Partition].need",
			New:  "true",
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
		}, {
			File: "quorum/scan_merge.go",
			Old:  "if verdict == replica.ScanGone {",
			New:  "if verdict != replica.ScanListed {",
		}},
		Simulated: &Simulated{Indexes: true, Violations: wrongQuery},
	},
	{
		Name:    "query-of-a-half-built-index",
		Mistake: "a vnode answers queries before it has indexed its older objects",
		Edits: []Edit{{
			File: "vnode/internal/indexes/read.go",
			Old:  "if s.isBuilding() {",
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
			File: "vnode/reindex.go",
			Old:  "st.indexes.Change(k, causal.Object{}, o)",
			New:  "nil",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestInterruptedIngestionOfRelease06ReachesRootsAndIndexes"},
	},
	{
		Name:    "index-lacks-rewritten-key",
		Mistake: "a key that is written again after its deletion gets no entry in the index of keys",
		Edits: []Edit{{
			File: "vnode/internal/indexes/entries.go",
			Old:  "case wasListed == isListed && bytes.Equal(old, value):",
			New:  "case wasListed == isListed && bytes.Equal(old, value), !wasListed && before.IsTombstone():",
		}},
		Simulated: &Simulated{Ranges: true, Violations: wrongIndex},
	},
	{
		Name:    "index-outlives-a-downgrade",
		Mistake: "a member-wide index counts as built although an older release has written without it",
		Edits: []Edit{{
			File: "vnode/internal/indexes/status.go",
			Old:  "if !isUpToDate {",
			New:  "if false {",
		}},
		Simulated: &Simulated{Ranges: true, Violations: wrongIndex},
	},
	{
		Name:    "index-outlives-a-lost-block",
		Mistake: "the member-wide indexes are kept although one of their blocks is lost",
		Edits: []Edit{{
			File: "vnode/member_indexes.go",
			Old:  "all.Overlaps(lost)",
			New:  "false",
		}},
		Simulated: &Simulated{Ranges: true, Violations: wrongIndex},
	},
	{
		Name:    "index-sweep-ignores-generations",
		Mistake: "the sweep also deletes the entries that a vnode has written since it retired the others",
		Edits: []Edit{{
			File: "vnode/internal/indexes/indexes.go",
			Old:  "ix.lastGeneration++\n",
			New:  "",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestUnusedIndexEntriesAreSwept"},
	},
	{
		Name:    "index-is-built-after-a-restart",
		Mistake: "a vnode that starts takes a half-built index for built",
		Edits: []Edit{{
			File: "vnode/internal/indexes/status.go",
			Old:  "bytes.Clone(parts[2])",
			New:  "bytes.Clone(nil)",
		}},
		Simulated: &Simulated{Indexes: true, Seed: 5, Violations: wrongIndex},
	},
}
