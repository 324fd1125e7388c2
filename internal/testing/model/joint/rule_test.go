package joint_test

import "github.com/ringd/ringd/internal/testing/model/explore"

// rule is a rule of the protocol that a run can take out. The tables below say what each means.
type rule uint8

const (
	allRules rule = iota // nothing is taken out

	readsWait
	scansWait
	proposalsWait
	preparesWait
	acceptsWait
	coordinatorsWait
	offersWait
	sessionsWait
	fencesWait

	beginsWithThreeOwners
	offerKeepsItsRing
	intentsAreNotJoined
	conditionsAreOffered
	marksAreInherited
	slotsHaveOwnMarks
	retryFindsAttempt
	replayIsConfirmed
	pendingRecordIsDurable
	successNeedsTwoRecords
	onlyLastOfferCounts
	abortNeedsTwoRefusals
	refusalsEndOnlyFirstOffer
	abortPromises

	acceptorHolds
	promiseIsChecked
	baseIsChecked
	valueRefutesMergedBase
	allOrNone
	markedKeyIsSilent
	errorsAreSilence
	refusalIsStable
	decidedRecordIsDurable
	outbidStateIsStored

	revokePromises
	revokeWaitsForCheck
	revokeWaitsForStore
	revokePassesPending
	ownMarksCount
	onlyLastMarkDecides
	eachSideAnswers
	decisionPromisesFence
	oneOwnerSuffices
	offerNeedsThreeOwners
	ownVnodesAreComplete
	recoveryTakesOwnState
	recoveryTakesAnswer
	recoveryTakesMarkedOffer

	incompleteOwnerIsLost
	lostOwnerPromises
	lostOwnerShowsMarks
	silenceIsNoLoss
	lossPrecedesAnswers
	fenceMustWin
	pendingAnswerIsNoPromise
	lostOfferIsOverwritten
	lossesEndRecovery

	sessionEndsEarlierOffers
	oldRingIsRefused
	corruptRecordIsALoss

	pollsWait
	storesAreReported
	copiedMarksAreReported
	loneOfferIsReadAgain

	voteKeepsPromise
	replayCastsNoVote
	recoveryCastsNoVote
	eachKeyIsAnswered

	ruleCount
)

