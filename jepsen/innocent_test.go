//go:build nightly

package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

var (
	restartRounds = flag.Int("restarts.rounds", 100, "how often TestNoInnocentMemberIsRebuilt ends members")
	restartSeed   = flag.Uint64("restarts.seed", 1, "the seed of TestNoInnocentMemberIsRebuilt")
)

// restartRun is a cluster of three members on disks that can lose power, with clients that write all the time.
type restartRun struct {
	*cluster.Cluster
	t     *testing.T
	disks map[*cluster.Member]*faultfs.FS
	acked atomic.Int64
}

// TestNoInnocentMemberIsRebuilt ends members in every honest way. None may be taken for rolled back.
func TestNoInnocentMemberIsRebuilt(t *testing.T) {
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and /dev/fuse")
	}
	r := startRestartRun(t)
	rng := rand.New(rand.NewPCG(*restartSeed, 0))
	counts := map[string]int{}
	for round := range *restartRounds {
		members := r.Members()
		rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		members = members[:1+rng.IntN(3)]
		how := []string{"kill", "power loss", "stop"}[rng.IntN(3)]
		loss := faultfs.Loss{Some: rng.IntN(2) == 0, Seed: rng.Uint64()}
		heal := func() {}
		if rng.IntN(4) == 0 {
			heal = r.slowSyncs()
			counts["slow syncs"]++
		}
		r.awaitWrites()
		r.each(members, func(m *cluster.Member) error { return r.end(m, how, loss) })
		heal()
		r.each(members, func(m *cluster.Member) error { return m.Start(t.Context()) })
		counts[fmt.Sprintf("%s of %d", how, len(members))]++
		for _, m := range r.Members() {
			for _, event := range []string{"disk_rolled_back", "store_incomplete", "raft_log_damaged"} {
				if log := r.logOf(m); bytes.Contains(log, []byte(event)) {
					t.Fatalf("round %d, %s of %d: %s has logged %s:\n%s", round, how, len(members), m.Name, event, log)
				}
			}
		}
	}
	t.Logf("no member was rebuilt in %d rounds with %d acknowledged writes: %v", *restartRounds, r.acked.Load(), counts)

	// The witnesses were awake: they find a disk that has lied about its syncs.
	liar := r.Members()[0]
	r.disks[liar].Lie("store", "store/*")
	r.awaitWrites()
	r.awaitWrites()
	r.each([]*cluster.Member{liar}, func(m *cluster.Member) error { return r.end(m, "power loss", faultfs.Loss{}) })
	r.each([]*cluster.Member{liar}, func(m *cluster.Member) error { return m.Start(t.Context()) })
	wait.Until(t, "the lying disk to be found", func() bool { return bytes.Contains(r.logOf(liar), []byte("disk_rolled_back")) })
}

func startRestartRun(t *testing.T) *restartRun {
	r := &restartRun{t: t, disks: map[*cluster.Member]*faultfs.FS{}}
	dir, began := t.TempDir(), time.Now()
	var mounting sync.Mutex
	mount := func(_ context.Context, m *cluster.Member) (func() error, error) {
		mounting.Lock()
		defer mounting.Unlock()
		disk, err := faultfs.Mount(m.Dir, m.Dir+".disk")
		if err != nil {
			return nil, err
		}
		r.disks[m] = disk
		return disk.Close, nil
	}
	r.Cluster = cluster.New(cluster.Config{
		Program: proctest.Binary(t, "ringd"), Data: filepath.Join(dir, "data"), Logs: filepath.Join(dir, "logs"),
		Members: 3, Replicas: 3, Partitions: 8, IsSlow: true, Hooks: []cluster.Hook{mount},
		Args: []string{"--memory", "512MiB"}, Since: func() time.Duration { return time.Since(began) },
	})
	t.Cleanup(func() { r.must(r.Close()) })
	r.must(r.Start(t.Context()))
	var writers sync.WaitGroup
	for _, m := range r.Members() {
		db, err := client.Dial(t.Context(), m.Addr())
		r.must(err)
		t.Cleanup(func() { _ = db.Close() })
		writers.Go(func() { r.write(db.Bucket(m.Name)) })
	}
	t.Cleanup(writers.Wait)
	return r
}

func (r *restartRun) write(b *client.Bucket) {
	pace := time.Tick(10 * time.Millisecond)
	for i := 0; r.t.Context().Err() == nil; i++ {
		<-pace
		ctx, cancel := context.WithTimeout(r.t.Context(), 3*time.Second)
		if _, err := b.Put(ctx, fmt.Sprint(i), make([]byte, 1000)); err == nil {
			r.acked.Add(1)
		}
		cancel()
	}
}

func (r *restartRun) awaitWrites() {
	enough := r.acked.Load() + 12
	wait.Until(r.t, "writes to be acknowledged", func() bool { return r.acked.Load() >= enough })
}

func (r *restartRun) slowSyncs() (heal func()) {
	var heals []func()
	for _, disk := range r.disks {
		heal, err := disk.Inject(faultfs.Fault{Ops: faultfs.Sync, Delay: liveness.SlowSync})
		r.must(err)
		heals = append(heals, heal)
	}
	return func() {
		for _, heal := range heals {
			heal()
		}
	}
}

func (r *restartRun) end(m *cluster.Member, how string, loss faultfs.Loss) error {
	if how == "stop" {
		if err := m.Stop(); err != nil {
			r.t.Log("the stop is not clean:", err)
		}
	}
	m.Kill()
	if how != "power loss" {
		return nil
	}
	r.disks[m].Lie()
	return r.disks[m].Crash(loss)
}

func (r *restartRun) each(members []*cluster.Member, do func(*cluster.Member) error) {
	var all sync.WaitGroup
	errs := make([]error, len(members))
	for i, m := range members {
		all.Go(func() { errs[i] = do(m) })
	}
	all.Wait()
	r.must(errors.Join(errs...))
}

func (r *restartRun) logOf(m *cluster.Member) []byte {
	log, err := m.Log()
	r.must(err)
	return log
}

func (r *restartRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
