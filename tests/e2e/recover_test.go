package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// follows waits until a member is in a recovery generation and knows its leader.
func follows(t *testing.T, p *proctest.Process, generation uint64) {
	t.Helper()
	wait.For(t, fmt.Sprintf("%s to follow generation %d", p.Name, generation), func(ctx context.Context) error {
		s, err := proctest.Admin(t, p).Status(ctx, &ringdv1.StatusRequest{})
		if err == nil && (s.Epoch.GetGeneration() != generation || s.Leader == "") {
			err = fmt.Errorf("ring %v, leader %q", s.Epoch, s.Leader)
		}
		return err
	})
}

// TestRecover: three of five are killed, for good but for one. At one of the two that
// are left a person begins a new generation; the one that comes back follows it, the
// lost ones are removed, and what the others had is there.
func TestRecover(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 5)
	b := c.Client().Bucket("b")
	every(t, 0, 50, func(ctx context.Context, key string) error {
		_, err := b.Put(ctx, key, []byte("v"), client.W(client.All))
		return err
	})
	recoverAt := func(p *proctest.Process) (string, error) {
		r := proctest.NewCtl(t).Run(t.Context(), "--addr", p.At.GRPC, "recover", "--i-accept-data-loss")
		return r.Output(), r.Err
	}
	if out, err := recoverAt(c.Members[3]); err == nil || !strings.Contains(out, "have a leader") {
		t.Errorf("with a leader: %v\n%s", err, out)
	}
	for _, m := range c.Members[:3] {
		m.Kill()
	}
	back := c.Members[2]
	c.Members = c.Members[3:]
	wait.For(t, "the loss of the leader to be noticed", func(context.Context) error {
		for _, m := range c.Members {
			if s := proctest.Status(t, m); s.Leader != "" {
				return fmt.Errorf("%s leads", s.Leader)
			}
		}
		return nil
	})
	out, err := recoverAt(c.Members[0])
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	mustSay(t, out, "Recovery generation 2 has begun at m3", "reached: m4")
	for _, m := range c.Members {
		follows(t, m, 2)
		mustSay(t, m.Log(), "a recovery began a new generation")
	}
	back.Start()
	follows(t, back, 2)
	c.Members = append(c.Members, back)
	c.WaitServing()
	lossy(t, c.Members[1], change("m0", ringdv1.MemberChange_REMOVE), change("m1", ringdv1.MemberChange_REMOVE))
	settled(t, c.Members[1], c.Members...)
	even(t, c.Members[0], "m2", "m3", "m4")
	// Each partition had one owner at least among those that are left.
	b = c.Client().Bucket("b")
	every(t, 0, 50, func(ctx context.Context, key string) error {
		_, err := b.Get(ctx, key)
		return err
	})
	agree(t, c.Members[0])
}

