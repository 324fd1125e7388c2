package request

import (
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/feeds"
	"github.com/ringd/ringd/internal/request/listing"
	"github.com/ringd/ringd/internal/request/records"
)

// table returns a row for each operation on data. To add an operation, declare its RPC with an
// access rule, and add a row here.
func table() []*operation {
	return []*operation{
		// Plain values.
		operationSpec[*ringdv1.GetRequest, *ringdv1.GetResponse]{
			method: ringdv1.KV_Get_FullMethodName, on: bucketOfKey[*ringdv1.GetRequest],
			class: reads, timeout: ownTimeout[*ringdv1.GetRequest],
			lease: (*Core).lockReadBy,
			run:   (*Core).get, begin: (*Core).beginGet,
		}.operation(),
		operationSpec[*ringdv1.GetRequest, *ringdv1.GetResponse]{
			method: ringdv1.KV_GetInParts_FullMethodName, on: bucketOfKey[*ringdv1.GetRequest],
			class: unadmitted, stream: (*Core).getInParts,
		}.operation(),
		operationSpec[*ringdv1.PutRequest, *ringdv1.PutResponse]{
			method:  ringdv1.KV_Put_FullMethodName,
			on:      bucketOfKey[*ringdv1.PutRequest],
			reveals: putReveals,
			class:   writes,
			bytes:   func(r *ringdv1.PutRequest) int { return len(r.GetValue()) },
			timeout: timeoutInOptions[*ringdv1.PutRequest],
			lease:   (*Core).lockRenewedBy,
			run:     (*Core).put,
			begin:   (*Core).beginPut,
		}.operation(),
		operationSpec[*ringdv1.DeleteRequest, *ringdv1.DeleteResponse]{
			method: ringdv1.KV_Delete_FullMethodName, on: bucketOfKey[*ringdv1.DeleteRequest], reveals: deleteReveals,
			class: writes, timeout: timeoutInOptions[*ringdv1.DeleteRequest],
			addsNothing: neverAdds[*ringdv1.DeleteRequest],
			run:         (*Core).delete, begin: (*Core).beginDelete,
		}.operation(),
		operationSpec[*ringdv1.OverwriteRequest, *ringdv1.PutResponse]{
			method:  ringdv1.Values_Overwrite_FullMethodName,
			on:      bucketOfKey[*ringdv1.OverwriteRequest],
			reveals: overwriteReveals,
			class:   writes,
			bytes:   func(r *ringdv1.OverwriteRequest) int { return len(r.GetValue()) },
			timeout: timeoutInOptions[*ringdv1.OverwriteRequest],
			run:     (*Core).overwrite,
		}.operation(),
		operationSpec[*ringdv1.ExpireRequest, *ringdv1.ExpireResponse]{
			method:      ringdv1.Values_Expire_FullMethodName,
			on:          bucketOfKey[*ringdv1.ExpireRequest],
			reveals:     always[*ringdv1.ExpireRequest](aCondition),
			class:       writes,
			timeout:     timeoutInOptions[*ringdv1.ExpireRequest],
			addsNothing: neverAdds[*ringdv1.ExpireRequest],
			run:         (*Core).expire,
		}.operation(),
		operationSpec[*ringdv1.InsertRequest, *ringdv1.InsertResponse]{
			method:  ringdv1.Writes_Insert_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.InsertRequest],
			class:   writes,
			bytes:   encodedSize[*ringdv1.InsertRequest],
			timeout: timeoutInOptions[*ringdv1.InsertRequest],
			run:     (*Core).insert,
		}.operation(),
		operationSpec[*ringdv1.PatchRequest, *ringdv1.PutResponse]{
			method:      ringdv1.Writes_Patch_FullMethodName,
			on:          bucketOfKey[*ringdv1.PatchRequest],
			reveals:     patchReveals,
			class:       writes,
			bytes:       encodedSize[*ringdv1.PatchRequest],
			timeout:     timeoutInOptions[*ringdv1.PatchRequest],
			addsNothing: patchOnlyRemoves,
			run:         (*Core).patch,
		}.operation(),

		// Batches. Each request in a batch is authorized and admitted separately.
		operationSpec[*ringdv1.BatchGetRequest, *ringdv1.BatchGetResponse]{
			method: ringdv1.KV_BatchGet_FullMethodName, class: unadmitted, boundsItself: true, run: (*Core).batchGet,
		}.operation(),
		operationSpec[*ringdv1.BatchPutRequest, *ringdv1.BatchPutResponse]{
			method: ringdv1.KV_BatchPut_FullMethodName, class: unadmitted, boundsItself: true, run: (*Core).batchPut,
		}.operation(),
		operationSpec[*ringdv1.BatchDeleteRequest, *ringdv1.BatchDeleteResponse]{
			method:       ringdv1.Writes_BatchDelete_FullMethodName,
			class:        unadmitted,
			boundsItself: true,
			run:          (*Core).batchDelete,
		}.operation(),

		// Transactions.
		operationSpec[*ringdv1.TransactRequest, *ringdv1.TransactResponse]{
			method:        ringdv1.Transactions_Transact_FullMethodName,
			on:            firstBucket,
			class:         writes,
			isRead:        checks.OnlyReads,
			timeout:       timeoutInOptions[*ringdv1.TransactRequest],
			accesses:      transactionAccesses,
			reservesBytes: true,
			run:           (*Core).transact,
		}.operation(),

		// Listings. Their timeouts apply to each page.
		operationSpec[*ringdv1.ListKeysRequest, *ringdv1.ListKeysResponse]{
			method: ringdv1.KV_ListKeys_FullMethodName, on: checks.NamedBucket[*ringdv1.ListKeysRequest],
			scan:  pacing.Stream,
			class: paged, stream: streamIn(listingOf, (*listing.Service).ListKeysWithNotes),
		}.operation(),
		operationSpec[*ringdv1.ListBucketsRequest, *ringdv1.ListBucketsResponse]{
			method: ringdv1.KV_ListBuckets_FullMethodName, on: namedType[*ringdv1.ListBucketsRequest],
			scan:  pacing.Stream,
			class: paged, stream: streamIn(listingOf, (*listing.Service).ListBuckets),
		}.operation(),

		// Ranges. Each answer is one page.
		operationSpec[*ringdv1.ListRangeRequest, *ringdv1.ListRangeResponse]{
			method:  ringdv1.Ranges_ListRange_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.ListRangeRequest],
			reveals: rangeReveals,
			scan:    pacing.Resumable,
			class:   reads,
			timeout: ownTimeout[*ringdv1.ListRangeRequest],
			run:     runIn(listingOf, (*listing.Service).ListRange),
		}.operation(),
		operationSpec[*ringdv1.CountKeysRequest, *ringdv1.CountKeysResponse]{
			method:  ringdv1.Ranges_CountKeys_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.CountKeysRequest],
			scan:    pacing.Resumable,
			class:   reads,
			timeout: ownTimeout[*ringdv1.CountKeysRequest],
			run:     runIn(listingOf, (*listing.Service).CountKeys),
		}.operation(),
		operationSpec[*ringdv1.QueryRequest, *ringdv1.QueryResponse]{
			method:  ringdv1.Indexes_Query_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.QueryRequest],
			reveals: always[*ringdv1.QueryRequest](aQuery),
			scan:    pacing.Resumable,
			class:   reads,
			timeout: ownTimeout[*ringdv1.QueryRequest],
			run:     runIn(listingOf, (*listing.Service).Query),
		}.operation(),
		operationSpec[*ringdv1.FindRequest, *ringdv1.QueryResponse]{
			method:  ringdv1.Queries_Find_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.FindRequest],
			reveals: always[*ringdv1.FindRequest](aQuery),
			scan:    pacing.Resumable,
			class:   reads,
			timeout: ownTimeout[*ringdv1.FindRequest],
			run:     runIn(listingOf, (*listing.Service).Find),
		}.operation(),
		operationSpec[*ringdv1.CountMatchesRequest, *ringdv1.CountMatchesResponse]{
			method:  ringdv1.Queries_CountMatches_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.CountMatchesRequest],
			reveals: always[*ringdv1.CountMatchesRequest](aQuery),
			scan:    pacing.Resumable,
			class:   reads,
			timeout: ownTimeout[*ringdv1.CountMatchesRequest],
			run:     runIn(listingOf, (*listing.Service).CountMatches),
		}.operation(),
		operationSpec[*ringdv1.ExplainBucketRequest, *ringdv1.ExplainBucketResponse]{
			method: ringdv1.Notes_ExplainBucket_FullMethodName, on: checks.NamedBucket[*ringdv1.ExplainBucketRequest],
			class: reads, run: runIn(listingOf, (*listing.Service).ExplainBucket),
		}.operation(),
		operationSpec[*ringdv1.IndexProgressRequest, *ringdv1.IndexProgressResponse]{
			method: ringdv1.Indexes_IndexProgress_FullMethodName, on: namedType[*ringdv1.IndexProgressRequest],
			class: reads, run: runIn(listingOf, (*listing.Service).IndexProgress),
		}.operation(),

		// The deletion of a prefix. It pays for its keys as a scan does for its pages.
		operationSpec[*ringdv1.DeletePrefixRequest, *ringdv1.DeletePrefixResponse]{
			method:   ringdv1.Drops_DeletePrefix_FullMethodName,
			on:       checks.NamedBucket[*ringdv1.DeletePrefixRequest],
			reveals:  always[*ringdv1.DeletePrefixRequest]("the deletion of a prefix"),
			accesses: deletePrefixAccesses,
			scan:     pacing.Resumable,
			class:    paged,
			run:      (*Core).deletePrefix,
		}.operation(),

		// Dropping buckets and bucket types. These operations run for a long time, and limit their
		// own load on the members.
		operationSpec[*ringdv1.DropBucketRequest, *ringdv1.DropBucketResponse]{
			method: ringdv1.Drops_DropBucket_FullMethodName, on: checks.NamedBucket[*ringdv1.DropBucketRequest],
			class: unadmitted, run: (*Core).dropBucket,
		}.operation(),
		operationSpec[*ringdv1.DeleteBucketTypeRequest, *ringdv1.DeleteBucketTypeResponse]{
			method: ringdv1.Drops_DeleteBucketType_FullMethodName, class: unadmitted, run: (*Core).deleteBucketType,
		}.operation(),

		// Data types.
		operationSpec[*ringdv1.UpdateRequest, *ringdv1.UpdateResponse]{
			method:      ringdv1.DataTypes_Update_FullMethodName,
			on:          bucketOfKey[*ringdv1.UpdateRequest],
			reveals:     updateReveals,
			class:       writes,
			bytes:       encodedSize[*ringdv1.UpdateRequest],
			timeout:     timeoutInOptions[*ringdv1.UpdateRequest],
			addsNothing: updateOnlyRemoves,
			run:         (*Core).update,
			begin:       (*Core).beginUpdate,
		}.operation(),
		operationSpec[*ringdv1.FetchRequest, *ringdv1.FetchResponse]{
			method: ringdv1.DataTypes_Fetch_FullMethodName, on: bucketOfKey[*ringdv1.FetchRequest],
			class: reads, timeout: ownTimeout[*ringdv1.FetchRequest], run: (*Core).fetch,
		}.operation(),
		operationSpec[*ringdv1.IncrementRequest, *ringdv1.IncrementResponse]{
			method:  ringdv1.Counters_Increment_FullMethodName,
			on:      bucketOfKey[*ringdv1.IncrementRequest],
			reveals: always[*ringdv1.IncrementRequest](returnedValues),
			class:   writes,
			bytes:   encodedSize[*ringdv1.IncrementRequest],
			timeout: timeoutInOptions[*ringdv1.IncrementRequest],
			run:     (*Core).increment,
		}.operation(),

		// Locks. No call waits for a lock to become free.
		operationSpec[*ringdv1.AcquireLockRequest, *ringdv1.Lease]{
			method:  ringdv1.Locks_Acquire_FullMethodName,
			on:      bucketOfKey[*ringdv1.AcquireLockRequest],
			reveals: always[*ringdv1.AcquireLockRequest](aCondition),
			class:   writes,
			bytes:   encodedSize[*ringdv1.AcquireLockRequest],
			timeout: ownTimeout[*ringdv1.AcquireLockRequest],
			run:     (*Core).acquireLock,
		}.operation(),
		operationSpec[*ringdv1.RenewLockRequest, *ringdv1.Lease]{
			method:  ringdv1.Locks_Renew_FullMethodName,
			on:      bucketOfKey[*ringdv1.RenewLockRequest],
			reveals: always[*ringdv1.RenewLockRequest](aCondition),
			class:   writes,
			timeout: ownTimeout[*ringdv1.RenewLockRequest],
			lease:   namedLock[*ringdv1.RenewLockRequest],
			run:     (*Core).renewLock,
		}.operation(),
		operationSpec[*ringdv1.ReleaseLockRequest, *ringdv1.ReleaseLockResponse]{
			method:  ringdv1.Locks_Release_FullMethodName,
			on:      bucketOfKey[*ringdv1.ReleaseLockRequest],
			reveals: always[*ringdv1.ReleaseLockRequest](aCondition),
			class:   writes,
			timeout: ownTimeout[*ringdv1.ReleaseLockRequest],
			lease:   namedLock[*ringdv1.ReleaseLockRequest],
			run:     (*Core).releaseLock,
		}.operation(),
		operationSpec[*ringdv1.LockHolderRequest, *ringdv1.LockHolderResponse]{
			method: ringdv1.Locks_Holder_FullMethodName, on: bucketOfKey[*ringdv1.LockHolderRequest],
			class: reads, timeout: ownTimeout[*ringdv1.LockHolderRequest], run: (*Core).lockHolder,
		}.operation(),

		// Services. A call holds no admission permit, because it waits for its entity's reads and writes,
		// which need permits.
		operationSpec[*ringdv1.CallRequest, *ringdv1.CallResponse]{
			method:   ringdv1.Services_Call_FullMethodName,
			on:       calledService,
			class:    rateLimited,
			accesses: callAccesses,
			run:      (*Core).callService,
		}.operation(),

		// Topics. They use neither vnodes nor disks, so they bypass admission control. Package topic bounds
		// their memory.
		operationSpec[*ringdv1.PublishRequest, *ringdv1.PublishResponse]{
			method:       ringdv1.Topics_Publish_FullMethodName,
			on:           publishedTopic,
			class:        rateLimited,
			boundsItself: true,
			accesses:     publishAccesses,
			run:          (*Core).publish,
		}.operation(),
		operationSpec[*ringdv1.BatchPublishRequest, *ringdv1.BatchPublishResponse]{
			method:       ringdv1.Topics_BatchPublish_FullMethodName,
			class:        rateLimited,
			boundsItself: true,
			accesses:     batchPublishAccesses,
			run:          (*Core).batchPublish,
		}.operation(),
		operationSpec[*ringdv1.SubscribeRequest, *ringdv1.SubscribeResponse]{
			method: ringdv1.Topics_Subscribe_FullMethodName, on: subscribedTopics, reveals: queueReveals,
			class: unadmitted, stream: (*Core).subscribe,
		}.operation(),

		// Redis commands. Each transaction is checked and admitted by itself, like one from the
		// Redis port: see redis.go.
		operationSpec[*ringdv1.RedisRequest, *ringdv1.RedisResponse]{
			method: ringdv1.Redis_Execute_FullMethodName,
			on:     func(r *ringdv1.RedisRequest) account.Range { return databaseRange(int(r.GetDatabase())) },
			class:  unadmitted, run: (*Core).executeRedis,
		}.operation(),

		// Backups. A page of a scan has at least one key, however large. Each record of a restore
		// is admitted by itself.
		operationSpec[*ringdv1.ScanRequest, *ringdv1.ScanResponse]{
			method:       ringdv1.Records_Scan_FullMethodName,
			on:           checks.NamedBucket[*ringdv1.ScanRequest],
			reveals:      always[*ringdv1.ScanRequest](returnedValues),
			scan:         pacing.Stream,
			class:        paged,
			boundsItself: true,
			run:          runIn(recordsOf, (*records.Service).Scan),
		}.operation(),
		operationSpec[*ringdv1.RestoreRequest, *ringdv1.RestoreResponse]{
			method:        ringdv1.Records_Restore_FullMethodName,
			on:            checks.NamedBucket[*ringdv1.RestoreRequest],
			reveals:       always[*ringdv1.RestoreRequest]("a comparison"),
			class:         unadmitted,
			accesses:      restoreAccesses,
			reservesBytes: true,
			run:           runIn(recordsOf, (*records.Service).Restore),
		}.operation(),

		// Change feeds and their groups.
		changesOperation(nil),
		operationSpec[*ringdv1.GroupChangesRequest_Join, *ringdv1.ChangesResponse]{
			method:  ringdv1.Feeds_GroupChanges_FullMethodName,
			ruledBy: ringdv1.Feeds_Changes_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.GroupChangesRequest_Join],
			reveals: always[*ringdv1.GroupChangesRequest_Join](returnedValues),
			scan:    pacing.Stream,
			class:   paged,
			stream:  streamIn(feedsOf, (*feeds.Service).GroupChanges),
		}.operation(),
		operationSpec[*ringdv1.PollGroupRequest, *ringdv1.PollGroupResponse]{
			method:       ringdv1.Polls_PollGroup_FullMethodName,
			on:           checks.NamedBucket[*ringdv1.PollGroupRequest],
			reveals:      always[*ringdv1.PollGroupRequest](returnedValues),
			scan:         pacing.Stream,
			class:        paged,
			boundsItself: true,
			lease:        namedReader[*ringdv1.PollGroupRequest],
			run:          (*Core).pollGroup,
		}.operation(),
		operationSpec[*ringdv1.RenewReaderRequest, *ringdv1.RenewReaderResponse]{
			method:  ringdv1.Polls_RenewReader_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.RenewReaderRequest],
			reveals: always[*ringdv1.RenewReaderRequest]("a consumer group"),
			class:   paged,
			lease:   namedReader[*ringdv1.RenewReaderRequest],
			run:     runIn(feedsOf, (*feeds.Service).RenewReader),
		}.operation(),
		operationSpec[*ringdv1.LeaveGroupRequest, *ringdv1.LeaveGroupResponse]{
			method:  ringdv1.Polls_LeaveGroup_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.LeaveGroupRequest],
			reveals: always[*ringdv1.LeaveGroupRequest]("a consumer group"),
			class:   paged,
			lease:   namedReader[*ringdv1.LeaveGroupRequest],
			run:     runIn(feedsOf, (*feeds.Service).LeaveGroup),
		}.operation(),
		operationSpec[*ringdv1.DeleteGroupRequest, *ringdv1.DeleteGroupResponse]{
			method:  ringdv1.Feeds_DeleteGroup_FullMethodName,
			on:      checks.NamedBucket[*ringdv1.DeleteGroupRequest],
			reveals: always[*ringdv1.DeleteGroupRequest]("a consumer group"),
			class:   paged,
			run:     runIn(feedsOf, (*feeds.Service).DeleteGroup),
		}.operation(),
		operationSpec[*ringdv1.ListGroupsRequest, *ringdv1.ListGroupsResponse]{
			method: ringdv1.Groups_ListGroups_FullMethodName,
			on: func(*ringdv1.ListGroupsRequest) account.Range {
				return checks.BucketRange(state.FeedGroupsType, "")
			},
			class: paged, run: runIn(feedsOf, (*feeds.Service).ListGroups),
		}.operation(),
		operationSpec[*ringdv1.RefuseRestoredGroupsRequest, *ringdv1.RefuseRestoredGroupsResponse]{
			method: ringdv1.Groups_RefuseRestoredGroups_FullMethodName,
			on:     namedType[*ringdv1.RefuseRestoredGroupsRequest],
			class:  unadmitted,
			run:    runIn(feedsOf, (*feeds.Service).RefuseRestoredGroups),
		}.operation(),
		operationSpec[*ringdv1.AdmitNewGroupsRequest, *ringdv1.AdmitNewGroupsResponse]{
			method: ringdv1.Groups_AdmitNewGroups_FullMethodName, on: namedType[*ringdv1.AdmitNewGroupsRequest],
			class: unadmitted, run: runIn(feedsOf, (*feeds.Service).AdmitNewGroups),
		}.operation(),
		operationSpec[*ringdv1.DeleteUnknownGroupRequest, *ringdv1.DeleteUnknownGroupResponse]{
			method: ringdv1.Groups_DeleteUnknownGroup_FullMethodName, on: namedType[*ringdv1.DeleteUnknownGroupRequest],
			class: unadmitted, run: runIn(feedsOf, (*feeds.Service).DeleteUnknownGroup),
		}.operation(),
		operationSpec[*ringdv1.AssignGroupRequest, *ringdv1.AssignGroupResponse]{
			method: ringdv1.GroupOwners_AssignGroup_FullMethodName, on: checks.NamedBucket[*ringdv1.AssignGroupRequest],
			class: unadmitted, run: runIn(feedsOf, (*feeds.Service).AssignGroup),
		}.operation(),

		// Administration that HTTP also offers. gRPC calls the same methods directly: see
		// administration.go.
		operationSpec[*ringdv1.StatusRequest, *ringdv1.StatusResponse]{
			method: ringdv1.Admin_Status_FullMethodName, class: unadmitted, run: administered(Administrator.Status),
		}.operation(),
		operationSpec[*ringdv1.ListBucketTypesRequest, *ringdv1.ListBucketTypesResponse]{
			method: ringdv1.Admin_ListBucketTypes_FullMethodName,
			class:  unadmitted,
			run:    administered(Administrator.ListBucketTypes),
		}.operation(),
		operationSpec[*ringdv1.DescribeBucketTypeRequest, *ringdv1.DescribeBucketTypeResponse]{
			method: ringdv1.Admin_DescribeBucketType_FullMethodName,
			class:  unadmitted,
			run:    administered(Administrator.DescribeBucketType),
		}.operation(),
		operationSpec[*ringdv1.CreateBucketTypeRequest, *ringdv1.CreateBucketTypeResponse]{
			method: ringdv1.Admin_CreateBucketType_FullMethodName,
			class:  unadmitted,
			run:    administered(Administrator.CreateBucketType),
		}.operation(),
		operationSpec[*ringdv1.UpdateBucketTypeRequest, *ringdv1.UpdateBucketTypeResponse]{
			method: ringdv1.Admin_UpdateBucketType_FullMethodName,
			on:     updatedType,
			class:  unadmitted,
			run:    administered(Administrator.UpdateBucketType),
		}.operation(),
		operationSpec[*ringdv1.WhoAmIRequest, *ringdv1.WhoAmIResponse]{
			method: ringdv1.Accounts_WhoAmI_FullMethodName, class: unadmitted, run: administered(Administrator.WhoAmI),
		}.operation(),
		operationSpec[*ringdv1.HealthRequest, *ringdv1.HealthResponse]{
			method: ringdv1.Monitor_Health_FullMethodName, class: unadmitted, run: administered(Administrator.Health),
		}.operation(),
	}
}
