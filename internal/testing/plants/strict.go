package plants

// unordered matches the violations of a strict key that has two truths.
var unordered = []string{"not linearizable", "names two states", "has two versions"}

// The plants in this file break the agreement on strict keys (package register). Only the first three are tried in the
// simulation by every test run.
var strict = []Plant{
	{
		Name:    "promise-not-synced",
		Mistake: "an owner answers with its promise before that is durable: after a crash it accepts a lower ballot, and two leaders succeed",
		Edits: []Edit{{
			File: "vnode/strict.go",
			Old:  "p.answerAfter(s.DiskKey, replica.Promise{",
			New:  "p.answerNow(replica.Promise{",
		}},
		Simulated: &Simulated{Soon: true, Strict: true, Seed: 140, Violations: unordered},
	},
	{
		Name:    "vote-for-an-older-ring",
		Mistake: "an owner promises and votes for a leader with an older ring, so a removed member and its successor both find a majority",
		Edits: []Edit{{
			File: "vnode/serve.go",
			Old:  "	case RefusedStaleRing:\n",
			New: `	case RefusedStaleRing:
		_, isPrepare := x.current.Envelope.Message.(replica.Prepare)
		if _, isAccept := x.current.Envelope.Message.(replica.Accept); isPrepare || isAccept {
			break
		}
`,
		}},
		Simulated: &Simulated{Soon: true, Strict: true, Seed: 193, Violations: unordered},
	},
	{
		Name:    "rebuilt-owner-votes-too-early",
		Mistake: "an owner promises and votes before it has the lost registers of its slot back, so a majority can miss a chosen state",
		Edits: []Edit{
			{
				File: "vnode/slot_admit.go",
				Old:  "case isVote && r.Rebuilds():",
				New:  "case isVote && r.Rebuilds() && isWrite:",
			},
			{
				File: "vnode/ownership.go",
				Old:  "	return o.checkComplete(env.Message)",
				New: `	switch env.Message.(type) {
	case replica.Propose, replica.Prepare, replica.Accept:
		if role.Move.Rebuild {
			return nil
		}
	}
	return o.checkComplete(env.Message)`,
			},
		},
		Simulated: &Simulated{Soon: true, Strict: true, Seed: 157, Violations: unordered},
	},
	{
		Name:    "read-without-a-majority",
		Mistake: "a read of a strict key answers with a state that a single owner voted for, which may be outdated or never be chosen",
		Edits: []Edit{{
			File: "quorum/strict_read.go",
			Old:  "register.Chosen(r.reports, majority)",
			New:  "register.Chosen(r.reports, 1)",
		}},
		Simulated: &Simulated{Strict: true, Seed: 7, Violations: unordered},
	},
	{
		Name:    "ballot-used-twice",
		Mistake: "a leader goes on with its term after a crash, and uses a ballot again that it had sent and not yet synced",
		Edits: []Edit{{
			File: "replica/register/leader.go",
			Old:  "o.Object.State().State.Leader == incarnation &&",
			New:  "int(ballot>>sequenceBits)%(1<<slotBits) == slot &&",
		}, {
			File: "replica/register/leader.go",
			Old:  "leads(incarnation uint64, ",
			New:  "leads(slot int, ",
		}, {
			File: "replica/register/leader.go",
			Old:  "o.leads(p.Incarnation, ",
			New:  "o.leads(p.Slot, ",
		}, {
			File: "replica/register/joint.go",
			Old:  "o.leads(p.Incarnation, ",
			New:  "o.leads(p.Slot, ",
		}},
		Simulated: &Simulated{Strict: true, Seed: 10, Violations: unordered},
	},
	{
		Name:    "register-lost-in-a-move",
		Mistake: "the new owner of a slot drops the registers that the move brings, so it and an owner that lags are a majority without the chosen state",
		Edits: []Edit{{
			File: "vnode/store.go",
			Old: `		s := records.StoredObject{Key: item.Key, DiskKey: records.DataKey(p.id, item.Key)}
`,
			New: `		if incoming.IsRegister() && p.ownership.role().Gets {
			continue
		}
		s := records.StoredObject{Key: item.Key, DiskKey: records.DataKey(p.id, item.Key)}
`,
		}},
		Simulated: &Simulated{Strict: true, Seed: 8, Violations: unordered},
	},
	{
		Name:    "offer-replaces-a-state",
		Mistake: "an owner accepts an offer although it has a state of the key, so a first owner that missed the key creates it a second time",
		Edits: []Edit{{
			File: "replica/register/offer.go",
			Old:  "if o.Object.IsRegister() {",
			New:  "if false {",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestOtherOwnerTakesOffersOnlyForNewKeys"},
	},
	{
		Name:    "offer-shares-its-ballot",
		Mistake: "the winner of a campaign in a shared term uses the ballot of the offer, which another owner may have accepted for another state",
		Edits: []Edit{{
			File: "replica/register/ballot.go",
			Old:  "return campaign + 2",
			New:  "return campaign + 1",
		}},
		Simulated: &Simulated{Strict: true, Seed: 7, Violations: unordered},
		Tested:    &Tested{Package: "./vnode", Test: "TestCampaignLeavesOutTheBallotOfTheOffer"},
	},
	{
		Name:    "shared-term-outlasts-a-life",
		Mistake: "a vnode goes on with its shared term after it lost a record, and offers a second state with the same ballot",
		Edits: []Edit{{
			File: "replica/register/offer.go",
			Old:  "shared.Campaign.Incarnation != p.Incarnation || ",
			New:  "",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestSharedTermEndsWithTheIncarnation"},
	},
	{
		Name:    "shared-term-known-to-one",
		Mistake: "a shared term counts as won although no other owner has closed the terms before it, so an emptied owner uses it again",
		Edits: []Edit{{
			File: "quorum/strict_write.go",
			Old:  "1+w.closedBy >= majority",
			New:  "true",
		}},
		Tested: &Tested{Package: "./quorum", Test: "TestSharedTermNeedsAnOwnerThatHasClosed"},
	},
	{
		Name:    "offer-outlasts-a-comparison",
		Mistake: "a write counts the vote for its offer although that owner was emptied and compared since, so only one owner has the write",
		Edits: []Edit{{
			File: "vnode/anti_entropy.go",
			Old:  "\tp.strict.withdrawOffers()\n",
			New:  "",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestComparisonWithdrawsOffers"},
	},
	{
		Name:    "offer-to-all-owners",
		Mistake: "an offer goes to both other owners, so a read can find a majority for a state that no comparison with the first owner brings back",
		Edits: []Edit{{
			File: "quorum/strict_write.go",
			Old:  "w.send(w.offeredTo, replica.Accept{",
			New:  "w.sendOthers(replica.Accept{",
		}},
		Tested: &Tested{Package: "./quorum", Test: "TestFirstWriteTakesOneRoundTrip"},
	},
	{
		Name:    "vote-for-an-offer-counts-for-more",
		Mistake: "the vote for an offer is counted for a later state, which only the first owner has",
		Edits: []Edit{{
			File: "quorum/strict_write.go",
			Old:  "m.Ballot == w.offer.Ballot",
			New:  "w.offer.Ballot != 0",
		}},
		Tested: &Tested{Package: "./quorum", Test: "TestVoteForAnOfferCountsForNoOtherState"},
	},
}