// TestFeedsAfterRecovery: a recovery that may have undone writes of strict keys refuses the readers of
// their feeds. Other readers continue.
func TestFeedsAfterRecovery(t *testing.T) {
	t.Parallel()
	const strict, plain = "strict", "plain"
	cluster := proctest.StartPartitioned(t, 3, 8)
	first, last := cluster.Members[0], cluster.Members[2]
	hour := durationpb.New(time.Hour)
	createType(t, proctest.Admin(t, first), &ringdv1.BucketType{Name: strict, Strict: true, FeedRetention: hour})
	createType(t, proctest.Admin(t, first), &ringdv1.BucketType{Name: plain, FeedRetention: hour})
	c := cluster.Client()

	catchUp := func(ctx context.Context, bucketType string, options ...client.ChangesOption) (client.Position, error) {
		for batch, err := range c.Changes(ctx, c.BucketType(bucketType).Bucket("b"), options...) {
			if err != nil || batch.CaughtUp {
				return batch.Position, err
			}
		}
		return client.Position{}, errors.New("the feed has ended")
	}
	reads := func(bucketType string, options ...client.ChangesOption) (at client.Position) {
		t.Helper()
		wait.For(t, "the reader to catch up", func(ctx context.Context) (err error) {
			at, err = catchUp(ctx, bucketType, options...)
			return err
		})
		return at
	}
	recoverAt := func(m *proctest.Process) (printed string) {
		t.Helper()
		wait.For(t, "the recovery", func(context.Context) error { // it takes longer than an attempt's context allows
			result := proctest.NewCtl(t).Run(t.Context(), "--addr", m.At.GRPC, "recover", "--i-accept-data-loss")
			printed = result.Stdout
			return result.Err
		})
		return printed
	}
	allFollow := func(generation uint64) {
		t.Helper()
		for _, m := range cluster.Members {
			follows(t, m, generation)
		}
		c = cluster.Client() // a member gets new ports at each start
	}
	inGroup := client.InGroup("g")
	inStrict, inPlain := client.From(reads(strict)), client.From(reads(plain))
	reads(strict, inGroup)
	reads(plain, inGroup)

	// All members lose their raft logs, and the recovery reaches them all.
	for _, m := range cluster.Members {
		m.Stop()
	}
	for _, m := range cluster.Members {
		if err := os.RemoveAll(filepath.Join(m.Dir, "raft")); err != nil {
			t.Fatal(err)
		}
		m.Start("--join", strings.Join(cluster.Addrs(), ","))
	}
	if printed := recoverAt(first); strings.Contains(printed, "feeds") {
		t.Errorf("a recovery that resets no feed prints %q", printed)
	}
	allFollow(2)
	reads(strict, inStrict)
	reads(strict, inGroup)

	// Two members are out of reach during the next recovery.
	for _, m := range cluster.Members[:2] {
		m.Kill()
	}
	mustSay(t, recoverAt(last), "their readers have to start over: strict.\n")
	for _, m := range cluster.Members[:2] {
		m.Start("--join", last.At.GRPC)
	}
	allFollow(3)
	reads(plain, inPlain)
	reads(plain, inGroup)
	for _, option := range []client.ChangesOption{inStrict, inGroup} {
		wait.For(t, "the reader to be refused", func(ctx context.Context) error {
			_, err := catchUp(ctx, strict, option)
			if errors.Is(err, client.ErrPrecondition) && strings.Contains(err.Error(), "reset by a recovery") {
				return nil
			}
			return fmt.Errorf("the reader got %v", err)
		})
	}
	wait.For(t, "the group to be deleted", func(ctx context.Context) error {
		_, err := c.DeleteGroup(ctx, c.BucketType(strict).Bucket("b"), "g")
		return err
	})
	reads(strict, inGroup)
}

// TestRecoverAtARemovedMember: after a power failure, the host of a replaced member boots first. Its status
// advises no recovery, and one that is run all the same changes nothing for the cluster.
func TestRecoverAtARemovedMember(t *testing.T) {
	t.Parallel()
	c := diskCluster{t, proctest.StartWith(t, 4, keepsAddress, proctest.Args("--alarm-patience=0.02"))}
	removed := c.Members[3]
	removed.Kill()
	c.Members = c.Members[:3]
	c.eventually("remove m3", "staged")
	c.eventually("commit --yes", "Committed")
	settled(t, c.Members[0], c.Members...)
	c.run("bucket-type create money --strict")
	c.run("put --bucket-type money accounts alice 100")
	for _, m := range c.Members {
		m.Kill()
	}

	removed.Start()
	alone := diskCluster{t, proctest.Of(t, removed)}
	alone.eventually("status", "may have been removed")
	if status := alone.Ctl().Run(t.Context(), "status").Output(); strings.Contains(status, "ringctl recover") {
		t.Errorf("the status advises a recovery:\n%s", status)
	}
	alone.eventually("recover --i-accept-data-loss", "generation 2")
	for _, m := range c.Members {
		m.Start()
	}
	wait.Until(t, "the removed member exits", func() bool { return strings.Contains(removed.Log(), "was removed from the cluster") })
	for _, m := range c.Members {
		follows(t, m, 1)
	}
	c.eventually("get --bucket-type money accounts alice", "100")
}
