package readbatch

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

var now = time.UnixMilli(1000)

// configOf has n owners of all keys. The members with lower numbers are nearer, and those that are down can't be asked.
func configOf(t *testing.T, n int, self byte, down ...byte) Config {
	var owners []ring.MemberID
	for i := range n {
		owners = append(owners, ring.MemberID{byte(n - i)})
	}
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: n})
	if err == nil {
		r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 2}, slices.Repeat([][]ring.MemberID{owners}, r.Partitions()))
	}
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Self: ring.MemberID{self}, Ring: r, Type: replica.NewStrictBucketType("s", n), Majority: n/2 + 1, BytesMax: 1 << 20,
		Reach: func(id ring.MemberID) (time.Duration, bool) {
			return time.Duration(id[0]), !slices.Contains(down, id[0])
		},
	}
}

func keyOf(i int) replica.Key { return replica.Key{Type: "s", Bucket: "b", Key: fmt.Sprint(i)} }

// answerOf returns the answer of a vnode that has voted for a state with the ballot b, after change.
func answerOf(b causal.Ballot, class int, change func(*causal.Sibling)) replica.ReadAnswer {
	s := causal.Sibling{Dot: b.Dot(class), Value: []byte{byte(b)}, ValueSize: 1, State: &causal.State{Version: b, Voted: true}}
	change(&s)
	o := causal.Object{Context: causal.Ballots{Accepted: b}.Vector(class), Siblings: []causal.Sibling{s}}
	return replica.ReadAnswer{Object: causal.AppendObject(nil, o), Context: o.Context, Voted: o.HasVote()}
}

// A world says what the vnode of each member has of each key.
type world func(ring.MemberID, replica.Key) replica.Message

func (w world) ask(to ring.MemberID, m replica.Read) replica.Message {
	answer := w(to, m.Key)
	if a, ok := answer.(replica.ReadAnswer); ok && !m.Full {
		a.Object = nil
		return a
	}
	return answer
}

// drive answers the legs in the given order.
func (w world) drive(c *Batch, order ...int) (outcomes []KeyOutcome) {
	for _, i := range order {
		request, answer := &c.Requests[i], replica.ReadsAnswer{}
		for k := range request.Message.Keys {
			answer.Reports = append(answer.Reports, ReportOf(&request.Message, w.ask(request.To, ReadOf(&request.Message, k))))
		}
		outcomes = append(outcomes, c.Take(i, answer, now.UnixMilli())...)
	}
	return outcomes
}

// firstRound returns the result of the ordinary read, or nil if that needs more than its first messages.
func (w world) firstRound(c Config, k replica.Key) (result *quorum.Result) {
	v := quorum.View{Self: c.Self, Quorums: replica.Quorums{Linearizable: true, R: c.Majority}, ReadAfter: time.Second}
	for _, id := range c.Ring.Owners(0) {
		latency, isUp := c.Reach(id)
		v.Owners = append(v.Owners, quorum.Candidate{ID: id, Up: isUp, Latency: latency})
	}
	op := quorum.NewRead(v, k)
	for _, s := range op.Step(now, replica.Begin{}).Sends {
		if fx := op.Step(now, replica.Answer{Seq: s.Seq, Message: w.ask(s.To, s.Message.(replica.Read))}); fx.Result != nil && fx.Result.Err == nil {
			result = fx.Result
		}
	}
	return result
}

