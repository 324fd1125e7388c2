package e2e

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A teller increments its own two keys, one transaction after the other.
type teller struct {
	keys      []string
	committed atomic.Int64
}

func (w *teller) increment(ctx context.Context, c *client.Client, b *client.Bucket) error {
	ctx, cancel := context.WithTimeout(ctx, proctest.Within)
	defer cancel()
	return c.RunTransaction(ctx, func(tx *client.Tx) error {
		found, err := tx.GetAll(b, w.keys...)
		for i := range found {
			n, _ := strconv.Atoi(string(found[i].Siblings[0].Value))
			tx.Put(b, w.keys[i], fmt.Append(nil, n+1))
		}
		return err
	})
}

// The test judges the fastest of its rounds, because a busy machine may delay any one of them.
func TestTransactionsGoOnWithoutTheirCoordinator(t *testing.T) {
	t.Parallel()
	const rounds, goOnWithin = 3, 2 * time.Second
	cluster := proctest.StartPartitioned(t, 3, 8)
	c, b := cluster.Client(), rangedBucket(t, cluster, &ringdv1.BucketType{Name: "bank", Strict: true})
	tellers := make([]teller, 4)
	var isOver atomic.Bool
	var working sync.WaitGroup
	stop := func() {
		isOver.Store(true)
		working.Wait()
	}
	defer stop()
	for i := range tellers {
		w := &tellers[i]
		w.keys = []string{fmt.Sprint("a", i), fmt.Sprint("b", i)}
		for _, key := range w.keys {
			wait.For(t, "a put", func(ctx context.Context) error {
				_, err := b.Put(ctx, key, []byte("0"))
				return err
			})
		}
		working.Go(func() {
			for !isOver.Load() {
				if err := w.increment(t.Context(), c, b); err != nil {
					t.Errorf("a transaction: %v", err)
					return
				}
				w.committed.Add(1)
			}
		})
	}

	var pauses []time.Duration
	for range rounds {
		var coordinator *proctest.Process
		wait.Until(t, "joint writes commit", func() bool {
			i := slices.IndexFunc(cluster.Members, func(m *proctest.Process) bool { return metric(t, m, "ringd_transaction_joint_total") > 20 })
			if i >= 0 {
				coordinator = cluster.Members[i]
			}
			return i >= 0
		})
		killed := time.Now()
		coordinator.Kill()
		var before []int64
		for i := range tellers {
			before = append(before, tellers[i].committed.Load())
		}
		for i := range tellers { // one transaction may have committed before the kill
			wait.Until(t, "the teller goes on", func() bool { return tellers[i].committed.Load() > before[i]+1 })
		}
		pauses = append(pauses, time.Since(killed))
		coordinator.Start()
		cluster.WaitServing()
	}
	stop()
	t.Logf("all tellers went on after %v", pauses)
	if slices.Min(pauses) > goOnWithin {
		t.Errorf("transactions never went on within %v", goOnWithin)
	}
	for i := range tellers {
		for _, key := range tellers[i].keys {
			read, err := b.Get(within(t), key)
			if got, _ := read.Value(); string(got) != fmt.Sprint(tellers[i].committed.Load()) {
				t.Errorf("%s is %s (%v) after %d transactions", key, got, err, tellers[i].committed.Load())
			}
		}
	}
	for _, m := range cluster.Members {
		wait.Until(t, "no key is held", func() bool { return metric(t, m, "ringd_vnode_holds") == 0 })
	}
}
