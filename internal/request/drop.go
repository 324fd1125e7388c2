package request

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/records"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// Dropper is a Member that drops buckets.
type Dropper interface {
	// DropBucket removes the keys that a bucket has in one partition, without tombstones.
	DropBucket(ctx context.Context, p ring.PartitionID, bucket replica.Key) error
}

const (
	// dropParallel is how many partitions or keys are processed concurrently when a bucket is dropped.
	// Each concurrent step may delay other requests by the time that it takes to drop one page of keys.
	dropParallel = 16
	// dropRetryTimeout is how long a failing step of dropping a bucket is retried. It is long enough
	// for an owner to restart.
	dropRetryTimeout = 20 * time.Second
	// dropAttemptMax caps the time that one attempt counts against dropRetryTimeout, because a long attempt
	// may have made progress before it failed.
	dropAttemptMax = dropRetryTimeout / 4
	dropBackoff    = 100 * time.Millisecond
	// clearedWithin is how long the deletion of a bucket type waits for the members to remove its data.
	clearedWithin = 3 * time.Second
	// settledWithin is how long the deletion of a bucket type waits for its transactions to finish. It
	// is long enough for an abandoned transaction to be cleaned up.
	settledWithin = 5 * time.Second
)

func (c *Core) dropBucket(ctx context.Context, r *ringdv1.DropBucketRequest) (*ringdv1.DropBucketResponse, error) {
	dropper, ok := c.member.(Dropper)
	if !ok {
		return nil, checks.ErrUnknown
	}
	clusterState, err := c.check.State()
	if err != nil {
		return nil, err
	}
	bucket, err := checks.BucketFrom(r.BucketType, r.Bucket, clusterState.Settings)
	if err != nil {
		return nil, err
	}
	t, err := c.member.BucketType(ctx, bucket.Type)
	if err := cmp.Or(err, t.CheckWritable(), records.CheckNotPages(clusterState, t.Name, "they are deleted together with those keys, so use FLUSHDB")); err != nil {
		return nil, err
	}
	if t.NeedsTombstones() {
		err = c.deleteEachKey(ctx, t, r.Bucket)
	} else {
		err = c.retryEach(ctx, clusterState.Ring.Partitions(), func(ctx context.Context, p int) error {
			return dropper.DropBucket(ctx, ring.PartitionID(p), bucket)
		})
	}
	if err != nil {
		return nil, errUnfinished("dropping the bucket", err)
	}
	return new(ringdv1.DropBucketResponse), nil
}

// errUnfinished returns the error of a removal of many keys that has failed on its way.
func errUnfinished(removal string, cause error) error {
	e := replica.Errorf(replica.KindUnavailable,
		"%s did not finish, so some keys may be gone and others not: %v", removal, cause)
	e.MaybeApplied = true
	return e
}

// retryEach runs n steps concurrently and retries those that fail. It gives up once a step has
// been failing for dropRetryTimeout.
func (c *Core) retryEach(ctx context.Context, n int, step func(ctx context.Context, i int) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c.workers.EachUpTo(dropParallel, n, func(i int) {
		if err := retryDropStep(ctx, func() error { return step(ctx, i) }); err != nil {
			stop(err)
		}
	})
	return context.Cause(ctx)
}

// retryDropStep repeats a step of a drop until it succeeds, or has failed for dropRetryTimeout.
func retryDropStep(ctx context.Context, step func() error) error {
	var failedFor time.Duration
	for ctx.Err() == nil {
		began := clock.Now()
		err := step()
		if err == nil || state.IsRefusal(err) {
			return err
		}
		failedFor += min(time.Since(began), dropAttemptMax) + dropBackoff
		if failedFor > dropRetryTimeout {
			return err
		}
		clock.Sleep(ctx, dropBackoff)
	}
	return ctx.Err()
}

// deleteEachKey drops a bucket by listing its keys and deleting each one. It uses majority quorums,
// whatever the bucket type's defaults are. If an earlier deletion has not reached all answering
// owners, the key is deleted again, because another majority could still return it.
func (c *Core) deleteEachKey(ctx context.Context, t replica.BucketType, bucket []byte) error {
	list := &ringdv1.ListKeysRequest{
		BucketType:    t.Name,
		Bucket:        bucket,
		R:             counts.To(replica.Quorum),
		WithUnsettled: true,
	}
	return c.listing.ListKeys(ctx, list, func(ctx context.Context, page *ringdv1.ListKeysResponse) error {
		_, err := c.deleteKeys(ctx, t, bucket, page.Keys)
		return err
	})
}

