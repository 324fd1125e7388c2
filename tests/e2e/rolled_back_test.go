package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// snapshotDisk returns a crash-consistent copy of a running member's data directory.
func snapshotDisk(t *testing.T, m *proctest.Process) string {
	t.Helper()
	wait.Until(t, "the member's start to be recorded", func() bool { return proctest.Status(t, m).StartCommitted })
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	m.Signal(syscall.SIGSTOP)
	defer m.Signal(syscall.SIGCONT)
	if err := os.CopyFS(snapshot, os.DirFS(m.Dir)); err != nil {
		t.Fatal(err)
	}
	return snapshot
}

// rollback is a cluster in which the members victim and absent lack the last writes, once victim runs on its snapshot.
type rollback struct {
	*proctest.Cluster
	t                       *testing.T
	witness, victim, absent *proctest.Process
	snapshot                string
}

const rolledBackKeys = 20

func newRollback(t *testing.T) *rollback {
	c := proctest.StartPartitioned(t, 3, 8, proctest.Host(proctest.RandomHost()))
	r := &rollback{Cluster: c, t: t, witness: c.Members[0], victim: c.Members[1], absent: c.Members[2]}
	r.ringctl("bucket-type", "create", "names", "--strict")
	wait.Until(t, "three members to vote", func() bool {
		return !slices.ContainsFunc(proctest.Status(t, r.witness).Members, func(m *ringdv1.Member) bool {
			return m.Raft != "voter" && m.Raft != "leader"
		})
	})
	r.snapshot = snapshotDisk(t, r.victim)
	r.absent.Stop()
	r.ringctl("settings", "set", "transfer_rate", "100MiB") // the victim's raft log has to acknowledge this
	db := proctest.Of(t, r.witness).Client()
	for i := range rolledBackKeys {
		for _, b := range []*client.Bucket{db.Bucket("orders"), db.BucketType("names").Bucket("users")} {
			wait.For(t, "a write", func(ctx context.Context) error {
				_, err := b.Put(ctx, fmt.Sprint(i), []byte("first"), client.Sloppy(false))
				return err
			})
		}
	}
	return r
}

func (r *rollback) ringctl(args ...string) {
	ctl := proctest.Of(r.t, r.witness).Ctl()
	wait.For(r.t, "ringctl "+strings.Join(args, " "), func(ctx context.Context) error { return ctl.Run(ctx, args...).Err })
}

// checkRebuilt checks that the victim treats its store and its log as lost, and that no write is denied.
func (r *rollback) checkRebuilt() {
	t := r.t
	db := proctest.Of(t, r.witness, r.absent).Client()
	for i := range rolledBackKeys {
		for _, b := range []*client.Bucket{db.Bucket("orders"), db.BucketType("names").Bucket("users")} {
			wait.For(t, "a read", func(ctx context.Context) error {
				_, err := b.Get(ctx, fmt.Sprint(i))
				if errors.Is(err, client.ErrNotFound) {
					t.Fatalf("key %d is not found", i)
				}
				return err
			})
		}
	}
	for _, event := range []string{"store=true", "raft_log=true", "store_incomplete"} {
		wait.Until(t, "the victim to log "+event, func() bool { return strings.Contains(r.victim.Log(), event) })
	}
}

func TestRolledBackMemberIsRebuilt(t *testing.T) {
	t.Parallel()
	for _, address := range []string{"old", "new"} {
		t.Run(address+" address", func(t *testing.T) {
			t.Parallel()
			r := newRollback(t)
			if address == "old" {
				r.victim.Kill()
				r.victim.Dir = r.snapshot
				r.victim.Start("--listen", r.victim.At.GRPC)
			} else {
				r.victim.Signal(syscall.SIGSTOP)
				r.victim = proctest.New(t, r.victim.Name, r.snapshot)
				r.victim.Start()
			}
			if log := r.victim.Log(); !strings.Contains(log, "store_incomplete") {
				t.Fatalf("the member serves as if it had all its writes:\n%s", log)
			}
			r.absent.Start()
			r.checkRebuilt()
			wait.Until(t, "the victim to vote again", func() bool { return strings.Contains(r.victim.Log(), "vote_regained") })

			// The witness still runs, and must not hold the old positions against the member.
			r.victim.Kill()
			r.victim.Start()
			if log := r.victim.Log(); strings.Contains(log, "disk_rolled_back") {
				t.Errorf("the member is rebuilt a second time:\n%s", log)
			}
		})
	}
}

// The witness answers only after the member has written past the positions that the witness has seen.
func TestRolledBackMemberMeetsItsWitnessLate(t *testing.T) {
	t.Parallel()
	r := newRollback(t)
	r.victim.Kill()
	r.witness.Signal(syscall.SIGSTOP)
	r.victim.Dir = r.snapshot
	r.victim.Start("--listen", r.victim.At.GRPC)
	r.absent.Start("--listen", r.absent.At.GRPC)
	bucket := proctest.Of(t, r.victim).Client().Bucket("later")
	for i := range 10 * rolledBackKeys {
		wait.For(t, "a write without the witness", func(ctx context.Context) error {
			_, err := bucket.Put(ctx, fmt.Sprint(i), []byte("v"))
			return err
		})
	}
	r.witness.Signal(syscall.SIGCONT)
	wait.Until(t, "the victim to restart", func() bool { return strings.Contains(r.victim.Log(), "store_incomplete") })
	r.checkRebuilt()
}

func TestSingleMemberRepeatsNoTokenAfterARollback(t *testing.T) {
	t.Parallel()
	c := proctest.StartPartitioned(t, 1, 8)
	m := c.Members[0]
	withoutType := snapshotDisk(t, m)
	c.Ctl().Must(t, "bucket-type", "create", "locks", "--strict")
	nextToken := func() uint64 {
		lock, err := coord.NewLock(within(t), c.Client().BucketType("locks").Bucket("b"), "l", coord.DefaultTTL)
		if err != nil {
			t.Fatal(err)
		}
		lease, err := lock.Lock(within(t))
		if err != nil {
			t.Fatal(err)
		}
		if err := lease.Unlock(within(t)); err != nil {
			t.Fatal(err)
		}
		return lease.Token()
	}
	first := nextToken()
	snapshot := snapshotDisk(t, m)
	m.Kill()
	m.Start()
	last := nextToken()
	m.Kill()
	m.Dir = snapshot
	m.Start()
	if token := nextToken(); token <= last {
		t.Errorf("the token is %d, and was %d before the rollback", token, last)
	}

	m.Kill()
	m.Dir = withoutType
	m.Start()
	c.Ctl().Must(t, "repair") // loads the vnodes
	c.Ctl().Must(t, "bucket-type", "create", "locks", "--strict")
	if token := nextToken(); token <= first {
		t.Errorf("the token is %d in the new bucket type, and was %d in the forgotten one", token, first)
	}
}
