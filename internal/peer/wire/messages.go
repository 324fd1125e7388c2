package wire

import (
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// descriptors has a row for each message that travels between members.
var descriptors = []Descriptor{
	{codec: byHand[peerpb.Read](sizeOfRead, appendRead, parseRead), answers: oneOf(replica.ReadAnswer{})},
	{codec: byHand[peerpb.ReadAnswer](sizeOfReadAnswer, appendReadAnswer, parseReadAnswer)},
	{codec: byHand[peerpb.Store](sizeOfStore, appendStore, parseStore), answers: oneOf(replica.StoreAnswer{})},
	{codec: byHand[peerpb.StoreAnswer](noBytes, appendStoreAnswer, parseStoreAnswer)},
	{codec: generated(sizeOfForward, packForward, unpackForward), answers: oneOf(replica.ForwardAnswer{})},
	{codec: generated(sizeOfForwardAnswer, packForwardAnswer, unpackForwardAnswer), applied: true},
	{codec: generated(sizeOfList, packList, unpackList), answers: oneOf(replica.ListAnswer{}), check: on(checkList)},
	{codec: generated(sizeOfListAnswer, packListAnswer, unpackListAnswer)},
	{
		codec:   generated(sizeOfParts, packParts, unpackParts),
		answers: oneOf(replica.PartsAnswer{}),
		check:   on(checkPartsLimit),
	},
	{codec: generated(sizeOfPartsAnswer, packPartsAnswer, unpackPartsAnswer)},
	{
		codec:   generated(sizeOfKeyRanges, packKeyRanges, unpackKeyRanges),
		answers: oneOf(replica.RangesAnswer{}),
		check:   on(checkKeyRanges),
	},
	{codec: generated(sizeOfKeyRangesAnswer, packKeyRangesAnswer, unpackKeyRangesAnswer)},
	{
		codec:   generated(sizeOfMemberScan, packMemberScan, unpackMemberScan),
		answers: oneOf(replica.MemberPage{}),
		check:   on(checkMemberScan),
	},
	{codec: generated(sizeOfMemberPage, packMemberPage, unpackMemberPage)},
	{codec: generated(sizeOfFailure, packFailure, unpackFailure)},
	{
		codec:   generated(sizeOfFindNew, packFindNew, unpackFindNew),
		answers: oneOf(replica.FindNewAnswer{}),
		check:   on(checkFindNew),
	},
	{codec: generated(sizeOfFindNewAnswer, packFindNewAnswer, unpackFindNewAnswer), check: on(checkFindNewAnswer)},

	// Strict keys.
	{
		codec:   generated(sizeOfPrepare, packPrepare, unpackPrepare),
		answers: oneOf(replica.Promise{}, replica.Outbid{}),
		check:   on(checkPrepare),
	},
	{codec: generated(sizeOfPromise, packPromise, unpackPromise), check: on(checkPromise)},
	{
		codec:   byHand[peerpb.Accept](sizeOfAccept, appendAccept, parseAccept),
		answers: oneOf(replica.Accepted{}, replica.Outbid{}),
		check:   on(checkAccept),
	},
	{codec: empty[replica.Accepted, peerpb.Accepted]()},
	{codec: generated(noBytes, packOutbid, unpackOutbid), check: on(checkOutbid)},
	{
		codec:   generated(sizeOfReads, packReads, unpackReads),
		answers: oneOf(replica.ReadsAnswer{}),
		check:   on(checkReads),
	},
	{codec: generated(sizeOfReadsAnswer, packReadsAnswer, unpackReadsAnswer)},
	{
		codec:   byHand[peerpb.JointOffer](sizeOfJointOffer, appendJointOffer, parseJointOffer),
		answers: oneOf(replica.Accepted{}),
		check:   on(checkJointOffer),
	},
	{
		codec:   generated(sizeOfTransact, packTransact, unpackTransact),
		answers: oneOf(replica.TransactAnswer{}),
		check:   on(checkTransact),
	},
	{codec: generated(sizeOfTransactAnswer, packTransactAnswer, unpackTransactAnswer), applied: true},
	{codec: empty[replica.Ping, peerpb.Ping](), answers: oneOf(replica.PingAnswer{})},
	{codec: generated(noBytes, packPingAnswer, unpackPingAnswer), check: on(checkPingAnswer)},

	// Change feeds and services.
	{codec: generated(sizeOfChanges, packChanges, unpackChanges), answers: oneOf(replica.ChangesAnswer{})},
	{codec: generated(sizeOfChangesAnswer, packChangesAnswer, unpackChangesAnswer)},
	{
		codec:   generated(sizeOfDigests, packDigests, unpackDigests),
		answers: oneOf(replica.DigestsAnswer{}),
		check:   on(checkDigests),
	},
	{codec: generated(sizeOfDigestsAnswer, packDigestsAnswer, unpackDigestsAnswer)},
	{
		codec:   generated(sizeOfAwaitChanges, packAwaitChanges, unpackAwaitChanges),
		answers: oneOf(replica.AwaitChangesAnswer{}),
		check:   on(checkAwaitChanges),
		held:    true,
	},
	{
		codec: generated(sizeOfAwaitChangesAnswer, packAwaitChangesAnswer, unpackAwaitChangesAnswer),
		check: on(checkAwaitChangesAnswer),
	},
	{codec: generated(sizeOfCall, packCall, unpackCall), answers: oneOf(replica.CallAnswer{})},
	{codec: generated(sizeOfCallAnswer, packCallAnswer, unpackCallAnswer), applied: true},

	// Redis' commands.
	{codec: generated(sizeOfRedisBatch, packRedisBatch, unpackRedisBatch), answers: oneOf(replica.RedisAnswer{})},
	{codec: generated(sizeOfRedisAnswer, packRedisAnswer, unpackRedisAnswer), applied: true},

	// Replication between sites.
	{
		codec:   generated(sizeOfExportLog, packExportLog, unpackExportLog),
		answers: oneOf(replica.ExportAnswer{}),
		bulk:    true,
	},
	{
		codec:   generated(sizeOfExportRange, packExportRange, unpackExportRange),
		answers: oneOf(replica.ExportAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfExportAnswer, packExportAnswer, unpackExportAnswer), check: on(checkExportAnswer)},
	{
		codec:   generated(sizeOfListCell, packListCell, unpackListCell),
		answers: oneOf(replica.ListCellAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfListCellAnswer, packListCellAnswer, unpackListCellAnswer)},
	{
		codec:   generated(sizeOfImport, packImport, unpackImport),
		answers: oneOf(replica.TransferAnswer{}),
		bulk:    true,
	},
	{
		codec:   generated(sizeOfAdoptGoal, packAdoptGoal, unpackAdoptGoal),
		answers: oneOf(replica.AdoptGoalAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfAdoptGoalAnswer, packAdoptGoalAnswer, unpackAdoptGoalAnswer)},
	{
		codec:   generated(sizeOfRevert, packRevert, unpackRevert),
		answers: oneOf(replica.RevertAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfRevertAnswer, packRevertAnswer, unpackRevertAnswer)},

	// Anti-entropy.
	{codec: generated(noBytes, packStatus, unpackBeginSession), answers: oneOf(replica.StatusAnswer{}), bulk: true},
	{
		codec:   generated(noBytes, packBeginSession, unpackBeginSession),
		answers: oneOf(replica.StatusAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfStatusAnswer, packStatusAnswer, unpackStatusAnswer), check: on(checkStatusAnswer)},
	{
		codec:   generated(sizeOfHashes, packHashes, unpackHashes),
		answers: oneOf(replica.HashesAnswer{}),
		bulk:    true,
		check:   on(checkHashes),
	},
	{codec: generated(sizeOfHashesAnswer, packHashesAnswer, unpackHashesAnswer)},
	{
		codec:   generated(sizeOfEntries, packEntries, unpackEntries),
		answers: oneOf(replica.EntriesAnswer{}),
		bulk:    true,
		check:   on(checkEntries),
	},
	{codec: generated(sizeOfEntriesAnswer, packEntriesAnswer, unpackEntriesAnswer), check: on(checkEntriesAnswer)},
	{
		codec:   generated(noBytes, packChangedKeys, unpackChangedKeys),
		answers: oneOf(replica.ChangedKeysAnswer{}),
		bulk:    true,
		check:   on(checkChangedKeys),
	},
	{
		codec: generated(sizeOfChangedKeysAnswer, packChangedKeysAnswer, unpackChangedKeysAnswer),
		check: on(checkChangedKeysAnswer),
	},
	{
		codec:   generated(sizeOfScanVersions, packScanVersions, unpackScanVersions),
		answers: oneOf(replica.ScanVersionsAnswer{}),
		bulk:    true,
		check:   on(checkScanVersions),
	},
	{
		codec: generated(sizeOfScanVersionsAnswer, packScanVersionsAnswer, unpackScanVersionsAnswer),
		check: on(checkScanVersionsAnswer),
	},
	{
		codec:   generated(sizeOfHeads, packHeads, unpackHeads),
		answers: oneOf(replica.HeadsAnswer{}),
		bulk:    true,
		check:   on(checkHeads),
	},
	{codec: generated(sizeOfHeadsAnswer, packHeadsAnswer, unpackHeadsAnswer), check: on(checkHeadsAnswer)},
	{
		codec:   generated(sizeOfDropBucket, packDropBucket, unpackDropBucket),
		answers: oneOf(replica.DropBucketAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfDropBucketAnswer, packDropBucketAnswer, unpackDropBucketAnswer)},
	{
		codec:   generated(sizeOfScanHeads, packScanHeads, unpackScanHeads),
		answers: oneOf(replica.ScanHeadsAnswer{}),
		bulk:    true,
		check:   on(checkScanHeads),
	},
	{
		codec: generated(sizeOfScanHeadsAnswer, packScanHeadsAnswer, unpackScanHeadsAnswer),
		check: on(checkScanHeadsAnswer),
	},
	{
		codec:   generated(sizeOfAddSeen, packAddSeen, unpackAddSeen),
		answers: oneOf(replica.AddSeenAnswer{}),
		bulk:    true,
		check:   on(checkAddSeen),
	},
	{codec: empty[replica.AddSeenAnswer, peerpb.AddSeenAnswer]()},
	{codec: empty[replica.EndSession, peerpb.EndSession](), answers: oneOf(replica.EndSessionAnswer{}), bulk: true},
	{codec: empty[replica.EndSessionAnswer, peerpb.EndSessionAnswer]()},

	// Transfers of objects, and moves of vnodes.
	{
		codec:   generated(sizeOfFetch, packFetch, unpackFetch),
		answers: oneOf(replica.FetchAnswer{}),
		bulk:    true,
		check:   on(checkFetch),
	},
	{codec: generated(sizeOfFetchAnswer, packFetchAnswer, unpackFetchAnswer), check: on(checkFetchAnswer)},
	{
		codec:   byHand[peerpb.Transfer](sizeOfTransfer, appendTransfer, parseTransfer),
		answers: oneOf(replica.TransferAnswer{}),
		bulk:    true,
		check:   on(checkTransfer),
	},
	{codec: generated(noBytes, packTransferAnswer, unpackTransferAnswer), check: on(checkTransferAnswer)},
	{
		codec:   generated(noBytes, packBeginMove, unpackBeginMove),
		answers: oneOf(replica.BeginMoveAnswer{}),
		bulk:    true,
		check:   on(checkBeginMove),
	},
	{codec: generated(sizeOfBeginMoveAnswer, packBeginMoveAnswer, unpackBeginMoveAnswer)},
	{
		codec:   generated(noBytes, packCompleteMove, unpackCompleteMove),
		answers: oneOf(replica.CompleteMoveAnswer{}),
		bulk:    true,
		check:   on(checkCompleteMove),
	},
	{codec: empty[replica.CompleteMoveAnswer, peerpb.CompleteMoveAnswer]()},

	// Tombstones.
	{
		codec:   generated(sizeOfTrimTrees, packTrimTrees, unpackTrimTrees),
		answers: oneOf(replica.TrimTreesAnswer{}),
		bulk:    true,
	},
	{codec: generated(sizeOfTrimTreesAnswer, packTrimTreesAnswer, unpackTrimTreesAnswer)},
	{codec: generated(noBytes, packFindStrays, unpackFindStrays), answers: oneOf(replica.FindStraysAnswer{}), bulk: true},
	{codec: generated(noBytes, packFindStraysAnswer, unpackFindStraysAnswer)},
}
