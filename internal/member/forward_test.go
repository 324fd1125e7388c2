package member

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A member forwards writes of keys that it does not own. The owner admits them like writes of its own clients.
func TestForwardedWrites(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.set(t, func(s *state.Settings) { s.ReadAfter = time.Minute }) // or a busy machine sends a write to a second owner
	pair := replica.NewBucketType("pair", 2)
	pair.RequestRate = 1 // only the member that a client asks applies the rate
	c.create(t, pair)
	first, second, other := c.owner(3, 0), c.owner(3, 1), c.owner(3, 2)
	newWrite := func() replica.Write { return writeOf(keyIn(other, "pair", 3), "v") }
	forward := func(to *Member, w replica.Write) error {
		return failureOf(ask(t, other, to, 3, replica.Forward{Write: w}))
	}

	t.Run("result and error come back", func(t *testing.T) {
		w := newWrite()
		w.Return = replica.ReturnBody
		r, err := other.Write(t.Context(), w)
		must(t, err)
		if !r.Object.Live() || !r.Context.Covers(r.Object.Siblings[0].Dot) {
			t.Errorf("result: %+v", r)
		}
		w = writeOf(w.Key, "again")
		w.IfAbsent = true
		failsWith(t, "if absent", errOf(other.Write(t.Context(), w)), replica.KindPrecondition)
		w.IfAbsent, w.IfExists = false, true
		failsWith(t, "if it exists, from a member of release 0.8", forward(first, w), replica.KindInvalid)
		w.Key.Type = "none"
		failsWith(t, "unknown type", forward(first, w), replica.KindNotFound)
		for range 3 {
			must(t, forward(first, newWrite()))
		}
	})
	t.Run("a write is forwarded only once", func(t *testing.T) {
		failsWith(t, "forward", forward(second, writeOf(keyIn(other, "lone", 3), "v")), replica.KindNotOwner)
	})
	t.Run("the owner keeps the deadline and counts the write", func(t *testing.T) {
		held := hold[replica.Store](t, c.filters[second])
		result := async(func() error { return forward(first, newWrite()) })
		h := receive(t, "the copy", held)
		equal(t, "the sender's deadline holds", time.Until(h.Deadline) <= answerWithin, true)
		wait.Until(t, "the write is counted", func() bool { return first.admitter.Read().UnderWay[admission.Write] == 1 })
		h.answer(replica.StoreAnswer{Durable: true})
		must(t, receive(t, "the result", result))
	})
	t.Run("an unawaited write is not repeated", func(t *testing.T) {
		held, w := hold[replica.Forward](t, c.filters[first], c.filters[second]), newWrite()
		must(t, other.SendThen(t.Context(), w, func() {}))
		h := receive(t, "the write", held)
		equal(t, "writes under way", other.admitter.Read().UnderWay[admission.Write], 1)
		other.peers.SetPeers(slices.DeleteFunc([]ring.MemberID{first.dir.ID(), second.dir.ID()}, func(id ring.MemberID) bool { return id == h.To }))
		wait.Until(t, "the write ends", func() bool { return len(other.unawaited) == 0 || len(held) > 0 })
		equal(t, "further attempts", len(held), 0)
		connect(t, c.members...)
	})
	t.Run("a stopping member refuses messages", func(t *testing.T) {
		<-second.inFlight.Close()
		failsWith(t, "forward", forward(second, newWrite()), replica.KindUnavailable)
		second.serving.Store(false)
		failsWith(t, "status", failureOf(ask(t, other, second, 3, replica.Status{})), replica.KindUnavailable)
	})
	t.Run("Close lets a write finish", func(t *testing.T) {
		held := hold[replica.Store](t, c.filters[second])
		result := async(func() error { return errOf(first.Write(t.Context(), newWrite())) })
		h := receive(t, "the copy", held)
		began, closed := time.Now(), async(first.Close)
		wait.Until(t, "the member stops", func() bool { return errOf(ReadEndpoints(first.config.DataDir)) != nil })
		equal(t, "serving", first.Self().Serving, false)
		for range 50 { // the vnodes and the streams still work
			if (failureOf(ask(t, first, first, 3, replica.Status{})) != nil || ask(t, first, other, 3, replica.Status{}) == nil) && time.Since(began) < stopWithin {
				t.Error("the member was closed under a request")
				break
			}
		}
		h.answer(replica.StoreAnswer{Durable: true})
		if err := receive(t, "the result", result); err != nil && time.Since(began) < stopWithin {
			t.Error(err)
		}
		must(t, receive(t, "Close", closed))
	})
}
