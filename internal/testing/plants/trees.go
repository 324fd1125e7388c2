package plants

// wrongTree matches the violations for a Merkle tree that contradicts the disk.
const wrongTree = "the hash tree of partition"

// The plants in this file break sparse Merkle trees, which leave out the entries of most keys.
var trees = []Plant{
	{
		Name:    "scan-misses-writes-behind-it",
		Mistake: "a scan does not learn of writes to the keys that it has passed, so the vnode takes them for lost data",
		Edits: []Edit{{
			File: "vnode/internal/tree/entries.go",
			Old:  "if sp.scan != nil && sp.scan.hasPassed(t.batch.ID, k) {",
			New:  "if false {",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestWritesDuringAScan"},
	},
	{
		Name:    "scan-trusts-what-it-finds",
		Mistake: "a scan is not held against the roots, so a record that the disk has lost is deleted at the other owners",
		Edits: []Edit{{
			File: "vnode/internal/tree/scan.go",
			Old:  "want, found := sp.roots.total(), s.roots.total()",
			New:  "want, found := s.roots.total(), s.roots.total()",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestLostRecordOfASparseTree"},
	},
	{
		Name:    "rests-are-not-compared",
		Mistake: "a session takes a quick list for all keys of a leaf: it passes on seen, and a missed write is deleted everywhere",
		Edits: []Edit{{
			File: "handoff/session_tree.go",
			Old: `			x.compareRests()
`,
			New: "",
		}},
		Simulated: &Simulated{Violations: []string{"which was acknowledged or read", "lost some of what clients were told", stale, counted}},
		Tested:    &Tested{Package: "./handoff", Test: "TestOneScanServesAllLeaves"},
	},
	{
		Name:    "guess-proves-a-deletion",
		Mistake: "a logged key whose record the disk has lost is taken for deleted, and is deleted at the other owner",
		Edits: []Edit{{
			File: "handoff/session_objects.go",
			Old:  "if c.unproven[k] && ",
			New:  "if false && ",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestLostRecordIsNoDeletion"},
	},
	{
		Name:    "replayed-sums-are-trusted",
		Mistake: "after a crash, a vnode uses hashes from a key log with a gap, and sessions overlook the writes in the gap",
		Edits: []Edit{{
			File: "vnode/internal/tree/checkpoint.go",
			Old:  "	if slices.Equal(saved.roots(), want) {",
			New:  "	if true {",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestDamagedKeyLogCostsNoData"},
	},
	{
		Name:    "indexed-leaf-misses-writes",
		Mistake: "writes leave the entries of an indexed leaf as they are, so the leaf lists outdated versions",
		Edits: []Edit{{
			File: "vnode/internal/tree/entries.go",
			Old:  " || t.keepsEntries(at)",
			New:  " || t.sparse == nil && t.keepsEntries(at)",
		}},
		Simulated: &Simulated{Violations: []string{wrongTree}},
		Tested:    &Tested{Package: "./handoff", Test: "TestOneScanServesAllLeaves"},
	},
	{
		Name:    "roots-miss-filled-objects",
		Mistake: "objects of a move that outlast a crash without their batch are in no tree, so no comparison finds them",
		Edits: []Edit{{
			File: "vnode/reindex.go",
			Old: `		st.trees.Invalidate()
`,
			New: "",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestInterruptedIngestionOfRelease06ReachesRootsAndIndexes"},
	},
}
