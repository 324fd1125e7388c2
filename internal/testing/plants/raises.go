package plants

// raised matches the violations by which bugs in a raise of the replicas show.
var raised = []string{stale, counted, "which was acknowledged or read", "not linearizable"}

var raises = []Plant{
	{
		Name:    "added-owner-does-not-catch-up",
		Mistake: "a fourth or fifth owner is content with the data of one other owner",
		Edits: []Edit{{
			File: "cluster/state/replicas.go",
			Old:  "replica.Quorum.Resolve(n) < n {",
			New:  "false {",
		}},
		Tested: &Tested{Package: "./internal/testing/model/moves", Test: "TestNarrow"},
	},
	{
		Name:    "source-of-a-new-slot-serves-on",
		Mistake: "the owner that fills a new slot takes writes during the last comparison",
		Edits: []Edit{{
			File: "vnode/slot_status.go",
			Old:  "return r.Gives && s.fence",
			New:  "return r.Gives && !r.Move.Adds && s.fence",
		}},
		Simulated: &Simulated{Raise: true, Seed: 12, Violations: raised},
	},
	{
		Name:    "quorums-stay-small-during-a-raise",
		Mistake: "a partition's quorums grow only when all of its new slots have arrived",
		Edits: []Edit{{
			File: "quorum/view.go",
			Old:  "resolveFor(len(owners), c.Type, o)",
			New:  "resolveFor(c.Agreed.Ring.FirstReplicas(), c.Type, o)",
		}},
		Simulated: &Simulated{Raise: true, Seed: 2, Violations: raised},
	},
	{
		Name:    "class-changes-with-the-replicas",
		Mistake: "a strict key's ballots are looked up by the number of its owners",
		Edits: []Edit{{
			File: "quorum/view.go",
			Old:  "cmp.Or(v.Class, len(v.Owners))",
			New:  "cmp.Or(len(v.Owners), v.Class)",
		}},
		Simulated: &Simulated{Raise: true, Violations: raised},
	},
	{
		Name:    "new-slot-is-told-of-old-hints",
		Mistake: "a fallback tells the owner of a new slot that it has writes from before the slot was added",
		Edits: []Edit{{
			File: "vnode/internal/hints/delivery.go",
			Old:  "slot >= hs.view.Ring.FirstReplicas()",
			New:  "false",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestHintsAcrossARaise"},
	},
}
