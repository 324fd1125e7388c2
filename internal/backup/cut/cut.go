// Package cut makes a backup transactionally consistent. The caller calls [Begin] before it reads a
// record, and [Cut.Finish] after the last. Finish rereads the keys that transactions have used
// meanwhile. These records, the overlay, replace the earlier ones of the same keys. DESIGN.md has
// the reasons.
package cut

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/bulk/records"
)

const (
	// holdFor is how long members delay transactions. It must equal hold.For in internal/txn/hold,
	// a package that client-side code may not import.
	holdFor = time.Second
	// holdsMax is the maximum number of times that one Cut pauses new transactions. With betweenHolds
	// between them, the pauses span enough time for the locks of a dead member to expire.
	holdsMax     = 4
	betweenHolds = 2 * time.Second
	// betweenRounds is the pause between rounds of reads. It leaves CPU time to the transactions
	// that the backup is waiting for.
	betweenRounds = 5 * time.Millisecond
	// endWithin is the timeout of the RPC that stops watching transactions.
	endWithin = time.Second
)

// ErrBusy means that the running transactions did not finish during any of the pauses of new
// transactions.
var ErrBusy = fmt.Errorf("running transactions did not finish, although new ones were paused %d times for a second",
	holdsMax)

// A Cut is one attempt to make a backup transactionally consistent. It is not safe for concurrent use.
type Cut struct {
	cluster records.BulkClient
	skipped []string
	// isStrict has the strict bucket types of the backup.
	isStrict map[string]bool
	// cursor is the position of the cluster's transaction watch, or nil if no watch runs. refusal is
	// why the watch did not start.
	cursor  []byte
	refusal error
	overlay overlay
}

// Begin asks the cluster to start recording the keys that transactions use. If that fails, Finish
// reports why. The caller must call End.
func Begin(ctx context.Context, cluster records.BulkClient, h backupfile.Header) *Cut {
	c := &Cut{cluster: cluster, skipped: h.Skipped, isStrict: make(map[string]bool)}
	for _, t := range h.BucketTypes {
		if t.GetStrict() {
			c.isStrict[t.Name] = true
		}
	}
	if c.IsNeeded() {
		_, c.refusal = c.watch(ctx, false)
	}
	return c
}

// IsNeeded reports whether the backup has a bucket type that transactions can use.
func (c *Cut) IsNeeded() bool { return len(c.isStrict) > 0 }

// Refusal returns the error that kept Begin from watching transactions, or nil.
func (c *Cut) Refusal() error { return c.refusal }

// End stops watching transactions. It is safe to call more than once.
func (c *Cut) End(ctx context.Context) {
	if c.cursor == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
	defer cancel()
	// Ignore errors. Paused transactions resume after a timeout anyway, and members discard an
	// abandoned watch to make room for newer ones.
	_, _ = ringdv1.NewCutsClient(c.cluster.Client.Conn()).WatchTransactions(ctx,
		&ringdv1.WatchTransactionsRequest{Cursor: c.cursor, End: true})
	c.cursor = nil
}

// Finish rereads the keys that transactions have used since Begin, and calls add(r) for their
// records (the overlay) in the order of records.Compare. A key without a value yields a deletion.
// Call Finish once, before End.
//
// The first result of Finish, if not nil, is why the backup may contain partial transactions. The
// records that were added must then be ignored, but the backup is otherwise valid. The second
// result is an error from the callback or from ctx.
func (c *Cut) Finish(ctx context.Context, add func(*ringdv1.Record) error) (failure, _ error) {
	if failure := c.find(ctx); failure != nil {
		return failure, ctx.Err()
	}
	for _, r := range c.overlay.sorted() {
		if failure, err := c.addKey(ctx, r, add); failure != nil || err != nil {
			return failure, err
		}
	}
	return nil, nil
}

// find rereads the keys that transactions have used, until the cluster reports no more such keys.
func (c *Cut) find(ctx context.Context) error {
	if !c.IsNeeded() || c.refusal != nil {
		return c.refusal
	}
	defer c.End(ctx)
	for i := range holdsMax {
		if i > 0 && !clock.Sleep(ctx, betweenHolds) {
			return ctx.Err()
		}
		if isWhole, err := c.catchUp(ctx); isWhole || err != nil {
			return err
		}
		if isWhole, err := c.hold(ctx); isWhole || err != nil {
			return err
		}
	}
	return ErrBusy
}

// catchUp repeatedly rereads the keys that transactions have used since its previous round. It
// stops when there are none (isWhole), or when their number has shrunk by a quarter or less.
func (c *Cut) catchUp(ctx context.Context) (isWhole bool, _ error) {
	for before := math.MaxInt; ; {
		keys, err := c.round(ctx, false)
		if err != nil {
			return false, err
		}
		if keys == 0 || keys >= before-before/4 {
			return keys == 0, nil
		}
		before = keys
	}
}

// hold makes the members pause new transactions, and rereads changed keys until none are left or
// holdFor has passed.
func (c *Cut) hold(ctx context.Context) (isWhole bool, _ error) {
	began := clock.Now()
	keys, err := c.round(ctx, true)
	for err == nil && keys > 0 && time.Since(began) < holdFor && clock.Sleep(ctx, betweenRounds) {
		keys, err = c.round(ctx, false)
	}
	return err == nil && keys == 0, err
}

// round reads the keys that transactions have used since the round before, and returns their number.
func (c *Cut) round(ctx context.Context, holds bool) (int, error) {
	keys, err := c.watch(ctx, holds)
	if err != nil {
		return 0, err
	}
	for _, k := range keys {
		if !c.isStrict[k.BucketType] {
			return 0, fmt.Errorf("a transaction has used the bucket type %s, which was created after the backup began",
				k.BucketType)
		}
	}
	return len(keys), c.readAgain(ctx, keys)
}

func (c *Cut) watch(ctx context.Context, holds bool) ([]*ringdv1.Key, error) {
	request := &ringdv1.WatchTransactionsRequest{Cursor: c.cursor, SkippedBucketTypes: c.skipped, Hold: holds}
	var got *ringdv1.WatchTransactionsResponse
	err := c.cluster.Retry(ctx, func(ctx context.Context) (err error) {
		got, err = ringdv1.NewCutsClient(c.cluster.Client.Conn()).WatchTransactions(ctx, request)
		return err
	})
	if errors.Is(err, client.ErrInvalid) { // the member does not implement this RPC
		return nil, errors.New("a member runs an earlier release, which can't track transactions during a backup")
	}
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return nil, errors.New(refusal.Message)
	}
	if err != nil {
		return nil, err
	}
	c.cursor = got.Cursor
	return got.Keys, nil
}
