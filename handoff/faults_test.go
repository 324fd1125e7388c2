package handoff_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
)

// wantSame fails the test unless the two values print alike.
func wantSame(t *testing.T, what string, got, want any) {
	t.Helper()
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		t.Fatalf("%s:\n got %s\nwant %s", what, g, w)
	}
}

// tinyPages returns a cluster whose vnodes answer with at most two entries at a time.
func tinyPages(t *testing.T) *cluster {
	c := everywhere(t)
	c.answerEntries = 2
	for _, h := range c.members {
		h.start()
	}
	return c
}

var tinyBatches = handoff.Sending{Throttle: free{}, BatchMax: 2}

// Each op fails if any one of its messages is refused, or gets an answer of the wrong type. A second attempt then
// brings all data to its receiver.
func TestEveryMessageMayFail(t *testing.T) {
	keys := strings.Split("12345", "")
	for name, c := range map[string]struct {
		self, receiver string
		prepare        func(*cluster) func() handoff.Op
	}{
		"session that sends":   {"A", "B", func(c *cluster) func() handoff.Op { return func() handoff.Op { return c.sessionOf("A", "B") } }},
		"session that fetches": {"B", "B", func(c *cluster) func() handoff.Op { return func() handoff.Op { return c.sessionOf("B", "A") } }},
		"verify": {"A", "A", func(c *cluster) func() handoff.Op {
			return func() handoff.Op { return handoff.NewVerify(c.verifyConfig()) }
		}},
		"delivery": {"F", "B", func(c *cluster) func() handoff.Op {
			for _, k := range keys {
				c.put("F", k, k, nil)
			}
			return func() handoff.Op { return handoff.NewDelivery(c.host("F").id, part, 1, c.host("B").id, tinyBatches) }
		}},
		"salvage": {"F", "B", func(c *cluster) func() handoff.Op {
			var items []replica.Item
			for _, k := range keys {
				a, _ := c.read("A", k)
				items = append(items, replica.Item{Key: key(k), Object: a.Object})
			}
			return func() handoff.Op {
				return handoff.NewSalvage(part, 1, c.host("F").id, c.host("B").id, items, tinyBatches)
			}
		}},
		"restore": {"C", "C", func(c *cluster) func() handoff.Op {
			c.host("C").corrupt(t, dataKeyOf(key("1")))
			return func() handoff.Op { return handoff.NewRestore(c.host("C").id, part, key("1"), c.ring.Owners(part)) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, fault := range []replica.Message{replica.Failure{Err: replica.Errorf(replica.KindStorage, "the disk fails")}, replica.Committed{}} {
				for failAt, failed := 1, true; failed; failAt++ {
					cl := tinyPages(t)
					for _, k := range keys {
						cl.put("A", k, k, nil, "C")
					}
					newOp := c.prepare(cl)
					failed = false
					cl.intercept = func(_ *host, m replica.Message) replica.Message {
						if len(cl.asked) != failAt || sameType(m, replica.EndSession{}) {
							return nil
						}
						failed = true
						return fault
					}
					if err := cl.run(cl.host(c.self), newOp()); (err != nil) != failed {
						t.Fatalf("message %d of %v got %T, and the op ended with %v", failAt, cl.asked, fault, err)
					}
					if cl.intercept = nil; failed {
						wantSame(t, "the second attempt", cl.run(cl.host(c.self), newOp()), nil)
					}
					if name == "restore" {
						cl.round() // the vnode answers no reads before it was compared
					}
					for _, k := range keys {
						wantValues(t, cl.values(c.receiver, k), k)
					}
					wantSame(t, "hints that are left", cl.hints("F", "B"), 0)
					cl.agree("C", "A") // neither vnode is still in a session
					cl.agree("C", "B")
				}
			}
		})
	}
}

// An answer with fewer or more entries than were asked for fails the op.
func TestMalformedAnswers(t *testing.T) {
	for _, bad := range []replica.Message{replica.HashesAnswer{}, replica.HeadsAnswer{}, replica.FetchAnswer{}, replica.FetchAnswer{Objects: make([][]byte, 2)}, replica.ScanHeadsAnswer{}, replica.ScanHeadsAnswer{Keys: make([]replica.Key, 1)}} {
		c := newCluster(t)
		c.put("A", "k", "v", nil)
		for _, op := range []handoff.Op{handoff.NewVerify(c.verifyConfig()), c.sessionOf("A", "B")} {
			given := false
			c.intercept = func(to *host, m replica.Message) replica.Message {
				if to.name != "A" || nameOf(m)+"Answer" != nameOf(bad) {
					return nil
				}
				given = true
				return bad
			}
			if err := c.run(c.host("A"), op); (err != nil) != given {
				t.Errorf("%T ended with %v; it got %#v: %v", op, err, bad, given)
			}
		}
	}
}

// A session ends at the first failure, without waiting for the answer of the other side.
func TestFailedSessionDoesNotWait(t *testing.T) {
	c := newCluster(t)
	c.put("A", "k", "v", nil)
	x := c.sessionOf("A", "B")
	fx := x.Step(c.now, replica.Begin{})
	for len(fx.Sends) == 1 {
		s := fx.Sends[0]
		fx = x.Step(c.now, replica.Answer{Seq: s.Seq, Message: c.byID(s.To).ask(c.host("A"), false, s.Message)})
	}
	fx = x.Step(c.now, replica.Lost{Seq: fx.Sends[0].Seq})
	wantSame(t, "finished, busy, sides released", []any{fx.Finished, x.Busy(), len(fx.Sends)}, "[true false 2]")
}
