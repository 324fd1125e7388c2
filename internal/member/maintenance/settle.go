package maintenance

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// settleWithin is the timeout for resolving one batch of unfinished transactions. It is long enough
// to complete the largest commit.
const settleWithin = 20 * time.Second

// settle carries out an upkeep.Settle, which resolves unfinished transactions on the keys. It logs
// no errors, because the next sweep retries, and failing owners raise their own alarms.
func (mr *Runner) settle(ctx context.Context, keys []replica.Key) error {
	var keysets, others []replica.Key
	for _, key := range keys {
		t, _ := mr.node.State().BucketType(key.Type)
		if _, isKeyset := store.KeysetAt(t, key); isKeyset {
			keysets = append(keysets, key)
		} else {
			others = append(others, key)
		}
	}
	deadline := clock.Now().Add(settleWithin)
	m, cancel := mr.coord.StrictMember(ctx, deadline)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)() // if this member stops, other members resolve the remaining transactions
	isTidy, _ := mr.waiter.Tidy(strict.HostAt(m), others)
	if len(keysets) > 0 {
		areKeysetsTidy, _ := mr.redis.Tidy(&mr.waiter, keysets, deadline)
		isTidy = isTidy && areKeysetsTidy
	}
	if !isTidy {
		return txn.ErrBusy
	}
	mr.metrics.KeysSettled.Add(int64(len(keys)))
	return nil
}

// confirm makes the local vnode the Paxos leader of a strict (linearizable) key. The vnode then
// proposes the key's current state unchanged, so that a majority of the owners accepts it. See
// upkeep.Confirm.
func (mr *Runner) confirm(ctx context.Context, key replica.Key) error {
	_, err := mr.coord.Lead(ctx,
		replica.Write{Key: key, Confirm: true, Return: replica.ReturnNothing}, clock.Now().Add(answerWithin))
	return err
}
