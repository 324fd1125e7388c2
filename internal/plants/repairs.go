package plants

// repairs: hints, read repair, anti-entropy, and forgetting what was deleted.
var repairs = []Plant{
	{
		Name:    "hints-dropped-when-refused",
		Mistake: "hints that their owner answered with an error are dropped like those that it took",
		Edits: []Edit{{
			File: "handoff/sender.go",
			Old: `				s.failed(wrong(m), fx)
				return
			}
			s.changed += a.Changed
`,
			New: `				s.failed(wrong(m), fx)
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
			{File: "vnode/delivery.go", Old: "for i, k := range m.Keys {", New: "for _, k := range m.Keys {"},
			{File: "vnode/delivery.go", Old: "if h.size == 0 || h.object.Digest() != m.Versions[i] {", New: "if h.size == 0 {"},
		},
		Tested: &Tested{Package: "./handoff", Test: "TestAcknowledgementDoesNotDeleteANewerHint"},
	},
	{
		Name:    "read-repair-writes-the-older",
		Mistake: "what arrives is stored as it came unless both sides have something of their own: an older object, of a read repair or a hint, replaces a newer",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old: `	if outcome == causal.Unchanged {
		return false, nil
	}
	if outcome != causal.Replaced {
		encoded = nil // it is not the encoding of after
`,
			New: `	if outcome == causal.Merged {
		encoded = nil // it is not the encoding of after
`,
		}},
		Simulated: &Simulated{Soon: true, Violations: []string{"which was acknowledged or read", "the hash tree of partition", stale, counted}},
	},
	{
		Name:    "anti-entropy-one-way",
		Mistake: "a comparison gives the other owner what it lacks, and not the one that runs it; both are told that they have everything",
		Edits: []Edit{{
			File: "handoff/exchange_objects.go",
			Old: `		if toA {
			c.toSend[0].add(k, vouched(sides[0], sides[1]))
		}
`,
		}},
		Simulated: &Simulated{Soon: true, Violations: []string{"which was acknowledged or read", stale, counted}},
	},
	{
		Name:    "deletion-forgotten-unseen",
		Mistake: "what is left of a deletion leaves the tree, and the disk, though neither the vnode nor the other owners have seen all that it deleted",
		// The second edit takes out what makes up for the first: what all others are known
		// to have seen, the vnode was told in the same comparisons.
		Edits: []Edit{
			{
				File: "causal/receive.go",
				Old:  "return !o.Live() && seen.Dominates(o.Context)",
				New:  "return !o.Live()",
			},
			{
				File: "vnode/reap.go",
				Old:  " || !p.haveAllSeen(class, s.object.Context)",
			},
		},
		Simulated: &Simulated{Soon: true, Violations: []string{"lost some of what clients were told", "is back", stale, counted}},
	},
	{
		Name:    "tombstone-reaped-by-age",
		Mistake: "what is left of a deletion is removed when it is a second old, whoever has seen it: an owner that was away brings the value back",
		Source:  "Cassandra's gc_grace_seconds, and the zombies that its documentation warns of",
		Edits: []Edit{
			{
				File: "vnode/reap.go",
				Old: `import (
`,
				New: `import (
	"time"

`,
			},
			{
				File: "vnode/reap.go",
				Old: `	seen := p.asOwner.merged()
	if !s.object.Forgettable(seen) {
`,
				New: `	seen := p.asOwner.merged()
	if len(s.object.Siblings) > 0 && p.x.now.Sub(s.object.Siblings[0].Time.Time()) < time.Second {
`,
			},
			{
				File: "vnode/reap.go",
				Old:  " || !p.haveAllSeen(class, s.object.Context)",
			},
		},
		Simulated: &Simulated{Violations: []string{"lost some of what clients were told", "is back", counted}},
	},
}
