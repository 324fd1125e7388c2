package quorum_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func oneOf[T any](rng *rand.Rand, of ...T) T { return of[rng.IntN(len(of))] }

// randomly runs a test with many seeds, each with a view of its own.
func randomly(t *testing.T, test func(*rand.Rand, quorum.View)) {
	var seed uint64
	defer func() {
		if t.Failed() {
			t.Logf("seed %d", seed)
		}
	}()
	for seed = range 10_000 {
		rng := rand.New(rand.NewPCG(seed, 0))
		v := viewAt(oneOf(rng, "a", "b", "c", "d", "e"), oneOf(rng, "", "", "", "a", "bd", "ac", "abc"))
		q := &v.Quorums
		q.R, q.W, q.Sloppy, q.RepairBlocking = 1+rng.IntN(3), 1+rng.IntN(3), rng.IntN(2) == 0, rng.IntN(2) == 0
		q.PR, q.PW, q.DW = rng.IntN(q.R+1), rng.IntN(q.W+1), rng.IntN(q.W+1)
		v.HedgeAfter = oneOf(rng, 0, time.Millisecond)
		test(rng, v)
	}
}

// stepRandomly lets time pass, or answers one of the open messages.
func (d *driver) stepRandomly(rng *rand.Rand, answer func(replica.Send) replica.Message) {
	if len(d.open) == 0 || rng.IntN(8) == 0 {
		if d.last.Tick.After(start.Add(time.Minute)) {
			d.t.Fatal("the op waits beyond its deadline")
		}
		if len(d.open) == 0 && d.last.Tick.Equal(start.Add(time.Minute)) {
			d.t.Fatal("the op has all answers, but waits for its deadline")
		}
		d.tick()
		return
	}
	i := rng.IntN(len(d.open))
	d.answerAt(i, answer(d.open[i]))
}

// A read that succeeds has heard from enough members, and covers what they hold. With blocking repair, W different
// owners have the result durably. This holds for any order of answers, failures and timeouts.
func TestReadsKeepTheirPromises(t *testing.T) {
	randomly(t, func(rng *rand.Rand, v quorum.View) {
		holds := make(map[ring.MemberID]causal.Object)
		for _, c := range slices.Concat(v.Owners, v.Fallbacks) {
			holds[c.ID] = oneOf(rng, causal.Object{}, written(1, 1), written(1, 2), written(2, 1), deleted(1, 3))
		}
		said := make(map[ring.MemberID]causal.Vector)
		d := drive(t, quorum.NewGet(v, testKey))
		for !d.last.Finished {
			d.stepRandomly(rng, func(s replica.Send) replica.Message {
				if rng.IntN(5) == 0 {
					return oneOf[replica.Message](rng, nil, refused(replica.KindStorage), replica.StoreAnswer{}, replica.ReadAnswer{Object: []byte{255}})
				}
				if m, ok := s.Message.(replica.Store); ok {
					o, err := causal.DecodeObject(m.Object)
					if err != nil || m.Key != testKey || !has("abc", s.To) {
						t.Fatalf("a wrong repair: %+v, %v", s, err)
					}
					holds[s.To] = causal.Merge(holds[s.To], o)
					return replica.StoreAnswer{Durable: true}
				}
				a := readOf(holds[s.To])
				if !s.Message.(replica.Read).Full {
					a.Object = nil
				}
				if _, again := said[s.To]; !again {
					said[s.To] = a.Context
				}
				return a
			})
			r := d.last.Result
			if r == nil || r.Err != nil {
				continue
			}
			var all, owners, stored int
			for id, o := range holds {
				if c, ok := said[id]; ok && r.Context.Seen.Dominates(c) && (v.Quorums.Sloppy || has("abc", id)) {
					if all++; has("abc", id) {
						owners++
					}
				}
				if has("abc", id) && o.Context.Dominates(r.Context.Seen) {
					stored++
				}
			}
			if q := v.Quorums; all < q.R || owners < q.PR || q.RepairBlocking && stored < q.W {
				t.Fatalf("%+v: the result covers %d members and %d owners, and %d owners have it", q, all, owners, stored)
			}
		}
	})
}

