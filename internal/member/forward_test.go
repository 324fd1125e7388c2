package member_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member forwards writes of keys that it does not own. The owner admits them like writes of its own clients.
func TestForwardedWrites(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	c.Set(t, func(s *state.Settings) { s.ReadAfter = time.Minute }) // or a busy machine sends a write to a second owner
	pair := replica.NewBucketType("pair", 2)
	pair.RequestRate = 1 // only the member that a client asks applies the rate
	c.Create(t, pair)
	first, second, other := c.Owner(3, 0), c.Owner(3, 1), c.Owner(3, 2)
	newWrite := func() replica.Write { return membertest.WriteOf(membertest.KeyIn(other, "pair", 3), "v") }
	forward := func(to *membertest.Member, w replica.Write) error {
		return membertest.FailureOf(membertest.Ask(t, other, to, 3, replica.Forward{Write: w}))
	}

	t.Run("result and error come back", func(t *testing.T) {
		w := newWrite()
		w.Return = replica.ReturnBody
		r, err := other.Write(t.Context(), w)
		expect.NoError(t, err)
		if !r.Object.Live() || !r.Context.Covers(r.Object.Siblings[0].Dot) {
			t.Errorf("result: %+v", r)
		}
		w = membertest.WriteOf(w.Key, "again")
		w.IfAbsent = true
		expect.FailsWith(t, "if absent", expect.ErrOf(other.Write(t.Context(), w)), replica.KindPrecondition)
		w.IfAbsent, w.IfExists = false, true
		expect.FailsWith(t, "if it exists, from a member of release 0.8", forward(first, w), replica.KindInvalid)
		w.Key.Type = "none"
		expect.FailsWith(t, "unknown type", forward(first, w), replica.KindNotFound)
		for range 3 {
			expect.NoError(t, forward(first, newWrite()))
		}
	})
	t.Run("a write is forwarded only once", func(t *testing.T) {
		expect.FailsWith(t, "forward", forward(second, membertest.WriteOf(membertest.KeyIn(other, "lone", 3), "v")), replica.KindNotOwner)
	})
	t.Run("the owner keeps the deadline and counts the write", func(t *testing.T) {
		held := membertest.Hold[replica.Store](t, c.Filters[second])
		result := wait.Async(func() error { return forward(first, newWrite()) })
		h := wait.Receive(t, "the copy", held)
		expect.Equal(t, "the sender's deadline holds", time.Until(h.Deadline) <= membertest.AnswerWithin, true)
		wait.Until(t, "the write is counted", func() bool { return first.Admitter.Read().UnderWay[admission.Write] == 1 })
		h.Answer(replica.StoreAnswer{Durable: true})
		expect.NoError(t, wait.Receive(t, "the result", result))
	})
	t.Run("an unawaited write is not repeated", func(t *testing.T) {
		held, w := membertest.Hold[replica.Forward](t, c.Filters[first], c.Filters[second]), newWrite()
		expect.NoError(t, other.SendThen(t.Context(), w, func() {}))
		h := wait.Receive(t, "the write", held)
		expect.Equal(t, "writes under way", other.Admitter.Read().UnderWay[admission.Write], 1)
		other.Peers.SetPeers(slices.DeleteFunc([]ring.MemberID{first.ID, second.ID}, func(id ring.MemberID) bool { return id == h.To }))
		wait.Until(t, "the write ends", func() bool { return len(other.Unawaited) == 0 || len(held) > 0 })
		expect.Equal(t, "further attempts", len(held), 0)
		membertest.Connect(t, c.Members...)
	})
	t.Run("a stopping member refuses messages", func(t *testing.T) {
		<-second.InFlight.Close()
		expect.FailsWith(t, "forward", forward(second, newWrite()), replica.KindUnavailable)
		second.Serving().Store(false)
		expect.FailsWith(t, "status", membertest.FailureOf(membertest.Ask(t, other, second, 3, replica.Status{})), replica.KindUnavailable)
	})
	t.Run("Close lets a write finish", func(t *testing.T) {
		held := membertest.Hold[replica.Store](t, c.Filters[second])
		result := wait.Async(func() error { return expect.ErrOf(first.Write(t.Context(), newWrite())) })
		h := wait.Receive(t, "the copy", held)
		began, closed := time.Now(), wait.Async(first.Close)
		wait.Until(t, "the member stops", func() bool { return expect.ErrOf(member.ReadEndpoints(first.Config.DataDir)) != nil })
		expect.Equal(t, "serving", first.Self().Serving, false)
		for range 50 { // the vnodes and the streams still work
			if (membertest.FailureOf(membertest.Ask(t, first, first, 3, replica.Status{})) != nil || membertest.Ask(t, first, other, 3, replica.Status{}) == nil) && time.Since(began) < member.StopWithin {
				t.Error("the member was closed under a request")
				break
			}
		}
		h.Answer(replica.StoreAnswer{Durable: true})
		if err := wait.Receive(t, "the result", result); err != nil && time.Since(began) < member.StopWithin {
			t.Error(err)
		}
		expect.NoError(t, wait.Receive(t, "Close", closed))
	})
}
