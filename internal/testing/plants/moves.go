package plants

// The plants in this file break the move of a slot to a new owner. The former owner does not forward writes during
// a move, so safety depends on the fence and the comparison after it (handoff/DESIGN.md).
var moves = []Plant{
	{
		Name:    "filled-objects-stay-unindexed",
		Mistake: "objects of a move that release 0.6 has stored without the rest of their batch get no index entries, so no comparison finds them",
		Edits: []Edit{{
			File: "vnode/load.go",
			Old:  " p.objects.indexFilled,",
			New:  "",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestObjectsOfAnInterruptedIngestionOfRelease06"},
	},
	{
		Name:    "fills-over-objects",
		Mistake: "the new owner takes a range for empty without looking, so an object of the move replaces one that a comparison has brought",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old:  "return !found, err",
			New:  "return found || err == nil, err",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestVnodeChangesDuringFilling"},
	},
	{
		Name:    "fills-without-large-values",
		Mistake: "the new owner stores the records of a move, but not the values that belong apart from them",
		Edits: []Edit{{
			File: "storage/fill.go",
			Old:  "			filled = append(filled, r.sets)\n",
			New:  "			if len(filled) == 0 {\n				filled = append(filled, r.sets)\n			}\n",
		}},
		Simulated: &Simulated{Seed: 2, Violations: []string{"is missing"}},
		Tested:    &Tested{Package: "./vnode", Test: "TestFillingStoresWhatMergingDoes"},
	},
	{
		Name:    "fence-not-persisted",
		Mistake: "the former owner of a slot does not store its fence, so after a restart it accepts writes that never reach the new owner",
		Edits: []Edit{{
			File: "vnode/move.go",
			Old:  "p.changeSlot(change)\n	p.answerAfterAll(replica.FenceAnswer{})",
			New:  "p.ownership.slot = change.Next\n	p.answerAfterAll(replica.FenceAnswer{})",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestFenceOutlastsACrash"},
	},
	{
		Name:    "fenced-owner-takes-replicated-writes",
		Mistake: "the fence does not stop writes from other coordinators, so the former owner acknowledges writes after the last comparison",
		Edits: []Edit{{
			File: "vnode/slot_admit.go",
			Old:  "if from != r.Self || !isRepairOrMove(m) {",
			New:  "if _, ok := m.(replica.Store); !ok && (from != r.Self || !isRepairOrMove(m)) {",
		}},
		Simulated: &Simulated{Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./vnode", Test: "TestFence"},
	},
	{
		Name:    "settled-before-the-last-comparison",
		Mistake: "the new owner settles as soon as the former one is fenced: what was written since the comparison before is missing",
		Edits: []Edit{{
			File: "handoff/move_stage.go",
			Old:  "MoveStage { return s + 1 }",
			New:  "MoveStage {\n	if s == MoveFencing {\n		return MoveCompleting\n	}\n	return s + 1\n}",
		}},
		Simulated: &Simulated{Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./handoff", Test: "TestMoveUnderWrites"},
	},
	{
		Name:    "moved-without-a-fence",
		Mistake: "a slot is handed over after a comparison, while its former owner goes on serving it",
		Edits: []Edit{{
			File: "vnode/slot_status.go",
			Old:  "return r.Gives && s.fence == r.Move.Number",
			New:  "return r.Move.Rebuild && s.fence == r.Move.Number",
		}},
		Simulated: &Simulated{Soon: true, Seed: 38, Violations: []string{"lost some of what clients were told", stale, counted}},
	},
	{
		Name:    "new-owner-serves-unsettled",
		Mistake: "a slot's owner by the ring answers whether it settled for that move or not",
		Edits: []Edit{{
			File: "vnode/slot_status.go",
			Old:  "return s.arrival == r.Arrival && s.hasArrived",
			New:  "return s.arrival <= r.Arrival",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestSlotArrives"},
	},
	{
		Name:    "former-owner-keeps-it-to-itself",
		Mistake: "a former owner drops its data while owners still lack some, which leaves acknowledged writes on a single disk",
		Edits: []Edit{{
			File: "handoff/session_objects.go",
			Old:  "toA = toA && !x.config.Former",
			New:  "toA, toB = toA && !x.config.Former, toB && !x.config.Former",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestFormerOwnerGivesWhatOneDiskHas"},
	},
	{
		Name:    "former-owner-begins-with-nothing",
		Mistake: "a member that gets a slot back first drops its old data of that slot, which may be the only copy",
		Edits: []Edit{{
			File: "vnode/slot_status.go",
			Old:  "keeps := s.mayHaveOwned()",
			New:  "keeps := false",
		}},
		Tested: &Tested{Package: "./handoff", Test: "TestFormerOwnerGetsASlotAgain"},
	},
}