// A convoy answers exactly those keys that the ordinary read answers in its first round, and with the same result.
func TestAConvoyAgreesWithTheOrdinaryRead(t *testing.T) {
	const keys = 100
	answered := 0
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		n := 1 + random.IntN(5)
		config := configOf(t, n, byte(1+random.IntN(n+1)))
		class := replica.ClassesOf(config.Ring).Of(config.Type)
		stored := make(map[[2]any]replica.Message)
		w := world(func(id ring.MemberID, k replica.Key) replica.Message {
			if at := [2]any{id, k}; stored[at] == nil {
				b := causal.Ballot(5 + random.IntN(8)/6)
				switch random.IntN(10) {
				case 0:
					stored[at] = replica.Failure{Err: replica.Errorf(replica.KindNotOwner, "no")}
				case 1, 2, 3:
					stored[at] = replica.ReadAnswer{Seen: causal.Ballots{Accepted: causal.Ballot(4 + random.IntN(3))}.Vector(class)}
				default:
					stored[at] = answerOf(b, class, func(s *causal.Sibling) {
						s.State.Voted, s.Expiry = random.IntN(8) > 0, now.UnixMilli()+int64(random.IntN(8)-1)
					})
				}
			}
			return stored[[2]any{id, k}]
		})
		c := New(config, keys)
		for i := range keys {
			c.Add(keyOf(i))
		}
		outcomes := w.drive(c, random.Perm(len(c.Requests))...)
		slices.SortFunc(outcomes, func(a, b KeyOutcome) int { return a.Key - b.Key })
		if len(c.Requests) != config.Majority || len(outcomes) != keys {
			t.Fatalf("seed %d: %d messages and %d outcomes", seed, len(c.Requests), len(outcomes))
		}
		for i, o := range outcomes {
			want := w.firstRound(config, keyOf(i))
			if o.Key != i || o.IsStraggler != (want == nil) || want != nil && !reflect.DeepEqual(o.Result, *want) {
				t.Fatalf("seed %d: got %+v, want %+v", seed, o, want)
			}
			if want != nil {
				answered++
			}
		}
	}
	if answered < 20*keys {
		t.Errorf("only %d reads were answered", answered)
	}
}

func TestUnusualKeysAreStragglers(t *testing.T) {
	large := func(s *causal.Sibling) { s.Value, s.ValueSize = make([]byte, sentBytesMax), sentBytesMax }
	for name, test := range map[string]struct {
		self        byte
		change      func(*causal.Sibling)
		isStraggler bool
	}{
		"usual":              {9, func(*causal.Sibling) {}, false},
		"large, at an owner": {1, large, false},
		"large, elsewhere":   {9, large, true},
		"apart":              {1, func(s *causal.Sibling) { s.Value, s.Apart = nil, true }, true},
		"locked":             {1, func(s *causal.Sibling) { s.State.Ledger = []byte{1} }, true},
	} {
		c := New(configOf(t, 3, test.self), 1)
		c.Add(keyOf(0))
		w := world(func(ring.MemberID, replica.Key) replica.Message { return answerOf(5, c.class, test.change) })
		if got := w.drive(c, 0, 1); len(got) != 1 || got[0].IsStraggler != test.isStraggler {
			t.Errorf("%s: %d outcomes, and not all are as expected", name, len(got))
		}
	}
}

func TestKeysLeaveAtOnceIfALegFails(t *testing.T) {
	for _, answer := range []replica.Message{nil, replica.Failure{}, replica.ReadsAnswer{Reports: []replica.KeyReport{{Answered: true}}}} {
		c := New(configOf(t, 3, 1), 2)
		c.Add(keyOf(0))
		c.Add(keyOf(1))
		if got := c.Take(1, answer, 0); len(got) != 2 || !got[0].IsStraggler || !got[1].IsStraggler || len(c.Take(0, nil, 0)) > 0 {
			t.Errorf("after %+v: %+v", answer, got)
		}
	}
}

func TestOwnersThatCantBeAskedArePassedOver(t *testing.T) {
	c := New(configOf(t, 3, 9, 1), 1)
	if !c.Add(keyOf(0)) || c.Requests[0].To[0] != 2 || c.Requests[1].To[0] != 3 {
		t.Errorf("with one owner down: %+v", c.Requests)
	}
	if c = New(configOf(t, 3, 1, 2, 3), 1); c.Add(keyOf(0)) || len(c.Requests) > 0 {
		t.Errorf("without a majority: %+v", c.Requests)
	}
}

// Transactions read versions and ledgers with a BytesMax of 1.
func TestAConvoyAnswersReadsThatNeedNoValue(t *testing.T) {
	for _, self := range []byte{1, 9} {
		config := configOf(t, 3, self)
		config.BytesMax = 1
		c := New(config, 1)
		c.Add(keyOf(0))
		w := world(func(ring.MemberID, replica.Key) replica.Message {
			return answerOf(5, c.class, func(*causal.Sibling) {})
		})
		if got := w.drive(c, 0, 1); len(got) != 1 || got[0].IsStraggler {
			t.Errorf("member %d reads the key a second time", self)
		}
	}
}