// A write succeeds only with enough acknowledgements of different members. An error says "not applied" only if no
// member can have applied the write, and only then is a write sent to another coordinator.
func TestWritesKeepTheirPromises(t *testing.T) {
	randomly(t, func(rng *rand.Rand, v quorum.View) {
		w := replica.Write{Key: testKey, AtMostOnce: rng.IntN(3) == 0, IfAbsent: rng.IntN(4) == 0}
		m := &members{rng: rng, durable: make(map[ring.MemberID]bool)}
		d := drive(t, quorum.NewWrite(v, w, rng.IntN(4) == 0))
		for !d.last.Finished {
			d.stepRandomly(rng, m.answer)
			attempts := m.applied
			for _, s := range d.open {
				_, forward := s.Message.(replica.Forward)
				if _, own := s.Message.(replica.Coordinate); forward || own && !m.prepared {
					attempts++
				}
			}
			if attempts > 1 {
				t.Fatalf("%d members may apply the write", attempts)
			}
			switch r := d.last.Result; {
			case r == nil:
			case r.Err != nil && attempts > 0 && (!r.Err.MaybeApplied || r.Err.Kind == replica.KindOverloaded):
				t.Fatalf("the write may be applied, but the error is %#v", r.Err)
			case r.Err == nil && !m.forwarded && !m.satisfy(v.Quorums):
				t.Fatalf("%+v: acknowledged by %v", v.Quorums, m.durable)
			}
		}
	})
}

// members answers the messages of one write at random, and records the answers.
type members struct {
	rng       *rand.Rand
	applied   int                    // coordinators that may have applied the write
	prepared  bool                   // the op's own vnode has applied it
	forwarded bool                   // another coordinator has reported success
	durable   map[ring.MemberID]bool // has an entry for each member that acknowledged
}

func (m *members) answer(s replica.Send) replica.Message {
	if m.rng.IntN(4) == 0 {
		return refused(oneOf(m.rng, replica.KindStorage, replica.KindOverloaded, replica.KindNotOwner, replica.KindInvalid))
	}
	o := written(1, 1)
	switch sent := s.Message.(type) {
	case replica.Read:
		if !m.prepared {
			return readOf(causal.Object{})
		}
		return oneOf[replica.Message](m.rng, readOf(o), readOf(o), nil)
	case replica.Forward:
		m.applied++
		if m.rng.IntN(3) == 0 {
			m.forwarded = true
			return replica.ForwardAnswer{}
		}
		return oneOf[replica.Message](m.rng, nil, replica.Committed{}, replica.Failure{Err: &replica.Error{Kind: replica.KindStorage, MaybeApplied: true}})
	case replica.Coordinate:
		if m.prepared {
			m.durable[s.To] = true
			return replica.Committed{}
		}
		if !s.Fallback && m.rng.IntN(4) == 0 {
			return replica.AskOthers{}
		}
		m.applied++
		m.prepared = true
		p := preparedOf(o)
		p.OmitsValues = !s.Fallback && m.rng.IntN(2) == 0
		return p
	case replica.Store:
		if m.rng.IntN(6) == 0 {
			return oneOf[replica.Message](m.rng, nil, replica.ListAnswer{})
		}
		if sent.OmitsValues && m.rng.IntN(2) == 0 {
			return replica.StoreAnswer{LacksValue: true}
		}
		m.durable[s.To] = m.rng.IntN(4) > 0
		return replica.StoreAnswer{Durable: m.durable[s.To]}
	}
	return nil
}

func (m *members) satisfy(q replica.Quorums) bool {
	for id, durable := range m.durable {
		if has("abc", id) {
			q.PW--
		} else if !q.Sloppy {
			continue
		}
		if q.W--; durable {
			q.DW--
		}
	}
	return max(q.W, q.PW, q.DW) <= 0
}
