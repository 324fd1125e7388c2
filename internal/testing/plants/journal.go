package plants

// The plants in this file break the journal, in which the small records of a batch share one record of the store.
var journal = []Plant{
	{
		Name:    "journal-outlives-a-drop",
		Mistake: "a vnode that dropped its data still reads its former records from the journal, and writes them back when it stops",
		Edits: []Edit{{
			File: "vnode/batch/batch.go",
			Old:  "	b.journal.forgetRange(lower, upper)\n",
			New:  "",
		}},
		Tested: &Tested{Package: "./vnode/batch", Test: "TestSetOftenMeansSet"},
	},
	{
		Name:    "journal-revives-deleted-records",
		Mistake: "after a crash, the journal brings back the actor of a vnode that has lost data since: the lost writes count as deleted",
		Edits: []Edit{{
			File: "vnode/batch/recover.go",
			Old:  "ok && r.entry >= first {",
			New:  "stored == nil || ok && r.entry >= first {",
		}},
		Tested: &Tested{Package: "./vnode/batch", Test: "TestSetOftenMeansSet"},
	},
	{
		Name:    "journal-ring-overwrites-values",
		Mistake: "a new entry of the journal overwrites the only copy of a quiet vnode's record, and a crash loses the record",
		Edits: []Edit{{
			File: "vnode/batch/journal.go",
			Old:  "r.entry+uint64(j.size) == j.next;",
			New:  "r.entry+uint64(j.size) < j.next;",
		}},
		Tested: &Tested{Package: "./vnode/batch", Test: "TestSetOftenMeansSet"},
	},
}
