package plants

// The plants in this file break exactly-once delivery: a request takes effect once, however often it is tried, and
// its id is kept until no more attempts can arrive (replica/causal/DESIGN.md).
var once = []Plant{
	{
		Name:    "two-attempts-of-an-increment-add-up",
		Mistake: "an increment that two members carried out counts twice, because the siblings of its record are added up",
		Edits: []Edit{{
			File: "replica/crdt/records.go",
			Old: `	for _, s := range siblings {
		if !s.Tombstone {
			return DecodeDelta(s.Value)
		}
	}
	return 0, nil
`,
			New: `	var sum int64
	for _, s := range siblings {
		if !s.Tombstone {
			n, err := DecodeDelta(s.Value)
			if err != nil {
				return 0, err
			}
			sum += n
		}
	}
	return sum, nil
`,
		}},
		Simulated: &Simulated{Violations: []string{counted}},
		Tested:    &Tested{Package: "./replica/crdt", Test: "TestRecordsCountOnce"},
	},
	{
		Name:    "expired-requests-are-taken",
		Mistake: "an attempt is carried out after its request id was forgotten, so an increment is left out of the sum or counts twice",
		Edits: []Edit{{
			File: "vnode/once.go",
			Old:  "case requestTime.After(g.history.ClosedUpTo()):",
			New:  "case requestTime.After(g.history.ClosedUpTo()), !requestTime.After(now.Add(-window)):",
		}},
		Simulated: &Simulated{Seed: 19, Violations: []string{counted, "increments were acknowledged"}},
		Tested:    &Tested{Package: "./vnode", Test: "TestClosedTimesOutlastACrash"},
	},
	{
		Name:    "records-summed-up-by-the-clock",
		Mistake: "records are summed up once they are older than the window, whether other owners have more of them or not",
		Edits: []Edit{{
			File: "vnode/internal/history/closed.go",
			Old:  "if id != h.view.Self && h.peers[id].ClosedUpTo.Before(closed) {",
			New:  "if id != h.view.Self && h.peers[id].ClosedUpTo.After(closed) {",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestRecordsAreSummedUp"},
	},
	{
		Name:    "closed-times-forgotten-in-a-crash",
		Mistake: "an owner does not store which requests it has closed, so after a restart it accepts requests that others have summed up",
		Edits: []Edit{{
			File: "vnode/internal/history/closed.go",
			Old:  "		h.batch.Set(h.key(closedRecord), records.Seal(records.EncodeNumber(uint64(upTo.UnixMilli()))))\n",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestClosedTimesOutlastACrash"},
	},
	{
		Name:    "records-dropped-before-their-sum-is-known",
		Mistake: "an owner removes a record as soon as its own sum includes it, so an owner without that sum sees the record as deleted",
		Edits: []Edit{{
			File: "vnode/internal/counters/fold.go",
			Old:  "cs.history.HaveAllSeen(cs.view.Types[s.Key.Type].Class, s.Key, dots)",
			New:  "len(dots) > 0",
		}, {
			File: "vnode/fold.go",
			Old:  " || !f.history.HaveAllSeen(class, s.Key, o.Context):",
			New:  ":",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestRecordsAreSummedUp"},
	},
	{
		Name:    "spent-requests-are-not-remembered",
		Mistake: "a request id is forgotten when its value is replaced, so a late retry writes the value again",
		Edits: []Edit{{
			File: "replica/causal/object.go",
			Old:  "				out.Spent = spend(slices.Clone(out.Spent), old)\n			}\n			continue\n",
			New:  "				_ = old\n			}\n			continue\n",
		}},
		Tested: &Tested{Package: "./replica/causal", Test: "TestRequestsHaveTheirEffectOnce"},
	},
	{
		Name:    "forward-goes-to-a-second-owner",
		Mistake: "any forwarded write goes to the next owner if the first is slow, so a paused owner applies it after later writes",
		Edits: []Edit{{
			File: "quorum/forward.go",
			Old:  "if w.Once && !w.Resent {",
			New:  "if !v.Quorums.Linearizable {",
		}},
		Simulated: &Simulated{Soon: true, Violations: []string{stale, counted, "which replaced it"}},
	},
	{
		Name:    "first-attempt-outlives-a-resent-one",
		Mistake: "a spent request id voids only attempts that are marked as exactly-once, so the first attempt of a resent write comes back",
		Edits: []Edit{{
			File: "replica/causal/once.go",
			Old:  "return o.IsSpent(s.Request) }",
			New:  "return s.Once && o.IsSpent(s.Request) }",
		}},
		Simulated: &Simulated{Seed: 8, Violations: []string{stale, "lost its last write"}},
	},
	{
		Name:    "wire-leaves-out-exactly-once",
		Mistake: "a forwarded write loses its delivery between members, so its attempts each take effect",
		Edits: []Edit{{
			File: "internal/peer/wire/forward.go",
			Old:  "Once:          w.Once,",
			New:  "Once: false,",
		}},
		Simulated: &Simulated{Seed: 3, Violations: []string{stale, counted, "increments were acknowledged", "lost its last write"}},
	},
}
