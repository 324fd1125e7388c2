package plants

// The plants in this file break hints, read repair, anti-entropy and the reaping of tombstones.
var repairs = []Plant{
	{
		Name:    "hints-dropped-when-refused",
		Mistake: "hints that their owner answered with an error are dropped like those that it took",
		Edits: []Edit{{
			File: "handoff/sender.go",
			Old: `				s.failed(answerError(m), fx)
					return
				}
				s.changed += a.Changed
`,
			New: `				s.failed(answerError(m), fx)
			}
			s.changed += a.Changed
`,
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestDeliveryThatBreaksOffIsResumed"},
	},
	{
		Name:    "hint-dropped-with-what-was-merged-into-it",
		Mistake: "a hint is dropped once it was delivered, though a newer write was merged into it meanwhile",
		Edits: []Edit{
			{File: "vnode/internal/hints/delivery.go", Old: "for i, k := range m.Keys {", New: "for _, k := range m.Keys {"},
			{File: "vnode/internal/hints/delivery.go", Old: "if h.size == 0 || h.Object.Digest() != m.Versions[i] {", New: "if h.size == 0 {"},
		},
		Tested: &Tested{Package: "./handoff", Test: "TestAcknowledgementDoesNotDeleteANewerHint"},
	},
	{
		Name:    "read-repair-writes-the-older",
		Mistake: "an incoming object is merged only if it is concurrent with the stored one, so an older object from a read repair or a hint replaces a newer one",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old: `	if outcome == causal.Unchanged {
		return false, nil
	}
	if outcome != causal.Replaced {
		encoded = nil // the merged object differs from incoming, so save has to encode it
`,
			New: `	if outcome == causal.Merged {
		encoded = nil // the merged object differs from incoming, so save has to encode it
`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 3125, Violations: []string{"which was acknowledged or read", wrongTree, "Merkle tree of partition", stale, counted}},
	},
	{
		Name:    "anti-entropy-one-way",
		Mistake: "a comparison repairs only the remote owner, but tells both owners that they have everything",
		Edits: []Edit{{
			File: "handoff/session_objects.go",
			Old: `		if toA {
			c.toSend[0].add(k, vouched(sides[0], sides[1]))
		}
`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 3125, Violations: []string{
			"which was acknowledged or read", stale, counted, "increments were acknowledged", "differs after repair",
		}},
	},
	{
		Name:    "deletion-forgotten-unseen",
		Mistake: "a tombstone is removed from the tree and the disk before the owners have seen all writes that it deleted",
		// The second edit takes out what makes up for the first: what all others are known
		// to have seen, the vnode was told in the same comparisons.
		Edits: []Edit{
			{
				File: "replica/causal/receive.go",
				Old:  "return !o.MustBeKept() && seen.Dominates(o.ToForget())",
				New:  "return !o.Live()",
			},
			{
				File: "vnode/reap.go",
				Old: ` ||
			!gc.history.HaveAllSeen(t.Class, k, s.Object.ToForget())`,
			},
		},
		Simulated: &Simulated{Soon: true, Seed: 10065, Violations: []string{"lost some of what clients were told", "is back", "brought back", stale, counted}},
	},
	{
		Name:    "tombstone-reaped-by-age",
		Mistake: "a tombstone is removed after one second even if some owners have not seen it, so an owner that was away brings the value back",
		Source:  "Cassandra's gc_grace_seconds, and the zombies that its documentation warns of",
		Edits: []Edit{
			{
				File: "vnode/reap.go",
				Old: `	seen := gc.history.Known(k)
	if !gc.view.IsForgettable(k, s.Object, seen) {
`,
				New: `	seen := gc.history.Known(k)
	if len(s.Object.Siblings) > 0 && gc.view.Now.Sub(s.Object.Siblings[0].Time.Time()) < time.Second {
`,
			},
			{
				File: "vnode/reap.go",
				Old: ` ||
			!gc.history.HaveAllSeen(t.Class, k, s.Object.ToForget())`,
			},
		},
		Simulated: &Simulated{Violations: []string{"lost some of what clients were told", "is back", counted}},
		Tested:    &Tested{Package: "./vnode", Test: "TestPagesOfIndexes"},
	},
	{
		Name:    "orphans-given-up-despite-hints",
		Mistake: "the first owner gives an orphan up while a member has hints, so the actor's earlier writes in these hints count as deleted",
		Edits: []Edit{{
			File: "vnode/reap_orphans.go",
			Old:  "hasHints := slices.Max(totals.Count) > 0",
			New:  "hasHints := slices.Max(totals.Count) < 0",
		}},
		Simulated: &Simulated{Soon: true, Seed: 2, Violations: []string{"which was acknowledged or read"}},
		Tested:    &Tested{Package: "./vnode", Test: "TestStraysAreFound"},
	},
	{
		Name:    "damaged-hint-totals-are-believed",
		Mistake: "a fallback believes a damaged count of its hints, so it never delivers them or never leaves",
		Edits: []Edit{{
			File: "vnode/internal/hints/totals.go",
			Old:  "!bytes.Equal(checksum, encodeChecksum(encoded))",
			New:  "bytes.Equal(checksum, nil)",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestDamagedHintTotalsAreCountedAnew"},
	},
}
