package plants

// wrongTable matches the violation for a table of versions that contradicts the disk.
const wrongTable = "the table of versions"

// The plants in this file break the tables of versions, with which owners write and confirm reads without reading.
var versions = []Plant{
	{
		Name:    "versions-miss-moved-records",
		Mistake: "the table of versions does not learn of the records that a move brings: their keys count as new, and are overwritten",
		Edits: []Edit{{
			File: "vnode/internal/versions/tables.go",
			Old:  "		case !storage.IsDataKey(op.Key):\n",
			New:  "		case !storage.IsDataKey(op.Key), b.IsFilled(op.Key):\n",
		}},
		Tested: &Tested{Package: "./vnode/internal/versions", Test: "TestTablesAgreeWithTheEngine"},
	},
	{
		Name:    "versions-outlive-a-drop",
		Mistake: "a vnode that dropped its data still has their versions, and confirms reads of objects that it lacks",
		Edits: []Edit{{
			File: "vnode/internal/versions/tables.go",
			Old:  "			ts.dropRange(op.Key, op.Value)\n",
			New:  "",
		}},
		Simulated: &Simulated{Seed: 1, Violations: []string{wrongTable}},
		Tested:    &Tested{Package: "./vnode/internal/versions", Test: "TestTablesAgreeWithTheEngine"},
	},
	{
		Name:    "deletion-frees-a-shared-slot",
		Mistake: "a deleted key takes its slot out of the table of versions, and another key with the same hash counts as new",
		Edits: []Edit{{
			File: "vnode/internal/versions/tables.go",
			Old: `		*s = hashSlot{head: at.tag | uint32(unknown)}
`,
			New: `		*s = hashSlot{}
`,
		}},
		Simulated: &Simulated{Seed: 1, Violations: []string{wrongTable, stale}},
		Tested:    &Tested{Package: "./vnode/internal/versions", Test: "TestTablesAgreeWithTheEngine"},
	},
	{
		Name:    "stores-over-any-version",
		Mistake: "an owner stores without reading although it has another object than the coordinator had: a concurrent write is lost",
		Edits: []Edit{{
			File: "vnode/version_lookup.go",
			Old:  "have.IsPlain && have.Digest == m.Replaces.Digest",
			New:  "have.IsPlain",
		}},
		Simulated: &Simulated{Seed: 2, Violations: []string{"the hash tree of", "which was acknowledged or read", stale, counted}},
		Tested:    &Tested{Package: "./vnode", Test: "TestVersionsChangeNothingButReads"},
	},
	{
		Name:    "any-digest-confirms-a-read",
		Mistake: "an answer without a context counts as covered by the first owner's object, although its digest differs",
		Edits: []Edit{{
			File: "quorum/get.go",
			Old:  "	if r.bare || !merged.Context.Dominates(r.context) ||",
			New:  "	if !merged.Context.Dominates(r.context) ||",
		}},
		Simulated: &Simulated{Seed: 1, Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./quorum", Test: "TestAnswerWithoutContext"},
	},
}
