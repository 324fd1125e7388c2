package plants

// The plants in this file break the rules for which writes replace which.
var causality = []Plant{
	{
		Name:    "last-write-wins-by-wall-clock",
		Mistake: "an owner keeps only the newest of concurrent siblings, and so loses acknowledged writes",
		Source:  "Cassandra, and Riak without allow_mult: Kingsbury, Call me maybe, 2013",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old: `	return true, p.objects.save(s, after, encoded)
`,
			New: `	if len(after.Siblings) > 1 {
		after, encoded = causal.Fold(after, causal.FoldOptions{LastWriteWins: true}), nil
	}
	return true, p.objects.save(s, after, encoded)
`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 3125, Violations: []string{"which was acknowledged or read", stale, counted}},
	},
	{
		Name:    "union-merge-without-causality",
		Mistake: "merging keeps every sibling that either side has: what was overwritten or deleted comes back",
		Source:  "the shopping cart in DeCandia et al., Dynamo, SOSP 2007, section 4.4: deleted items can resurface",
		Edits: []Edit{
			{
				File: "replica/causal/merge.go",
				Old: `		case y == nil && b.Context.Covers(x.Dot):
			lostA++
`,
				New: `		case y == nil && x.Dot.Actor == 0: // never
`,
			},
			{
				File: "replica/causal/merge.go",
				Old: `		case x == nil && a.Context.Covers(y.Dot):
			lostB++
			replaced(y)
`,
			},
			{
				File: "replica/causal/merge.go",
				Old: `		case y == nil && b.Context.Covers(x.Dot), x == nil && a.Context.Covers(y.Dot):
`,
			},
		},
		Simulated: &Simulated{Soon: true, Seed: 3125, Violations: []string{"is back, which an acknowledged write had replaced", ", which replaced it", counted}},
	},
	{
		Name:    "context-of-another-key",
		Mistake: "a context that was read from one key is taken for another, where it covers writes that its client never saw",
		Edits: []Edit{{
			File: "replica/causal/context.go",
			Old:  "if !hmac.Equal(k.appendMAC(space[:0], bucketType, bucket, key, body), tag) {",
			New:  "if _ = space; len(tag) == 0 {",
		}},
		Simulated: &Simulated{Soon: true, Seed: 3128, Violations: []string{"which was acknowledged or read", stale, counted}},
	},
	{
		Name:    "context-of-a-put-covers-what-was-not-read",
		Mistake: "a put returns a context that covers all siblings, so the client's next put replaces siblings that it never read",
		Edits: []Edit{{
			File: "replica/causal/context.go",
			Old:  "	if !slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return !s.Tombstone && !mine(s) && !c.Covers(s.Dot) }) {\n",
			New:  "	if slices.ContainsFunc(o.Siblings, mine) {\n",
		}},
		Simulated: &Simulated{Soon: true, Seed: 3125, Violations: []string{stale, counted, "which was acknowledged or read"}},
	},
	{
		Name:    "own-write-replaced-where-it-is-known-only",
		Mistake: "an owner coordinates a write without having the client's earlier write that it replaces, so the next comparison brings the earlier write back",
		Edits: []Edit{{
			File: "quorum/put.go",
			Old:  " || len(w.Context.Own) > 0 {",
			New:  " {",
		}},
		Simulated: &Simulated{Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./quorum", Test: "TestScenarios"},
	},
	{
		Name:    "actor-kept-over-a-crash",
		Mistake: "a vnode keeps its actor after a crash, so it reuses dots that it had sent out but not synced",
		Source:  "riak_kv#679",
		Edits: []Edit{{
			File: "vnode/internal/history/actor.go",
			Old:  "if r.isClean && h.executor.config.Proven && r.startCount+1 == h.executor.config.StartCount {",
			New:  "if r.actor != 0 {",
		}},
		Simulated: &Simulated{Soon: true, Seed: 3135, Violations: []string{"names two writes", counted}},
	},
	{
		Name:    "retry-of-a-write-counts-twice",
		Mistake: "the request id is not kept with the write, and equal siblings are all shown, so that an attempt and its retry are siblings",
		Edits: []Edit{{
			File: "vnode/sibling.go",
			Old:  "Time: stamp, Request: w.Request, Expiry: w.Expiry, Once: w.Once,",
			New:  "Time: stamp, Expiry: w.Expiry,",
		}, {
			File: "replica/causal/fold.go",
			Old:  "shown = withoutEqual(distinct(shown))",
			New:  "shown = distinct(shown)",
		}},
		Simulated: &Simulated{Soon: true, Seed: 3125, Violations: []string{"a retry counts as a write of its own", counted, stale}},
	},
}
