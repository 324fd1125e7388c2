package member

import (
	"context"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// checkEnvelope checks a message that a member has sent to a fallback for partition 3.
func checkEnvelope(t *testing.T, h heldMessage, from *Member, within time.Duration) {
	t.Helper()
	if h.From != from.dir.ID() || h.Epoch != from.State().Ring.Epoch() || h.Partition != 3 || !h.Fallback ||
		h.Deadline.IsZero() || time.Until(h.Deadline) > within {
		t.Errorf("envelope: %+v", h.Envelope)
	}
}

// Requests cope with an owner that is silent, that fails, or that has another cluster state.
func TestMessagesBetweenMembers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.owner(3, 1), c.owner(3, 0)
	atB := c.filters[b]
	read := replica.Read{Key: key("k")}

	t.Run("the caller leaves", func(t *testing.T) {
		held := hold[replica.Message](t, atB)
		k := keyIn(a, "lone", 3)
		for what, request := range map[string]func(context.Context) error{
			"write": func(ctx context.Context) error { return errOf(a.Write(ctx, writeOf(k, "v"))) },
			"get":   func(ctx context.Context) error { return errOf(a.Get(ctx, replica.Get{Key: k, Options: allOwners})) },
			"list": func(ctx context.Context) error {
				return errOf(a.List(ctx, 3, replica.List{Type: k.Type, Limit: 1}, allOwners))
			},
			"parts": func(ctx context.Context) error {
				return errOf(a.Parts(ctx, replica.Parts{Key: k, Limit: 1}, allOwners))
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			result := async(func() error { return request(ctx) })
			h := receive(t, what, held)
			cancel()
			equal(t, what+" has the caller's deadline", time.Until(h.Deadline) <= 30*time.Second, true)
			equal(t, what+" may be applied", failsWith(t, what, receive(t, what, result), replica.KindUnknown).MaybeApplied, what == "write")
		}
	})
	t.Run("inspect", func(t *testing.T) {
		k := keyIn(a, "default", 3)
		inspect := func(ctx context.Context) []admin.Copy {
			copies, err := a.Inspect(ctx, k)
			must(t, err)
			return copies
		}
		storeAt(t, b, k)
		copies := inspect(t.Context())
		if c := copies[0]; c.Owner != b.dir.ID() || !c.Object.Live() || c.Bytes == 0 || c.Err != nil {
			t.Errorf("the owner with the key: %+v", c)
		}
		equal(t, "the owner without the key", copies[1], admin.Copy{Owner: a.dir.ID()})
		refuse[replica.Read](t, atB, replica.KindStorage, always)
		failsWith(t, "a broken disk", inspect(t.Context())[0].Err, replica.KindStorage)
		atB.set(t, func(env replica.Envelope, back peer.Answerer) bool {
			back.Answer(answerTo(env, replica.ReadAnswer{Object: []byte("garbage")}))
			return true
		})
		equal(t, "garbage is an error", inspect(t.Context())[0].Err != nil, true)
		hold[replica.Read](t, atB)
		failsWith(t, "a silent owner", inspect(cancelled())[0].Err, replica.KindUnknown)
	})
	t.Run("a refusal carries the newer state", func(t *testing.T) {
		outcome := make(chan replica.Event, 1)
		old := replica.Envelope{From: a.dir.ID(), To: b.dir.ID(), Partition: 3, Fallback: true, Deadline: time.Now().Add(time.Minute), Message: read}
		a.coord.Ask(old, 7, func(e replica.Event, _ replica.Spent) { outcome <- e })
		answer := receive(t, "the refusal", outcome).(replica.Answer).Message
		failsWith(t, "an old ring", failureOf(answer), replica.KindStaleRing)
		must(t, errOf(state.Decode(answer.(replica.Failure).State)))
	})

	t.Run("a member that is behind catches up", func(t *testing.T) {
		empty, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 2})
		must(t, err)
		var newer *state.State
		wait.Until(t, "b has asked the leader, a", func() bool {
			a, b = b, a
			newer, err = b.coord.WithOwners(t.Context(), &state.State{Ring: empty})
			return replica.KindOf(err) != replica.KindUnavailable && b.Roles()[a.dir.ID()] == "leader"
		})
		must(t, err)
		equal(t, "has owners", newer.Ring.HasOwners(), true)

		// The raft log does not have the following states, so b gets them only by asking.
		next, err := a.State().Apply(state.Command{CreateBucketType: new(replica.NewBucketType("new", 1))})
		must(t, err)
		adopt(t, next, a)
		must(t, errOf(b.BucketType(t.Context(), "new")))
		epoch := next.Ring.Epoch()
		epoch.Number++
		next.Version++
		next.Ring, err = next.Ring.WithEpoch(epoch)
		must(t, err)
		adopt(t, next, a)
		if answer, ok := ask(t, a, b, 3, read).(replica.ReadAnswer); !ok {
			t.Errorf("a read with a newer ring: %+v", answer)
		}
	})
}
