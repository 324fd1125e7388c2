package plants

// missed matches the violation for a reader of a change feed that does not know a key's final state.
var missed = []string{"has missed a change"}

// asleep matches the violation for a reader that was not woken.
var asleep = []string{"sleeps through a change"}

// The plants in this file make the reader of a change feed miss changes, or get them out of order.
var feeds = []Plant{
	{
		Name:    "feed-forgets-deletions",
		Mistake: "tombstones of a type with a feed go as early as others, so a reader that scans an owner's objects misses deletions",
		Edits: []Edit{{
			File: "vnode/internal/view/retain.go",
			Old:  "return o.Forgettable(seen) && !v.IsRetained(k, o)",
			New:  "return o.Forgettable(seen)",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 6, Violations: missed},
	},
	{
		Name:    "feed-ignores-the-floor",
		Mistake: "an owner reads its change log for a reader that is behind the log's first entry, so the reader misses the dropped entries",
		Edits: []Edit{{
			File: "vnode/internal/changelog/page.go",
			Old:  "!c.hasPassed(c.log.floor)",
			New:  "len(at.Told) == 0",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 1, Violations: missed},
	},
	{
		Name:    "feed-read-leaves-out-the-source",
		Mistake: "a changed key is read from any majority, which may lack the change that the source has listed",
		Edits: []Edit{{
			File: "quorum/changes.go",
			Old:  "v.Source = source\n\tv.HedgeAfter = 0",
			New:  "v.HedgeAfter = 0",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 8, Violations: missed},
	},
	{
		Name:    "feed-scan-keeps-its-goal",
		Mistake: "a scan that goes on at another owner keeps the first owner's goal, so the reader passes writes that the second owner lacked",
		Edits: []Edit{{
			File: "vnode/internal/changelog/page.go",
			Old:  "at.Pass.Goal.Meet(seen)",
			New:  "at.Pass.Goal",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 15, Violations: missed},
	},
	{
		Name:    "feed-tells-what-one-owner-has",
		Mistake: "a reader is told the source's own state of a key, so the next owner that it follows can tell it an older one",
		Edits: []Edit{{
			File: "quorum/changes.go",
			Old:  "	c.page = Changes{",
			New: `	if !v.Quorums.Linearizable {
		v.Quorums.R, v.Quorums.RepairBlocking = 1, false
	}
	c.page = Changes{`,
		}},
		Simulated: &Simulated{Feeds: true, Seed: 2, Violations: []string{"is told an older state"}},
	},
	{
		Name:    "feed-sleeps-after-a-long-pass",
		Mistake: "a reader sleeps when a pass of several pages ends, although the source has changed since the pass began",
		Edits: []Edit{{
			File: "internal/feature/feed/wake/follower.go",
			Old:  "wasInPass := g.isInPass",
			New:  "wasInPass := false",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 2, Violations: asleep},
	},
	{
		Name:    "feed-wakes-only-for-later-changes",
		Mistake: "a source does not mark a subject that is new to it, so a change just before the request wakes nobody",
		Edits: []Edit{{
			File: "internal/feature/feed/wake/board.go",
			Old:  "b.mark(a, s, replica.AnyPartition)",
			New:  "",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 2, Violations: asleep},
	},
	{
		Name:    "feed-takes-any-digest",
		Mistake: "the source's object counts as confirmed by an owner that has another one",
		Edits: []Edit{{
			File: "quorum/changes_confirm.go",
			Old:  " || digests[j] != c.page.Changes[i].Object.Digest()",
			New:  " || j < 0",
		}},
		Simulated: &Simulated{Feeds: true, Seed: 3, Violations: []string{"is told an older state"}},
	},
}