// deleteKeys deletes keys concurrently, with majority quorums. It returns how many had a value, and
// counts every key of a data type.
func (c *Core) deleteKeys(ctx context.Context, t replica.BucketType, bucket []byte, keys [][]byte) (int, error) {
	options := &ringdv1.WriteOptions{W: counts.To(replica.Quorum), Sloppy: new(false)}
	var deleted atomic.Int64
	err := c.retryEach(ctx, len(keys), func(ctx context.Context, i int) (err error) {
		key := &ringdv1.Key{BucketType: t.Name, Bucket: bucket, Key: keys[i]}
		hadValue := true
		if t.Data.Kind != crdt.None {
			err = c.clearWhole(ctx, key, options)
		} else {
			hadValue, err = c.deleteAsRead(ctx, key)
		}
		if err == nil && hadValue {
			deleted.Add(1)
		}
		return err
	})
	return int(deleted.Load()), err
}

// deleteAsRead reads key, and deletes only the values that it has read. A deletion without a causal
// context could be delayed until after the bucket drop has finished, and would then delete a newer
// write. It reports whether it has deleted a value.
func (c *Core) deleteAsRead(ctx context.Context, key *ringdv1.Key) (bool, error) {
	k, err := c.keys.PlainKeyFrom(ctx, key, replica.Options{W: replica.Quorum})
	if err != nil {
		return false, err
	}
	found, values, err := k.Read(ctx)
	if err != nil || found.Context.Empty() {
		return false, err
	}
	w := replica.Write{
		Key:     k.Key,
		Delete:  true,
		Context: found.Context,
		IfMatch: k.BucketType.Linearizable,
		Request: checks.NewRequestID(),
		Options: k.Options,
	}
	if _, err = c.member.Write(ctx, w); replica.KindOf(err) == replica.KindPrecondition {
		// The change may have kept the value, as a new expiry does. So the step has to be repeated.
		return false, replica.Errorf(replica.KindAborted, "the key %.200q keeps changing: stop its writers", k.Key.Key)
	}
	return len(values) > 0, err
}

// clearWhole empties the CRDT at key, with as many requests as its size requires.
func (c *Core) clearWhole(ctx context.Context, key *ringdv1.Key, options *ringdv1.WriteOptions) error {
	r := &ringdv1.UpdateRequest{
		Key:     key,
		Options: options,
		Cursor:  []byte{},
		Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Clear{Clear: true}}},
	}
	for {
		done, err := c.update(ctx, r)
		r.Cursor = done.GetCursor()
		if len(r.Cursor) == 0 {
			return err
		}
	}
}

