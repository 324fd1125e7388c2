package plants

// The plants in this file were written without knowledge of the tests. They show whether the tests find bugs that
// their authors did not think of.
var readers = []Plant{
	{
		Name:    "covers-siblings-older-than-own-write",
		Mistake: "the context that a write returns is judged by Dots, which covers more than the client has seen, so the client's next write overwrites other clients' values",
		Edits: []Edit{{
			File: "replica/causal/context.go",
			Old:  `!mine(s) && !c.Covers(s.Dot)`,
			New:  `!mine(s) && !c.Dots().Covers(s.Dot)`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 39, Violations: []string{"which was acknowledged or read", counted}},
	},
	{
		Name:    "denies-write-on-its-way-to-disk",
		Mistake: "a failed write is reported as not applied while the coordinator is still committing it, so a retry applies it twice",
		Edits: []Edit{{
			File: "quorum/put.go",
			Old:  `unavailable(max(q.W, q.PW), acks, true, p.lastErr)`,
			New:  `unavailable(max(q.W, q.PW), acks, acks > 0, p.lastErr)`,
		}},
		Simulated: &Simulated{Violations: []string{"which was refused as certainly not applied", counted}},
		Tested:    &Tested{Package: "./quorum", Test: "TestWritesKeepTheirPromises"},
	},
	{
		Name:    "keeps-sums-of-last-clean-stop",
		Mistake: "a start leaves the hashes that it loaded on disk; after a crash these stale hashes hide newer writes from the comparison, and the writes then count as deleted",
		Edits: []Edit{{
			File: "vnode/internal/tree/checkpoint.go",
			Old:  "\tt.areHashesSaved = true\n\tt.hashes = decodeHashes",
			New:  "\tt.hashes = decodeHashes",
		}},
		Simulated: &Simulated{Violations: []string{"the hash tree of partition", counted}},
		Tested:    &Tested{Package: "./vnode", Test: "TestRandomRequestsAgainstAModel"},
	},
	{
		Name:    "acknowledges-repeat-before-sync",
		Mistake: "an object that changes nothing is acknowledged before the stored copy is synced, so a power failure can lose an acknowledged retry",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old:  "\tp.answerAfter(s.DiskKey, replica.StoreAnswer{Durable: true, Changed: isChanged})\n",
			New: `	if !isChanged {
		p.answerNow(replica.StoreAnswer{Durable: true})
		return nil
	}
	p.answerAfter(s.DiskKey, replica.StoreAnswer{Durable: true, Changed: isChanged})
`,
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestWriteThatChangesNothingWaitsToo"},
	},
	{
		Name:    "skips-what-one-answer-could-not-hold",
		Mistake: "anti-entropy counts all requested objects as fetched, even those that did not fit into the answer; these later count as deleted",
		Edits: []Edit{{
			File: "handoff/session_objects.go",
			Old:  `f.keys = f.keys[len(a.Objects):]`,
			New:  `f.keys = f.keys[len(asked):]`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 1798225401003640, Violations: []string{"which was acknowledged or read", stale, counted}},
		Tested:    &Tested{Package: "./handoff", Test: "TestSessionOfMoreThanOneAnswerHolds"},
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
			File: "replica/expiry.go",
			Old:  `IfMatch: true, `,
			New:  ``,
		}},
		Tested: &Tested{Package: "./handoff/upkeep", Test: "TestSweepDeletesWhatItSaw"},
	},
}
