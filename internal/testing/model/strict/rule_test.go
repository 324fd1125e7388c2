package strict_test

// rule is a rule of the protocol that a run can take out. TestEveryRuleIsNeeded and TestWhatIsNotNeeded say what each means.
type rule uint8

const (
	allRules rule = iota // nothing is taken out

	promiseIsDurable
	voteIsDurable
	ownPromiseIsDurable
	ownVoteIsDurable
	readIsDurable
	leaderForOneIncarnation
	slotInTerm
	readNeedsMajority
	refusalNeedsMajority
	copyIsNoVote
	writesAreRemembered

	oldEpochRefused
	fence
	stateMoves
	promisesMove
	closedTermsMove
	rebuiltOwnerWaits
	rebuildEndsFirst
	enoughSources
	emptiedOwnerWaits
	allVotersAreCompared
	votersOfNewRing
	restoreEndsTerm

	closedTermRefused
	allOwnersClose
	allOwnersMerge
	mergedTermsAreIgnored
	promiseHasMergedTerms
	promiseKeepsRecord
	lateDeletionIsKept
	forgottenWriteIsUnknown

	offerNeedsNoRecord
	offerHasItsOwnBallot
	comparisonWithdrawsOffers
	sharedTermForOneIncarnation
	majorityKnowsSharedTerm

	addedOwnerCatchesUp
	offersEndWithFourOwners
)