func (c *Core) deleteBucketType(
	ctx context.Context, r *ringdv1.DeleteBucketTypeRequest,
) (*ringdv1.DeleteBucketTypeResponse, error) {
	if _, err := c.check.State(); err != nil {
		return nil, err
	}
	name, err := checks.TypeFrom(r.BucketType)
	if err != nil {
		return nil, err
	}
	triedToClose := false
	for isDeleted := false; !isDeleted; {
		err := c.member.Change(ctx, func(clusterState *state.State) (state.Command, error) {
			command, err := c.nextDeletionStep(ctx, clusterState, name, r.WithKeys)
			isDeleted = command.CloseBucketType == nil
			if err == nil && !isDeleted {
				triedToClose = true
			}
			return command, err
		})
		if err != nil {
			c.reopen(context.WithoutCancel(ctx), name, triedToClose)
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, clearedWithin)
	defer cancel()
	for {
		if holders := c.member.State().HoldersOfDeleted(name); len(holders) == 0 || !clock.Sleep(ctx, dropBackoff) {
			return &ringdv1.DeleteBucketTypeResponse{WaitsFor: holders}, nil
		}
	}
}

// nextDeletionStep returns the command that closes or deletes a bucket type, or none if the type is
// deleted already. So a type that has to be empty is checked twice. The first check keeps a type in use
// from being closed, and the second finds the writes in between.
func (c *Core) nextDeletionStep(
	ctx context.Context, clusterState *state.State, name string, withKeys bool,
) (state.Command, error) {
	neededByService := clusterState.CheckNoServiceNeeds(name)
	mustBeEmpty := !withKeys || neededByService != nil
	closedIn, isClosed := clusterState.ClosedTypes[name]
	command := state.Command{DeleteBucketType: &state.DeleteBucketType{Name: name}}
	switch {
	case mustBeEmpty && isClosed:
		command.DeleteBucketType.EmptySince = closedIn
	case mustBeEmpty:
		command = state.Command{CloseBucketType: &state.CloseBucketType{Name: name}}
	}
	// Try the command locally first, so that a refusal comes before the search for keys.
	_, err := clusterState.Apply(command)
	if _, wasDeleted := clusterState.DeletedTypes[name]; wasDeleted && replica.KindOf(err) == replica.KindNotFound {
		return state.Command{}, nil
	}
	if err == nil {
		err = records.CheckNotPages(clusterState, name, "delete that type first")
	}
	if err == nil && mustBeEmpty && clusterState.Ring.HasOwners() {
		// Ask all owners if possible, because a write with w=1 may have reached only one.
		err = c.checkNoKeys(ctx, name, replica.All, neededByService)
		if err != nil && replica.KindOf(err) != replica.KindPrecondition {
			err = c.checkNoKeys(ctx, name, replica.Quorum, neededByService)
		}
	}
	if err == nil && mayDecideForOthers(clusterState, name) {
		err = c.awaitTransactions(ctx, clusterState, name)
	}
	return command, err
}

// reopen opens a bucket type again if a failed deletion has left it closed, and tells the other members.
// If that fails too, the leader reopens the type later.
//
// If triedToClose is true, the local state does not decide: the leader may have closed the type although
// this member got no answer, as when the client hangs up.
func (c *Core) reopen(ctx context.Context, name string, triedToClose bool) {
	if _, isClosed := c.member.State().ClosedTypes[name]; !isClosed && !triedToClose {
		return
	}
	err := c.member.Change(ctx, func(*state.State) (state.Command, error) {
		return state.Command{CloseBucketType: &state.CloseBucketType{Name: name, Reopen: true}}, nil
	})
	if spreader, ok := c.member.(interface{ Spread() }); ok && err == nil {
		spreader.Spread()
	}
}

// checkNoKeys returns an error if r owners find keys of a bucket type. neededByService is the result of
// State.CheckNoServiceNeeds, and decides the advice.
func (c *Core) checkNoKeys(ctx context.Context, bucketType string, r replica.Count, neededByService error) error {
	list := &ringdv1.ListBucketsRequest{BucketType: bucketType, R: counts.To(r)}
	return c.listing.ListBuckets(ctx, list, func(_ context.Context, page *ringdv1.ListBucketsResponse) error {
		if len(page.Buckets) == 0 {
			return nil
		}
		if neededByService != nil {
			return replica.Errorf(replica.KindPrecondition, "%v: first drop its buckets, such as %q",
				neededByService, page.Buckets[0])
		}
		e := replica.Errorf(replica.KindPrecondition,
			"bucket type %q has keys, such as in bucket %q: set with_keys to delete them too",
			bucketType, page.Buckets[0])
		e.Field = "with_keys"
		return e
	})
}

// mayDecideForOthers reports whether a key of bucketType may hold the commit decision of a
// transaction that also covers other bucket types.
func mayDecideForOthers(clusterState *state.State, bucketType string) bool {
	takesPart := func(name string) bool {
		return clusterState.BucketTypes[name].Linearizable && name != replica.RedisType && name != replica.OwnType
	}
	isOther := func(name string) bool { return name != bucketType && takesPart(name) }
	return clusterState.Ring.HasOwners() && takesPart(bucketType) &&
		slices.ContainsFunc(slices.Collect(maps.Keys(clusterState.BucketTypes)), isOther)
}

// awaitTransactions waits until no key of bucketType holds a transaction's lock or commit record. If a
// commit record were deleted with its type, the transaction's unresolved keys would treat it as
// aborted.
func (c *Core) awaitTransactions(ctx context.Context, clusterState *state.State, bucketType string) error {
	ask := replica.List{Type: bucketType, Buckets: true, Limit: 1, WithUnsettled: true, InTransactions: true}
	began := clock.Now()
	for p := range ring.PartitionID(clusterState.Ring.Partitions()) {
		for {
			found, err := c.member.List(ctx, p, ask, replica.Options{R: replica.Quorum})
			if err != nil {
				return err
			}
			if len(found.Names) == 0 {
				break
			}
			if time.Since(began) > settledWithin || !clock.Sleep(ctx, dropBackoff) {
				return replica.Errorf(replica.KindUnavailable,
					"bucket type %q still has keys in transactions, such as in bucket %q: stop its writers, and try again",
					bucketType, found.Names[0])
			}
		}
	}
	return nil
}
