package membertest

import (
	"context"
	"math"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/member/maintenance"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Without calls f while some members refuse all messages of the others.
func (c *Cluster) Without(t *testing.T, f func(), away ...*Member) {
	for _, m := range away {
		c.Filters[m].Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			back.Answer(AnswerTo(env, Refusal(replica.KindUnavailable)))
			return true
		})
		defer c.Filters[m].Clear()
	}
	f()
}

// CarryOut has a maintenance runner carry out one action, and returns the outcome.
func CarryOut(ctx context.Context, t *testing.T, k *maintenance.Runner, action any) upkeep.Done {
	t.Helper()
	ended := make(chan upkeep.Done, 1)
	k.Do(ctx, upkeep.Action{ID: 42, Do: action}, func(done upkeep.Done) { ended <- done })
	done := wait.Receive(t, "the end of an action", ended)
	expect.Equal(t, "id", done.ID, 42)
	return done
}

// Filter lets a test take messages before a member receives them.
type Filter struct {
	peer.Handler
	Takes atomic.Pointer[func(replica.Envelope, peer.Answerer) bool]
}

// Receive implements peer.Handler.
func (f *Filter) Receive(env replica.Envelope, back peer.Answerer) {
	if takes := f.Takes.Load(); takes == nil || !(*takes)(env, back) {
		f.Handler.Receive(env, back)
	}
}

// Set makes the filter pass each message to takes, until Clear or the end of the test. The member
// receives only those for which takes returns false.
func (f *Filter) Set(t *testing.T, takes func(replica.Envelope, peer.Answerer) bool) {
	f.Takes.Store(&takes)
	t.Cleanup(f.Clear)
}

// Clear lets all messages pass.
func (f *Filter) Clear() { f.Takes.Store(nil) }

// Always is the count with which Refuse refuses all messages.
const Always = math.MaxInt32

// Refuse makes a filter refuse the first messages of type M. It returns a count of all messages of that type.
func Refuse[M replica.Message](t *testing.T, f *Filter, kind replica.Kind, first int32) *atomic.Int32 {
	count := new(atomic.Int32)
	f.Set(t, func(env replica.Envelope, back peer.Answerer) bool {
		if _, ok := env.Message.(M); !ok || count.Add(1) > first {
			return false
		}
		back.Answer(AnswerTo(env, Refusal(kind)))
		return true
	})
	return count
}

// Refusal returns the answer with which a test refuses a message.
func Refusal(kind replica.Kind) replica.Failure {
	return replica.Failure{Err: replica.Errorf(kind, "refused by the test")}
}

// HeldMessage is a message that a filter has taken, and that the test may answer.
type HeldMessage struct {
	replica.Envelope
	back peer.Answerer
}

// Answer answers the message in place of the member.
func (h HeldMessage) Answer(m replica.Message) { h.back.Answer(AnswerTo(h.Envelope, m)) }

// Hold makes the filters pass all messages of type M to the test.
func Hold[M replica.Message](t *testing.T, filters ...*Filter) <-chan HeldMessage {
	held := make(chan HeldMessage, 1000)
	for _, f := range filters {
		f.Set(t, func(env replica.Envelope, back peer.Answerer) bool {
			_, ok := env.Message.(M)
			if ok {
				held <- HeldMessage{env, back}
			}
			return ok
		})
	}
	return held
}

// Ask sends a message to a vnode, and returns the answer, or nil if the message was lost.
func Ask(t *testing.T, from, to *Member, p ring.PartitionID, m replica.Message) replica.Message {
	t.Helper()
	answer := make(chan replica.Message, 1)
	from.Maintenance.Do(t.Context(), upkeep.Action{Do: upkeep.Ask{To: to.ID, Partition: p, Message: m}}, func(d upkeep.Done) { answer <- d.Answer })
	return wait.Receive(t, "an answer", answer)
}

// FailureOf returns the error in an answer, or nil.
func FailureOf(answer replica.Message) error {
	if f, ok := answer.(replica.Failure); ok {
		return f.Err
	}
	return nil
}

// AnswerTo returns the envelope in which m answers a message.
func AnswerTo(env replica.Envelope, m replica.Message) replica.Envelope {
	return replica.Envelope{ID: env.ID, From: env.To, To: env.From, Epoch: env.Epoch, Partition: env.Partition, Message: m}
}
