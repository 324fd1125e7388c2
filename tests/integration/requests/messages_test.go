package requests_test

import (
	"context"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Requests cope with an owner that is silent, that fails, or that has another cluster state.
func TestMessagesBetweenMembers(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a, b := c.Owner(3, 1), c.Owner(3, 0)
	atB := c.Filters[b]
	read := replica.Read{Key: membertest.Key("k")}

	t.Run("the caller leaves", func(t *testing.T) {
		held := membertest.Hold[replica.Message](t, atB)
		k := membertest.KeyIn(a, "lone", 3)
		for what, request := range map[string]func(context.Context) error{
			"write": func(ctx context.Context) error { return expect.ErrOf(a.Write(ctx, membertest.WriteOf(k, "v"))) },
			"get": func(ctx context.Context) error {
				return expect.ErrOf(a.Get(ctx, replica.Get{Key: k, Options: membertest.AllOwners}))
			},
			"list": func(ctx context.Context) error {
				return expect.ErrOf(a.List(ctx, 3, replica.List{Type: k.Type, Limit: 1}, membertest.AllOwners))
			},
			"parts": func(ctx context.Context) error {
				return expect.ErrOf(a.Parts(ctx, replica.Parts{Key: k, Limit: 1}, membertest.AllOwners))
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			result := wait.Async(func() error { return request(ctx) })
			h := wait.Receive(t, what, held)
			cancel()
			expect.Equal(t, what+" has the caller's deadline", time.Until(h.Deadline) <= 30*time.Second, true)
			expect.Equal(t, what+" may be applied", expect.FailsWith(t, what, wait.Receive(t, what, result), replica.KindUnknown).MaybeApplied, what == "write")
		}
	})
	t.Run("inspect", func(t *testing.T) {
		k := membertest.KeyIn(a, "default", 3)
		inspect := func(ctx context.Context) []reports.Copy {
			copies, err := a.Inspect(ctx, k)
			expect.NoError(t, err)
			return copies
		}
		membertest.StoreAt(t, b, k)
		copies := inspect(t.Context())
		if c := copies[0]; c.Owner != b.ID || !c.Object.Live() || c.Bytes == 0 || c.Err != nil {
			t.Errorf("the owner with the key: %+v", c)
		}
		expect.Equal(t, "the owner without the key", copies[1], reports.Copy{Owner: a.ID})
		membertest.Refuse[replica.Read](t, atB, replica.KindStorage, membertest.Always)
		expect.FailsWith(t, "a broken disk", inspect(t.Context())[0].Err, replica.KindStorage)
		atB.Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			back.Answer(membertest.AnswerTo(env, replica.ReadAnswer{Object: []byte("garbage")}))
			return true
		})
		expect.Equal(t, "garbage is an error", inspect(t.Context())[0].Err != nil, true)
		membertest.Hold[replica.Read](t, atB)
		expect.FailsWith(t, "a silent owner", inspect(membertest.Cancelled())[0].Err, replica.KindUnknown)
	})
	t.Run("a refusal carries the newer state", func(t *testing.T) {
		outcome := make(chan replica.Event, 1)
		old := replica.Envelope{From: a.ID, To: b.ID, Partition: 3, Fallback: true, Deadline: time.Now().Add(time.Minute), Message: read}
		a.Coordinator.Ask(old, 7, func(e replica.Event, _ replica.Spent) { outcome <- e })
		answer := wait.Receive(t, "the refusal", outcome).(replica.Answer).Message
		expect.FailsWith(t, "an old ring", membertest.FailureOf(answer), replica.KindStaleRing)
		expect.NoError(t, expect.ErrOf(state.Decode(answer.(replica.Failure).State)))
	})

	t.Run("a member that is behind catches up", func(t *testing.T) {
		empty, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 2})
		expect.NoError(t, err)
		var newer *state.State
		wait.Until(t, "b has asked the leader, a", func() bool {
			a, b = b, a
			newer, err = b.Coordinator.WithOwners(t.Context(), &state.State{Ring: empty})
			return replica.KindOf(err) != replica.KindUnavailable && b.Roles()[a.ID] == "leader"
		})
		expect.NoError(t, err)
		expect.Equal(t, "has owners", newer.Ring.HasOwners(), true)

		// The raft log does not have the following states, so b gets them only by asking.
		next, err := a.State().Apply(state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))})
		expect.NoError(t, err)
		membertest.Adopt(t, next, a)
		expect.NoError(t, expect.ErrOf(b.BucketType(t.Context(), "new")))
		epoch := next.Ring.Epoch()
		epoch.Number++
		next.Version++
		next.Ring, err = next.Ring.WithEpoch(epoch)
		expect.NoError(t, err)
		membertest.Adopt(t, next, a)
		if answer, ok := membertest.Ask(t, a, b, 3, read).(replica.ReadAnswer); !ok {
			t.Errorf("a read with a newer ring: %+v", answer)
		}
	})
}
