//go:build nightly

package everything

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/tests/everything/aging"
)

const (
	agedPartitions = 32
	droppedBuckets = 1000
	// typesWithGroups of the deleted bucket types are really created, read by a group, and deleted.
	typesWithGroups = 5
)

// threeYears is what the aged cluster has been through, besides droppedBuckets.
var threeYears = aging.History{Crashes: 500, ReplacedMembers: 30, Gateways: 3000, DeletedTypes: 1000 - typesWithGroups}

// TestAge counts what a young cluster costs, gives it a long history, and counts again. Then it uses all features.
func TestAge(t *testing.T) {
	w := emptyWorld(t, release(proctest.Build(t, "", shopPackage, "./cmd/ringctl")))
	t.Setenv("SHOP_SERVICES", "none") // their polls for timers would count for the requests
	w.startCluster(3, agedPartitions)
	w.createAccounts()
	w.connect()
	w.createAgeTypes()
	young := w.countAgeCosts("young")
	aged := w.age(threeYears)
	old := w.countAgeCosts("old")
	step := func(name string, test func(*world)) {
		t.Run(name, func(t *testing.T) {
			own := *w
			own.t = t
			test(&own)
		})
	}
	step("costs", func(w *world) { w.compareAgeCosts(young, old) })
	step("what has left is forgotten", func(w *world) { w.checkForgotten(aged) })
	step("read-modify-write behind nginx", func(w *world) { w.modifyBehindNginx(aged) })
	step("resuming a feed behind nginx", (*world).resumeBehindNginx)
	step("all features", (*world).useFeaturesAcrossACrash)
}

func (w *world) useFeaturesAcrossACrash() {
	w.t.Setenv("SHOP_SERVICES", "")
	restartAll(w)
	w.setUpFeatures()
	w.mustAll("storing", usage.store)
	w.mustAll("in the aged cluster", usage.check)
	restartAll(w)
	w.mustAll("after one more crash", usage.check)
}

// age gives the cluster a history. Dropped buckets are cheap enough to be real, and the rest is seeded.
func (w *world) age(h aging.History) *aging.Aged {
	unused, err := process.FreeAddresses(proctest.RandomHost(), 2)
	w.must(err)
	h.GRPC, h.Gossip = unused[0], unused[1]
	var dirs []string
	for _, m := range w.Members {
		m.Stop()
		dirs = append(dirs, m.Dir)
	}
	aged, err := h.Write(dirs)
	w.must(err)
	w.restart(w.Members...)
	w.ctl("recover", "--i-accept-data-loss")
	w.t.Log("the seeded cluster runs")
	w.dropBuckets()
	w.deleteTypesWithGroups()
	return aged
}

func (w *world) dropBuckets() {
	const writers = 8
	var running sync.WaitGroup
	errs := make([]error, writers)
	for writer := range writers {
		running.Go(func() {
			for i := writer; i < droppedBuckets && errs[writer] == nil; i += writers {
				b := w.admin.Bucket(fmt.Sprint("dropped-", i))
				ctx, cancel := context.WithTimeout(w.t.Context(), proctest.Within)
				errs[writer] = wait.Poll(ctx, askEvery, func() error {
					_, err := b.Put(ctx, kept, []byte("v"), client.Overwrite())
					return errors.Join(err, b.Drop(ctx))
				})
				cancel()
			}
		})
	}
	running.Wait()
	w.must(errors.Join(errs...))
}

func (w *world) deleteTypesWithGroups() {
	for i := range typesWithGroups {
		name := fmt.Sprint("deleted-", i)
		w.agree("bucket-type", "create", name, "--feed")
		wait.Limits{Attempt: proctest.Within}.For(w.t, "a group to catch up", func(ctx context.Context) error {
			for _, err := range w.admin.Changes(ctx, w.admin.BucketType(name).Bucket("shop"), client.InGroup("indexer"), client.UntilCaughtUp()) {
				if err != nil {
					return err
				}
			}
			return nil
		})
		w.agree("bucket-type", "delete", name, "--yes")
	}
}

func (w *world) checkForgotten(aged *aging.Aged) {
	// The groups are surveyed once a minute.
	wait.Limits{Within: 3 * proctest.Within}.For(w.t, "the keys of deleted types' groups to be removed", func(ctx context.Context) error {
		for key, err := range w.admin.BucketType("feed-groups").Bucket("indexer").Keys(ctx) {
			if err != nil || strings.HasPrefix(key, "deleted-") {
				return errors.Join(err, fmt.Errorf("the key %q is left", key))
			}
		}
		groups, err := w.admin.Groups(ctx)
		return errors.Join(err, same("the groups", groups, "[]"))
	})
	for _, m := range w.Members {
		wait.For(w.t, m.Name+" to forget the departed members", func(context.Context) error {
			n, err := aged.DepartedPeers(m.Dir)
			return errors.Join(err, same("their addresses", n, 0))
		})
	}
}
