package request

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestDropFailsOnlyWhenItStalls(t *testing.T) {
	down := replica.Errorf(replica.KindUnavailable, "down")
	for name, c := range map[string]struct {
		failures int
		each     time.Duration
		err      error
		succeeds bool
	}{
		"long attempts are interrupted": {3, time.Hour, down, true},
		"the owners are down":           {1000, 0, down, false},
		"the owners are silent":         {5, 15 * time.Second, down, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := retryDropStep(t.Context(), func() error {
				if c.failures == 0 {
					return nil
				}
				c.failures--
				time.Sleep(c.each)
				return c.err
			})
			if (err == nil) != c.succeeds {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// renewing is a member at which a client writes a key again just before each of the next deletions of it.
type renewing struct {
	*owners
	renewals int
}

func (r *renewing) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if w.Delete && r.renewals > 0 {
		r.renewals--
		must(r.owners.Write(ctx, replica.Write{Key: w.Key, Value: []byte("renewed"), Request: checks.NewRequestID()}))
	}
	return r.owners.Write(ctx, w)
}

func TestStrictKeyThatChangesMeanwhileIsDeletedOrReported(t *testing.T) {
	strict := replica.NewBucketType("strict", 3)
	strict.Linearizable = true
	strict.SetSloppy(false)
	k := replica.Key{Type: strict.Name, Bucket: "b", Key: "session"}
	for renewals, wantsDeleted := range map[int]bool{2: true, 1 << 20: false} {
		synctest.Test(t, func(t *testing.T) {
			m := &renewing{newOwners(t, replica.DataType{}, strict), renewals}
			core := New(m, nil)
			defer core.Close()
			must(m.Write(t.Context(), replica.Write{Key: k, Value: []byte("first"), Request: checks.NewRequestID()}))
			_, err := core.deleteKeys(t.Context(), strict, []byte(k.Bucket), [][]byte{[]byte(k.Key)})
			equal(t, "the deletion has succeeded", err == nil, wantsDeleted)
			equal(t, "the key has a value", must(m.Get(t.Context(), replica.Get{Key: k})).Object.Live(), !wantsDeleted)
		})
	}
}

// follower is a member whose commands reach the leader, but whose own state lags behind.
type follower struct {
	*owners
	// isClosed says whether the leader has closed the bucket type.
	isClosed bool
	// commands counts the commands that the leader has got.
	commands int
	// lonelyBucket, if not empty, is a bucket that only one owner has.
	lonelyBucket string
}

func (f *follower) Change(_ context.Context, change func(*state.State) (state.Command, error)) error {
	command, err := change(f.state)
	if err != nil {
		return err
	}
	f.commands++
	f.isClosed = !command.CloseBucketType.Reopen
	return errLost
}

func (f *follower) List(_ context.Context, _ ring.PartitionID, _ replica.List, o replica.Options) (quorum.List, error) {
	if f.lonelyBucket == "" || o.R != replica.All {
		return quorum.List{Done: true}, nil
	}
	return quorum.List{Names: []string{f.lonelyBucket}, Done: true}, nil
}

// deleteType tries to delete a new bucket type, which has to be empty.
func (f *follower) deleteType(t *testing.T) error { return f.deleteTypeAt(t, f) }

// deleteTypeAt is deleteType for a member that embeds f.
func (f *follower) deleteTypeAt(t *testing.T, m Member) error {
	f.owners = newOwners(t, replica.DataType{}, replica.NewBucketType("t", 3))
	core := New(m, nil)
	defer core.Close()
	_, err := core.deleteBucketType(t.Context(), &ringdv1.DeleteBucketTypeRequest{BucketType: "t"})
	return err
}

// The answer is lost if the client hangs up while the leader closes the type.
func TestTypeIsReopenedIfItsClosingGetsNoAnswer(t *testing.T) {
	var f follower
	err := f.deleteType(t)
	if err != errLost {
		t.Errorf("the deletion has returned %v", err)
	}
	if f.isClosed {
		t.Error("the type stays closed")
	}
}

// racedDeleter is a member at which a key appears once its type is closed.
type racedDeleter struct {
	follower
	// spread is the state that the other members have.
	spread *state.State
}

func (r *racedDeleter) Change(_ context.Context, change func(*state.State) (state.Command, error)) error {
	command, err := change(r.state)
	if err != nil {
		return err
	}
	r.state, err = r.state.Apply(command)
	r.lonelyBucket = "b"
	return err
}

func (r *racedDeleter) Spread() { r.spread = r.state }

func TestAllMembersLearnOfAReopenedTypeBeforeTheRefusal(t *testing.T) {
	var r racedDeleter
	err := r.deleteTypeAt(t, &r)
	if replica.KindOf(err) != replica.KindPrecondition {
		t.Errorf("the deletion has returned %v", err)
	}
	if r.spread != r.state || len(r.state.ClosedTypes) > 0 {
		t.Errorf("the other members have got the state %+v", r.spread)
	}
}

func TestKeyAtOneOwnerKeepsItsTypeOpen(t *testing.T) {
	f := follower{lonelyBucket: "b"}
	err := f.deleteType(t)
	if replica.KindOf(err) != replica.KindPrecondition || f.commands > 0 {
		t.Errorf("the deletion has returned %v after %d commands", err, f.commands)
	}
}
