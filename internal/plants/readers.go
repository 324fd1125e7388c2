package plants

// readers are bugs that a reader of the source thought of who did not know how it is
// tested: they tell whether the tests find more than those who wrote them had in mind.
var readers = []Plant{
	{
		Name:    "covers-siblings-older-than-own-write",
		Mistake: "the context that a write gives is judged by Dots, which covers more than the client has seen: who writes on with it, without a read, overwrites what others wrote before",
		Edits: []Edit{{
			File: "causal/context.go",
			Old:  `!mine(s) && !c.Covers(s.Dot)`,
			New:  `!mine(s) && !c.Dots().Covers(s.Dot)`,
		}},
		Simulated: &Simulated{Violations: []string{"which was acknowledged or read", counted}},
	},
	{
		Name:    "denies-write-on-its-way-to-disk",
		Mistake: "a write that failed before anybody acknowledged it is said not to be applied, while the coordinator's own commit is under way: it is there afterwards, and a retry makes it twice",
		Edits: []Edit{{
			File: "quorum/put.go",
			Old:  `unavailable(max(q.W, q.PW), acks, true, p.lastErr)`,
			New:  `unavailable(max(q.W, q.PW), acks, acks > 0, p.lastErr)`,
		}},
		Simulated: &Simulated{Violations: []string{"which was refused as certainly not applied", counted}},
	},
	{
		Name:    "keeps-sums-of-last-clean-stop",
		Mistake: "a start forgets that the sums it took up are on disk: they survive the writes after it, and after a crash hide them from the comparison, which then takes them for deleted where they lack",
		Edits: []Edit{{
			File: "vnode/tree.go",
			Old:  "\tp.treesSaved = true\n\tp.trees = decodeTrees",
			New:  "\tp.trees = decodeTrees",
		}},
		Simulated: &Simulated{Violations: []string{"the hash tree of partition", counted}},
	},
	{
		Name:    "acknowledges-repeat-before-sync",
		Mistake: "an object that changes nothing is acknowledged at once, though what it repeats may not be synced yet: a retry is answered by owners that lose it with their power",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old:  "\tp.answerAfter(s.diskKey, replica.StoreAnswer{Durable: true, Changed: isChanged})\n",
			New: `	if !isChanged {
		p.answerNow(replica.StoreAnswer{Durable: true})
		return nil
	}
	p.answerAfter(s.diskKey, replica.StoreAnswer{Durable: true, Changed: isChanged})
`,
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestWriteThatChangesNothingWaitsToo"},
	},
	{
		Name:    "skips-what-one-answer-could-not-hold",
		Mistake: "anti-entropy takes all objects that it asked for as fetched, and not those that fitted into the answer: with more than 1 MiB to be brought the rest is left out, and then taken for deleted",
		Edits: []Edit{{
			File: "handoff/exchange_objects.go",
			Old:  `f.keys = f.keys[len(a.Objects):]`,
			New:  `f.keys = f.keys[len(asked):]`,
		}},
		Simulated: &Simulated{Soon: true, Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./handoff", Test: "TestExchangeOfMoreThanOneAnswerHolds"},
	},
	{
		Name:    "counts-itself-among-its-sources",
		Mistake: "an owner that lost its data counts itself into the majority that it gets them back from: of n=3 it answers reads after one comparison, and misses what the other owner acknowledged with it",
		Edits: []Edit{{
			File: "replica/move.go",
			Old:  `return min(n-n/2, n-1)`,
			New:  `return n / 2`,
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestRebuild"},
	},
	{
		Name:    "sweeps-without-condition",
		Mistake: "what has expired is deleted with its context alone: where the last write wins, that deletes a value which was put meanwhile",
		Edits: []Edit{{
			File: "handoff/upkeep/sweep.go",
			Old:  `IfMatch: true, `,
			New:  ``,
		}},
		Tested: &Tested{Package: "./cmd/ringd", Test: "TestSweep"},
	},
}