// needed has the rules without which a scenario finds a violation.
var needed = []struct {
	rule           rule
	name, scenario string
	violation      error
}{
	// While a key is held.
	{readsWait, "reads wait for a hold", "a put at the other side", errStaleRead},
	{scansWait, "scans wait for a hold", "a put at the other side", errStaleScan},
	{proposalsWait, "a Propose waits for a hold", "a put at the leader", errTwoStates},
	{preparesWait, "a Prepare waits for a hold", "a put at the other side", errHalf},
	{acceptsWait, "an Accept waits for a hold", "a put at the other side", errLost},
	{coordinatorsWait, "the next joint write waits for a hold", "retry", errTwoStates},
	{offersWait, "an offer waits for a hold", "two coordinators", errLost},
	{sessionsWait, "the start of a session waits for a hold", "joint deletion", errHalf},
	{fencesWait, "the fence of a move waits for a hold", "move", errLost},

	// The coordinator.
	{beginsWithThreeOwners, "a joint write begins only with three owners", "fourth slot and a rebuild", errLost},
	{offerKeepsItsRing, "an offer has the epoch of the ring in which the write began", "fourth slot between two holds", errLost},
	{intentsAreNotJoined, "a key with an intent is not joined", "lock", errLockedBase},
	{conditionsAreOffered, "a key that is only a condition gets a new state too", "condition", errLost},
	{marksAreInherited, "later states inherit the marks", "a put at the other side", errHalf},
	{slotsHaveOwnMarks, "each slot has its own mark", "two coordinators", errLost},
	{retryFindsAttempt, "a retry looks for its first attempt in the held state", "retry", errTwice},
	{replayIsConfirmed, "a retry that has found its first attempt answers only after a joint write", "retry at another owner", errLost},
	{pendingRecordIsDurable, "the pending record is durable before the offer", "crash of the coordinator", errHalf},
	{successNeedsTwoRecords, "a success needs two decided records", "stale acceptor", errLost},
	{onlyLastOfferCounts, "only an acceptance of the last offer decides", "stale acceptor", errLost},
	{abortNeedsTwoRefusals, "an abort needs two refusals", "stale acceptor", errHalf},
	{refusalsEndOnlyFirstOffer, "refusals count only until the second offer", "third offer", errHalf},
	{abortPromises, "after two refusals, the coordinator promises above the offer", "two new disks in turn", errAborted},

	// The acceptor.
	{acceptorHolds, "an acceptor holds the keys that it has checked", "executors", errAborted},
	{promiseIsChecked, "a higher promise refuses an offer", "stale acceptor", errHalf},
	{baseIsChecked, "a state later than the base refuses an offer", "stale coordinator", errLost},
	{valueRefutesMergedBase, "a value refuses an offer whose base is only a merged ballot", "vanished key", errLost},
	{allOrNone, "an acceptor stores all keys or none", "two writes", errHalf},
	{markedKeyIsSilent, "a key with the offer's mark does not refuse it", "stale acceptor", errHalf},
	{errorsAreSilence, "an error is no refusal", "fourth slot", errHalf},
	{refusalIsStable, "a refusal raises the promise above the offer", "forgotten key and a put", errAborted},
	{decidedRecordIsDurable, "a decided record outlasts a crash", "crash of an acceptor", errLost},
	{outbidStateIsStored, "a decided state is stored below a promise too", "stale acceptor", errLost},

	// Recovery.
	{revokePromises, "a Revoke raises the promise", "stale acceptor", errHalf},
	{revokeWaitsForCheck, "a Revoke waits for an acceptor's hold", "executors", errAborted},
	{revokeWaitsForStore, "a Revoke waits for a decided record", "executors", errAborted},
	{revokePassesPending, "a Revoke does not wait for a pending record", "two coordinators of one key", explore.ErrStuck},
	{ownMarksCount, "the marks in the coordinator's own records count", "third offer and a copy", errHalf},
	{onlyLastMarkDecides, "R0 needs the mark of the last offer", "stale acceptor", errLost},
	{eachSideAnswers, "R1 needs an answer from each side", "stale acceptor", errHalf},
	{decisionPromisesFence, "the coordinator promises the fence too", "two new disks in turn", errAborted},
	{oneOwnerSuffices, "R2 goes on with one other owner", "one owner down", explore.ErrStuck},
	{offerNeedsThreeOwners, "R2 needs keys with three owners", "fourth slot and a rebuild", errAborted},
	{ownVnodesAreComplete, "R2 and R3 need complete vnodes at the coordinator", "corrupt key and a second offer", errLost},
	{recoveryTakesOwnState, "R2 and R3 continue from the coordinator's state", "stale acceptor", errLost},
	{recoveryTakesAnswer, "R2 and R3 continue from the other owner's state", "one owner down and a put", explore.ErrStuck},
	{recoveryTakesMarkedOffer, "R2 and R3 continue from the marked offer", "third offer and a copy", errHalf},

	// Recovery beside an owner that has lost data.
	{incompleteOwnerIsLost, "an incomplete vnode answers a Revoke as lost", "two new disks in turn", errAborted},
	{lostOwnerPromises, "a lost vnode promises the fence too", "new disk and two writes", errAborted},
	{lostOwnerShowsMarks, "a lost vnode shows the marks that it still has", "corrupt joint record and two coordinators", errAborted},
	{silenceIsNoLoss, "R3 and R4 wait for all silent owners", "stale acceptor", errLost},
	{lossPrecedesAnswers, "R3 and R4 need the same losses in the round before", "new disk and a put", errAborted},
	{fenceMustWin, "R3 and R4 need answers without a promise above the fence", "new disk and a put", errAborted},
	{pendingAnswerIsNoPromise, "R3 needs answers from keys without a pending record", "new disk and two coordinators", errLost},
	{lostOfferIsOverwritten, "R3 stores states above all offers", "new disk and a late copy of one key", errAborted},
	{lossesEndRecovery, "R4 ends a recovery that can learn no more", "two corrupt keys", explore.ErrStuck},

	// Other owners.
	{sessionEndsEarlierOffers, "after a session, a vnode ignores offers of the coordinator's earlier process", "two new disks in turn", errLost},
	{oldRingIsRefused, "the source of a rebuild ignores offers of the old ring", "fourth slot and a rebuild", errLost},
	{corruptRecordIsALoss, "a corrupt joint record makes the member's vnodes incomplete", "corrupt pending record", errHalf},

	// Backups.
	{pollsWait, "a poll waits for a hold", "backup and executors", errBackupHasHalf},
	{storesAreReported, "a watch remembers each key that a joint write stores", "backup and executors", errBackupHasHalf},
	{copiedMarksAreReported, "a watch remembers a key whose marks a copy changes", "backup and a new disk", errBackupHasHalf},
	{loneOfferIsReadAgain, "a backup reads an offered state again if a scanned owner lacks it", "backup and a second offer", errBackupHasAborted},
}

// spare has the rules that are not known to be needed, each with the scenarios that are most likely
// to need it. Only one rule is taken out at a time.
var spare = []struct {
	rule      rule
	name      string
	scenarios []string
}{
	{voteKeepsPromise, "a decided state gets no vote below a promise", []string{"copies of a put", "two coordinators", "two coordinators and second offers", "copies and a put"}},
	{replayCastsNoVote, "a replay after a restart casts no vote", []string{"crash of an acceptor", "move and a crash", "a crash and a put", "joint deletion and a crash"}},
	{recoveryCastsNoVote, "R0, R1, R3 and R4 cast no vote", []string{"second offer and a put", "third offer and a copy", "new disk and a put", "third offer and a put", "two writes"}},
	{eachKeyIsAnswered, "R1 needs an answer for every key", []string{"second offer", "move", "moves and a second offer", "new disk", "corrupt key", "second offer, executors and a put"}},
}
