package plants

// The plants in this file break the code that connects the step machines with clients, disks and the cluster state,
// or the state that is kept between steps.
var callers = []Plant{
	{
		Name:    "actor-survives-unclean-start",
		Mistake: "the record of a clean stop is believed by any later start, not only by the very next one",
		Edits: []Edit{{
			File: "vnode/internal/history/actor.go",
			Old:  "\tif r.isClean && h.executor.config.Proven && r.startCount+1 == h.executor.config.StartCount {",
			New:  "\tif r.isClean && h.executor.config.Proven && r.startCount < h.executor.config.StartCount {",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestActorContinuity"},
	},
	{
		Name:    "batch-repeats-at-most-once",
		Mistake: "puts with at-most-once delivery are sent again one by one after the call of their batch broke, although the member may have taken them",
		Edits: []Edit{{
			File: "client/batch.go",
			Old:  "mustNotRetry := h.atMostOnce && t.maybeApplied",
			New:  "mustNotRetry := false",
		}},
		Tested: &Tested{Package: "./client", Test: "TestBatchIsNotRepeatedAtMostOnce"},
	},
	{
		Name:    "cache-keeps-older-generation",
		Mistake: "the cache keeps the older version of a record whose newer version is too large for it",
		Edits: []Edit{{
			File: "vnode/cache/table.go",
			Old:  "\tt.remove(hash)\n\tif size > min(entryBytesMax, t.chunkBytes/2) {\n\t\treturn\n\t}\n",
			New:  "\tif size > min(entryBytesMax, t.chunkBytes/2) {\n\t\treturn\n\t}\n\tt.remove(hash)\n",
		}},
		Tested: &Tested{Package: "./vnode/cache", Test: "TestCacheReadsAsTheEngine"},
	},
	{
		Name:    "commit-follows-newer-revision",
		Mistake: "if a commit is refused because something has changed, it is tried again with the newest revision instead of the one that the person saw",
		Edits: []Edit{{
			File: "cluster/change.go",
			Old: `		if refreshErr := n.Refresh(ctx); refreshErr != nil || ctx.Err() != nil {
			return false, err
		}`,
			New: `		if refreshErr := n.Refresh(ctx); refreshErr != nil || ctx.Err() != nil {
			return false, err
		}
		revision = n.State().Revision // a move that has finished may have raised it`,
		}},
		Tested: &Tested{Package: "./cluster", Test: "TestCommitOfWhatNobodySaw"},
	},
	{
		Name:    "delivery-claims-later-hints",
		Mistake: "what the owner is told to have merged is taken from the last page of hints instead of the first, so it covers writes whose hints were stored behind the cursor during the delivery",
		Edits: []Edit{{
			File: "handoff/delivery.go",
			Old: `		if !d.started {
			d.own = a.Own
		}`,
			New: "\t\td.own = a.Own",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestWriteAtAFallbackDuringItsDeliveryIsNotTakenForSeen"},
	},
	{
		Name:    "done-write-reported-as-refused",
		Mistake: "if too many answers wait for a slow client, the answer to a write that was carried out is replaced by a refusal as well",
		Edits: []Edit{{
			File: "internal/front/grpc/pipelined_request.go",
			Old:  "o.IsRead && waiting > waitingBytesMax",
			New:  "waiting > waitingBytesMax",
		}},
		Tested: &Tested{Package: "./internal/front/grpc", Test: "TestDoneWritesAreNotRefused"},
	},
	{
		Name:    "entries-page-skips-rest-of-leaf",
		Mistake: "after a full page of tree entries, the comparison goes on with the next leaf and skips what is left of the leaf in which the page ended",
		Edits: []Edit{{
			File: "handoff/session_tree.go",
			Old: `			rest := ask.Leaves[slices.Index(ask.Leaves, last.Leaf):]
			x.askEntriesOf(i, replica.Entries{Class: ask.Class, Leaves: rest, Started: true, After: last.Key}, fx)`,
			New: `			rest := ask.Leaves[slices.Index(ask.Leaves, last.Leaf)+1:]
			x.askEntriesOf(i, replica.Entries{Class: ask.Class, Leaves: rest}, fx)`,
		}},
		Simulated: &Simulated{Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./handoff", Test: "TestSessionWithTinyPages"},
	},
	{
		Name:    "former-owner-trusts-earlier-life",
		Mistake: "an owner that was once given the data of a former slot counts as having it for good, even if it has lost its data since",
		Edits: []Edit{{
			File: "handoff/upkeep/give_back.go",
			Old:  "\t\t\tif r.incarnations[owner] == a.Incarnation {",
			New:  "\t\t\tif _, given := r.incarnations[owner]; given {",
		}},
		Tested: &Tested{Package: "./handoff/upkeep", Test: "TestOwnerThatLostWhatItWasGiven"},
	},
	{
		Name:    "give-back-leaves-out-unknown-types",
		Mistake: "giving data back to the owners counts as done although objects of a bucket type that the cluster state lacks were left out",
		Edits: []Edit{{
			File: "internal/member/maintenance/give_back.go",
			Old:  "errors.Join(sendErr, selection.Err, ",
			New:  "errors.Join(sendErr, ",
		}},
		Tested: &Tested{Package: "./tests/integration/lifecycle", Test: "TestLostSlotsAreGivenBack"},
	},
	{
		Name:    "hint-limit-for-each-executor",
		Mistake: "every executor gets the whole hint_bytes_max of the member",
		Edits: []Edit{{
			File: "vnode/executor/pool.go",
			Old:  "return p.otherHintBytes(i)",
			New:  "return 0",
		}},
		Tested: &Tested{Package: "./vnode/executor", Test: "TestHintsOfAllExecutorsAreBounded"},
	},
	{
		Name:    "large-read-above-all-room",
		Mistake: "a read of a key above 32 MiB waits for more room than there ever is",
		Edits: []Edit{{
			File: "internal/member/coordinator/large_reads.go",
			Old:  "\tweight := int64(min(bytes, largeReadsBytesMax))",
			New:  "\tweight := int64(bytes)",
		}},
		Tested: &Tested{Package: "./internal/member/coordinator", Test: "TestLargeReadsAreBounded"},
	},
	{
		Name:    "stale-fetch-is-used",
		Mistake: "a write goes on from a record that a reader fetched before a transfer changed it, and drops the transferred value",
		Edits: []Edit{{
			File: "vnode/executor.go",
			Old:  "\t\tx.waiters.apply(fx.Batch)\n",
			New:  "",
		}},
		Tested: &Tested{Package: "./vnode/executor", Test: "TestStaleFetchIsNotUsed"},
	},
	{
		Name:    "lone-clock-expires-values",
		Mistake: "the number of compared clocks is taken to leave out the member's own, so a member that knows no other clock trusts its own",
		Edits: []Edit{{
			File: "internal/base/clock/span.go",
			Old:  "return len(times) > 1 && ",
			New:  "return len(times) > 0 && ",
		}},
		Tested: &Tested{Package: "./internal/base/clock", Test: "TestEstimate"},
	},
	{
		Name:    "look-before-write-asks-r-owners",
		Mistake: "the read before a conditional write or a delete without context asks as many owners as the bucket type's r says, instead of a majority",
		Edits: []Edit{{
			File: "quorum/put.go",
			Old: `		lv.Quorums.R = max(lv.Quorums.R, len(v.Owners)/2+1)
		lv.Quorums.RepairBlocking`,
			New: "\t\tlv.Quorums.RepairBlocking",
		}},
		Tested: &Tested{Package: "./quorum", Test: "TestConditionsAskAMajority"},
	},
	{
		Name:    "one-majority-for-all-types",
		Mistake: "a majority of a partition's owners is enough to drop a former owner's data, although bucket types with a smaller n live only on the first of these owners",
		Edits: []Edit{{
			File: "cluster/state/rebuild.go",
			Old: `func (s *State) HaveMajorities(slots []bool) bool {
	for _, n := range s.classes() {
		n = min(n, len(slots))
		if count(slots[:n]) <= n/2 {
			return false
		}
	}
	return true
}`,
			New: "func (s *State) HaveMajorities(slots []bool) bool { return count(slots) > len(slots)/2 }",
		}},
		Tested: &Tested{Package: "./cluster/state", Test: "TestHaveMajorities"},
	},
	{
		Name:    "own-write-covers-earlier-ones",
		Mistake: "a client's own write in a context also covers all earlier writes of the same coordinator, which the client may not have seen",
		Edits: []Edit{{
			File: "replica/causal/own.go",
			Old:  "{ return c.Own.Get(d.Actor) == d.Counter }",
			New:  "{ return c.Own.Covers(d) }",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestOwnWriteThatIsElsewhereIsReplaced"},
	},
	{
		Name:    "reaping-stops-after-refusal",
		Mistake: "if a vnode refuses or does not answer a search for old deletions, the search is still taken for running, and no other one ever begins",
		Edits: []Edit{{
			File: "handoff/upkeep/reap.go",
			Old: `		if !ok {
			delete(m.reaping.running, p)
			return
		}`,
			New: `		if !ok {
			return // the partition is searched again in the next round
		}`,
		}},
		Tested: &Tested{Package: "./handoff/upkeep", Test: "TestSearchesGoOnAfterARefusal"},
	},
	{
		Name:    "refused-request-keeps-its-bytes",
		Mistake: "the bytes of a write that is refused by admission are never released",
		Edits: []Edit{{
			File: "internal/request/call.go",
			Old:  "\tif c.reserved > 0 {",
			New:  "\tif c.reserved > 0 && c.hasPermit {",
		}},
		Tested: &Tested{Package: "./internal/front/grpc", Test: "TestEveryRequestIsAdmitted"},
	},
	{
		Name:    "start-after-recovery-refused",
		Mistake: "a member that knows of more starts than the cluster state is refused even after a recovery, which may have lost some starts",
		Edits: []Edit{{
			File: "cluster/state/member.go",
			Old: `	case m.Starts == c.Before,
		m.Starts < c.Before && s.Recovery != nil:`,
			New: "\tcase m.Starts == c.Before:",
		}},
		Tested: &Tested{Package: "./cluster/state", Test: "TestRecoveredState"},
	},
	{
		Name:    "sync-releases-later-writes",
		Mistake: "when a batch is durable, its keys count as synced even if a later batch, which is not durable yet, changed them again",
		Edits: []Edit{{
			File: "vnode/batch/answers.go",
			Old: `			if b.unsynced[key] == b.pending[n].id {
				delete(b.unsynced, key)
			}`,
			New: "\t\t\tdelete(b.unsynced, key)",
		}},
		Tested: &Tested{Package: "./vnode/batch", Test: "TestKeyChangedInTwoBatches"},
	},
	{
		Name:    "vote-for-member-that-does-not-answer",
		Mistake: "a member that gossip still shows gets a vote although it does not answer",
		Edits: []Edit{{
			File: "cluster/voters.go",
			Old: `	a, err := cs.ask(cs.ctx, addr, callState, callRequest{Known: new(state.IDOf(cs.State()))})
	if err != nil {
		return false
	}`,
			New: `	a, err := cs.ask(cs.ctx, addr, callState, callRequest{Known: new(state.IDOf(cs.State()))})
	if err != nil {
		return true // gossip sees it, so it is only slow to answer
	}`,
		}},
		Tested: &Tested{Package: "./cluster", Test: "TestRecoverBesideTheOldMajority"},
	},
}
