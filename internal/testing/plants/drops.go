package plants

// backAfterDrop matches the violations of drops.
var backAfterDrop = []string{"was dropped, and is back"}

var drops = []Plant{
	{
		Name:    "drop-is-forgotten-with-seen",
		Mistake: "an owner that empties its seen goes on answering reads, although another owner has missed a drop",
		Edits: []Edit{{
			File: "vnode/reset.go",
			Old:  ":= p.ownership.refutesDropped()",
			New:  ":= false",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestDamageAfterADrop"},
	},
	{
		Name:    "drop-skips-longer-keys",
		Mistake: "the next page of a drop begins after all keys of which the last key is a prefix",
		Edits: []Edit{{
			File: "vnode/drop_bucket.go",
			Old:  `page[len(page)-1].Key.Key + "\x00"`,
			New:  "replica.PrefixRange(page[len(page)-1].Key.Key).To",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestDropOfKeysThatArePrefixes"},
	},
	{
		Name:    "drop-without-a-majority",
		Mistake: "a drop is content with one owner",
		Edits: []Edit{{
			File: "handoff/drop.go",
			Old:  "len(d.slots) <= n/2",
			New:  "len(d.slots) == 0",
		}},
		Simulated: &Simulated{Indexes: true, Seed: 12, Violations: backAfterDrop},
	},
	{
		Name:    "drop-keeps-unseen-values",
		Mistake: "a drop leaves the values that no owner's seen covers",
		Edits: []Edit{{
			File: "handoff/drop.go",
			Old:  "p.again == nil && len(a.Kept) > 0",
			New:  "false",
		}},
		Simulated: &Simulated{Indexes: true, Seed: 7, Violations: backAfterDrop},
	},
	{
		Name:    "deleted-type-keeps-its-hints",
		Mistake: "a member confirms the deletion of a bucket type, and still has hints of it",
		Edits: []Edit{{
			File: "vnode/internal/hints/hints.go",
			Old:  "slot < view.SlotsStored(hs.view.Ring)",
			New:  "false",
		}},
		Simulated: &Simulated{Indexes: true, Seed: 18, Violations: append([]string{"has work left"}, backAfterDrop...)},
	},
	{
		Name:    "damaged-mark-spares-a-deleted-type",
		Mistake: "a vnode believes a damaged record which says that it has removed the keys of a deleted type, so they are in the next type of that name",
		Edits: []Edit{{
			File: "vnode/deleted_types.go",
			Old:  "(err == nil || len(cleared) == len(number))",
			New:  "(err == nil || len(cleared) > 0)",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestNameOfADeletedTypeIsUsedAgain"},
	},
	{
		Name:    "deleted-name-is-free-at-once",
		Mistake: "the name of a deleted bucket type is used again while members still have its keys",
		Edits: []Edit{{
			File: "cluster/state/deleted_types.go",
			Old:  "ok && !m.Gone {\n\t\t\tnames",
			New:  "ok && m.Gone {\n\t\t\tnames",
		}},
		Simulated: &Simulated{Indexes: true, Violations: backAfterDrop},
	},
}
