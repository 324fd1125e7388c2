package alarms

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func lostStores(t *trial) {
	t.start(3)
	t.put("k", noise(10))
	losers := t.Members[1:]
	t.show(problem{
		what: "the stores of two of three owners are removed",
		cause: func() {
			for _, m := range losers {
				m.Stop()
				check(t.T, os.RemoveAll(filepath.Join(m.Dir, "store")))
			}
			for _, m := range losers {
				m.Start()
			}
		},
		mend:     func() { t.follow("data_lost", "ringctl repair incomplete") },
		raises:   []alarm{{"data_lost", "m1", "it lacks data of 8 partitions"}, {"data_lost", "m2", "it lacks data of 8 partitions"}},
		restarts: true,
	})
}

// acceptLoss does what "ringctl repair incomplete --i-accept-data-loss" does at one member.
func acceptLoss(ctx context.Context, admin ringdv1.AdminClient) error {
	progress, err := admin.RepairIncomplete(ctx, &ringdv1.RepairIncompleteRequest{AcceptDataLoss: true})
	for err == nil {
		_, err = progress.Recv()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func absentOwner(t *trial) {
	t.start(4)
	t.set("hint_bytes_max", "100KiB")
	keys := t.keysIn(0, 15)
	partition, members := t.locate(keys[0])
	owner, fallback := t.member(members[partition.Owners[2]].Name), members[partition.Fallbacks[0]].Name
	var writes *load
	t.show(problem{
		what: "an owner is killed, and the writes for it exceed `hint_bytes_max`",
		cause: func() {
			owner.Kill()
			writes = startLoad(t.T, 10, 1, func(ctx context.Context, i int) error {
				_, err := t.client.Bucket(bucket).Put(ctx, string(keys[i%len(keys)].Key), noise(10<<10), client.Overwrite())
				return err
			})
		},
		mend: func() {
			writes.stop()
			t.follow("hints_near_limit", "hint_bytes_max 200KiB")
			t.waitForMetric(fallback, alarm{name: "hints_near_limit"}, `0`)
			owner.Start()
		},
		raises: []alarm{
			{"hints_near_limit", fallback, `its hints take .* of 100 KiB.* ` + owner.Name},
			{"member_unreachable", owner.Name, "there is no connection"},
		},
		restarts: true,
	})
}

func failingComparisons(t *trial) {
	disk := t.startOnFaultyDisk(2)
	t.set("anti_entropy_every", "3s")
	var remove func()
	t.show(problem{
		what: "an owner with a full disk misses writes",
		cause: func() {
			remove = t.fill(disk, t.Members[1], 100*mib)
			admin := proctest.Admin(t.T, t.Members[1])
			wait.For(t.T, "m1 to find its disk full", func(ctx context.Context) error {
				s, err := admin.Status(ctx, &ringdv1.StatusRequest{})
				if err == nil && s.Self.Disk.GetFreeBytes() > s.Self.Disk.GetReserveBytes() {
					return fmt.Errorf("it has %v", s.Self.Disk)
				}
				return err
			})
			kv := proctest.KV(t.T, t.Members[0])
			one := &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 1}}
			for i := range 10 * partitions {
				_, err := kv.Put(within(t.T), &ringdv1.PutRequest{Key: keyOf(i), Value: noise(10), Options: &ringdv1.WriteOptions{W: one, Dw: one}})
				check(t.T, err)
			}
		},
		mend: func() { remove() },
		raises: []alarm{
			{"repair_behind", "m0", "a comparison has not succeeded .* last error"},
			{"disk_full", "m1", "are free"},
		},
		mayRaise: []string{"repair_behind"}, // each owner begins the comparisons of some partitions
	})
}

func undeletableKeys(t *trial) {
	t.start(3)
	t.show(problem{
		what: "keys expire after two of three members are killed",
		cause: func() {
			for i := range partitions {
				t.put(fmt.Sprint(i), noise(10), client.WithTTL(20*time.Second), client.W(client.All))
			}
			t.Members[1].Kill()
			t.Members[2].Kill()
		},
		mend:        func() { t.Members[1].Start(); t.Members[2].Start() },
		raises:      []alarm{{"cleanup_behind", "m0", "its deletion of expired keys has been unfinished .* m1.* m2"}},
		mayRaise:    []string{"member_unreachable", "copies_missing", "no_leader"},
		restarts:    true,
		longestWait: 30 * time.Minute,
	})
}

func deadNewOwner(t *trial) {
	t.start(3)
	m := join(t.T, t.Cluster, t.flags())
	t.show(problem{
		what:  "a new member is killed as its join is committed",
		cause: func() { m.Kill(); t.Commit() },
		mend: func() {
			t.follow("move_stalled", "ringctl cancel")
			t.waitForMetric("m0", alarm{name: "move_stalled"}, `0`)
			m.Start()
		},
		raises: []alarm{
			{"move_stalled", "", "to m3: m3 can't be reached"},
			{"member_unreachable", "m3", "there is no connection"},
		},
		restarts: true,
	})
}

func waitingScrub(t *trial) {
	t.start(3)
	t.set("scrub_every", "5s")
	m := t.Members[2]
	t.show(problem{
		what:  "scrubs wait for an owner that was killed",
		cause: func() { m.Kill() },
		mend:  func() { m.Start() },
		raises: []alarm{
			{"scrub_failing", "m0", "it has completed no scrub .* m2 can't be reached"},
			{"member_unreachable", "m2", "there is no connection"},
		},
		mayRaise: []string{"scrub_failing"},
		restarts: true,
	})
}

func slowPurge(t *trial) {
	t.start(1)
	t.set("purge_every", "5s")
	t.show(problem{
		what:   "purges take minutes at the lowest transfer_rate",
		cause:  func() { t.set("transfer_rate", "64KiB") },
		mend:   func() { t.set("transfer_rate", "64MiB") },
		raises: []alarm{{"purge_late", "m0", "its files may have values that were deleted"}},
	})
}
