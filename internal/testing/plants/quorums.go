package plants

// The plants in this file break the rules for which answers count toward W and R.
var quorums = []Plant{
	{
		Name:    "coordinator-acknowledges-twice",
		Mistake: "the coordinator is sent its own write like the other owners, and acknowledgements are counted instead of slots: w=2 is met by one disk",
		Edits: []Edit{
			{
				File: "quorum/put.go",
				Old: `		case c.ID == p.view.Self:
		case c.Up:
`,
				New: `		case c.Up:
`,
			},
			{
				File: "quorum/delivery.go",
				Old: `synced || a == ackDurable
		}
		acks += boolToInt(any)
		ownerAcks += boolToInt(byOwner)
		durable += boolToInt(synced)
`,
				New: `synced || a == ackDurable
			acks += boolToInt(any)
			durable += boolToInt(synced)
		}
		ownerAcks += boolToInt(byOwner)
`,
			},
		},
		Simulated: &Simulated{Soon: true, Seed: 3445, Violations: []string{stale, counted}},
	},
	{
		Name:    "majority-read-counts-a-fallback",
		Mistake: "fallbacks are asked by reads without fallbacks too, and answer what they happen to keep",
		Edits: []Edit{{
			File: "quorum/get.go",
			Old: `	if v.Quorums.Sloppy {
		fan.addFallbacks(v)
	}
`,
			New: `	fan.addFallbacks(v)
`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 10024, Violations: []string{stale, counted}},
	},
	{
		Name:    "read-merges-without-a-seen-vector",
		Mistake: "an owner that has left out its seen vector is not asked again when the answers differ: a value that it knows to be deleted returns",
		Edits: []Edit{{
			File: "quorum/get.go",
			Old:  "(g.lacksSeen(i) || !g.suffices(i, merged))",
			New:  "!g.suffices(i, merged)",
		}},
		Simulated: &Simulated{Soon: true, StaleOwner: true, Violations: []string{stale}},
	},
	{
		Name:    "delete-misses-a-named-value",
		Mistake: "a deletion with a shortened context is acknowledged although it has not found the value that the context names: the value returns",
		Edits: []Edit{{
			File: "vnode/write_planner.go",
			Old:  "if w.Context.NamesUnknownWrite(o.Context, seen) {",
			New:  "if w.Context.NamesUnknownWrite(o.Context, seen) && false {",
		}},
		Tested: &Tested{Package: "./internal/request", Test: "TestShortContextDeletesOnlyWhatItFinds"},
	},
	{
		Name:    "majority-write-counts-a-hint",
		Mistake: "a hint that a fallback keeps counts toward the W of a write without fallbacks: reads of R owners may miss it",
		Edits: []Edit{{
			File: "quorum/delivery.go",
			Old:  "(a != ackMemory && a != ackDurable) || (s.fallback && !p.view.Quorums.Sloppy) {",
			New:  "(a != ackMemory && a != ackDurable) {",
		}},
		Simulated: &Simulated{Soon: true, Seed: 10024, Violations: []string{stale, counted}},
	},
	{
		Name:    "refused-while-another-may-apply",
		Mistake: "the client is told that a forwarded write was not applied because one owner refused it, although an owner that was asked earlier may have applied it",
		Edits: []Edit{{
			File: "quorum/forward.go",
			Old:  "maybe := f.mayBeApplied()",
			New:  "maybe := f.maybe",
		}},
		Simulated: &Simulated{Soon: true, Strict: true, Seed: 445, Violations: []string{"refused as certainly not applied", "not linearizable"}},
	},
	{
		Name:    "epoch-not-checked",
		Mistake: "an owner takes requests that were made with a ring in which others owned the partition",
		Edits: []Edit{{
			File: "vnode/slot_admit.go",
			Old:  "sent.Compare(r.OwnersChanged(id)) < 0",
			New:  "sent.Generation < r.OwnersChanged(id).Generation",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestOlderRings"},
	},
}
