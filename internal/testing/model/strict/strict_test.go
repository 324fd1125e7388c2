package strict_test

import (
	"flag"
	"maps"
	"runtime"
	"slices"
	"testing"
)

var exploreLarge = flag.Bool("model.large", false, "explore the large scenarios too, which takes minutes and gigabytes")

// TestSmall checks the small scenarios with all rules.
func TestSmall(t *testing.T) { checkAll(t, small) }

// TestLarge checks the large scenarios with all rules.
func TestLarge(t *testing.T) {
	if !*exploreLarge {
		t.Skip("needs -model.large")
	}
	checkAll(t, large)
}

func checkAll(t *testing.T, scenarios map[string]scenario) {
	for _, name := range slices.Sorted(maps.Keys(scenarios)) {
		t.Run(name, func(t *testing.T) {
			got := newRun(scenarios[name], allRules).explore()
			t.Logf("%d states, all that there are, in up to %d steps", got.States, got.Depth)
			if got.Violation != nil {
				t.Fatal(got.Violation)
			}
			runtime.GC()
		})
	}
}

// TestEveryRuleIsNeeded takes out one rule at a time: the scenario has to find a violation then.
func TestEveryRuleIsNeeded(t *testing.T) {
	for _, c := range []struct {
		rule     rule
		name, in string
	}{
		{promiseIsDurable, "a promise is durable before the answer", "crash of a voter"},
		{voteIsDurable, "a vote is durable before the answer", "crash of a voter"},
		{ownPromiseIsDurable, "the own promise is durable before the proposal", "crash of a candidate"},
		{ownVoteIsDurable, "the own vote counts once it is durable", "crash of the leader"},
		{readIsDurable, "a read reports only what is durable", "crash and read"},
		{leaderForOneIncarnation, "a vnode leads only in the incarnation in which it won", "crash of the leader"},
		{slotInTerm, "a term has the slot of its leader", "two candidates"},
		{readNeedsMajority, "a read needs a majority", "read"},
		{refusalNeedsMajority, "a failed condition needs a majority", "former leader"},
		{copyIsNoVote, "a copied state is no vote", "copied state"},
		{writesAreRemembered, "a state remembers the writes that led to it", "write taken over"},

		{oldEpochRefused, "owners refuse messages of older rings", "rebuild"},
		{fence, "a fenced owner gives no promise and no vote", "move of a voter"},
		{stateMoves, "the state moves after the fence", "move of the leader"},
		{promisesMove, "promises move with the slot", "move of a voter"},
		{closedTermsMove, "closed terms move with the slot", "two moves of a forgotten key"},
		{rebuiltOwnerWaits, "a rebuilt owner waits for its data", "rebuild"},
		{enoughSources, "a rebuild needs an owner of every majority", "rebuild"},
		{emptiedOwnerWaits, "an emptied owner waits for its data", "lost store"},
		{allVotersAreCompared, "an emptied owner is compared with all other owners", "five owners, lost store"},
		{votersOfNewRing, "these comparisons are repeated if the owners change", "five owners, lost store and rebuild"},
		{restoreEndsTerm, "the term ends before a corrupt record is restored", "corrupt record"},

		{closedTermRefused, "nothing is proposed or accepted in a closed term", "forgetting and a put"},
		{allOwnersClose, "a term is merged after all owners have closed it", "forgetting and a put"},
		{mergedTermsAreIgnored, "a vnode without a value ignores copies from merged terms", "forgetting and late values"},
		{promiseHasMergedTerms, "a campaign learns of merged terms", "forgetting and a retry"},
		{promiseKeepsRecord, "a record stays until the term of its promise is merged", "forgetting and promises"},
		{lateDeletionIsKept, "a deletion that arrives in a closed term waits for the next closing", "forgetting and a late deletion"},
		{forgottenWriteIsUnknown, "the outcome of a forgotten attempt is unknown", "forgetting and a retry"},

		{offerNeedsNoRecord, "an owner with a record refuses an offer", "offer for a key that the first owner has missed"},
		{offerHasItsOwnBallot, "a campaign leaves the ballot of the offer out", "offer and a second write"},
		{comparisonWithdrawsOffers, "a comparison withdraws open offers", "offer and a lost vote"},
		{sharedTermForOneIncarnation, "a shared term is used in one incarnation", "offer and a crash"},
		{majorityKnowsSharedTerm, "a majority closes the terms before a shared one", "offer and a lost store"},

		{fence, "the owner that fills a new slot is fenced", "1 to 3"},
		{addedOwnerCatchesUp, "a fourth owner catches up with the others", "3 to 5"},
		{offersEndWithFourOwners, "no offers are made among more than three owners", "3 to 5 and an offer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := newRun(small[c.in], c.rule).explore()
			if got.Violation == nil {
				t.Fatalf("nothing is found without it, in %d states", got.States)
			}
			t.Logf("found in %q after %d states: %v", c.in, got.States, got.Violation)
		})
	}
}

// TestWhatIsNotNeeded shows that the model finds no violation without either of two rules.
//
//   - A rebuilt owner gives no promise and no vote until the log has ended the rebuild. It would be enough that the owner
//     is complete.
//   - A record is removed only after all owners have merged its term. It would be enough that the own vnode has, because
//     its answers carry the merged terms.
func TestWhatIsNotNeeded(t *testing.T) {
	for rule, names := range map[rule][]string{
		rebuildEndsFirst: {"rebuild"},
		allOwnersMerge:   {"forgetting", "forgetting and a put", "forgetting and late values", "forgetting and a late deletion"},
	} {
		for _, name := range names {
			if got := newRun(small[name], rule).explore(); got.Violation != nil {
				t.Errorf("%s: rule %d is needed: %v", name, rule, got.Violation)
			}
		}
	}
}
