package handoff_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// hesitant is a throttle that lets an op wait every other time.
type hesitant struct{ asked, let int }

func (h *hesitant) Take(_ time.Time, bytes int) time.Duration {
	h.asked++
	if h.asked%2 == 1 {
		return time.Minute
	}
	h.let += bytes
	return 0
}

// TestNothingGoesUnasked: an op that has to wait asks the throttle again, and sends no more than it was
// allowed to.
func TestNothingGoesUnasked(t *testing.T) {
	c := newCluster(t)
	var items []replica.Item
	bytes := 0
	for _, k := range []string{"1", "2", "3"} {
		d := causal.Dot{Actor: 77, Counter: uint64(len(items) + 1)}
		value := make([]byte, 200<<10) // one a message
		o := causal.AppendObject(nil, causal.Object{Context: causal.Vector{causal.Entry(d)}, Siblings: []causal.Sibling{{Dot: d, Value: value, ValueSize: len(value)}}})
		items = append(items, replica.Item{Key: key(k), Object: o})
		bytes += len(o)
	}
	var throttle hesitant
	if err := c.run(c.host("A"), handoff.NewSalvage(part, 0, c.host("F").id, c.host("A").id, items, handoff.Sending{Throttle: &throttle})); err != nil {
		t.Fatal(err)
	}
	if throttle.let != bytes {
		t.Errorf("%d bytes went, and %d were let", bytes, throttle.let)
	}
}

// Messages keep to the limits of Sending, two are in progress at a time, and the op counts what was acknowledged.
func TestBatchesAndWindow(t *testing.T) {
	var items []replica.Item
	for _, size := range []int{1, 1, 1, 1, 9, 11, 5, 6} {
		items = append(items, replica.Item{Object: make([]byte, size)})
	}
	op := handoff.NewSalvage(part, 0, ring.MemberID{1}, ring.MemberID{2}, items, handoff.Sending{Throttle: free{}, BatchMax: 3, BatchBytesMax: 10})
	now := time.Unix(1, 0)
	sends := op.Step(now, replica.Begin{}).Sends
	for i, want := range []int{3, 2, 1, 1, 1} {
		wantSame(t, "messages sent", len(sends), min(i+2, 5))
		wantSame(t, "objects in the message", len(sends[i].Message.(replica.Transfer).Items), want)
		fx := op.Step(now, replica.Answer{Seq: sends[i].Seq, Message: replica.TransferAnswer{Changed: 1}})
		wantSame(t, "finished", fx.Finished, i == 4)
		if sends = append(sends, fx.Sends...); !fx.Finished {
			wantSame(t, "a second event for the same message", op.Step(now, replica.Lost{Seq: sends[i].Seq}), handoff.Effects{})
		}
	}
	p := op.Progress()
	wantSame(t, "done, total, bytes, changed", []any{p.Done, p.Total, p.Bytes, op.Changed()}, "[8 8 35 5]")
}

// Sessions and deliveries wait for the throttle too, and finish only when the delayed objects have arrived.
func TestThrottledOpsFinish(t *testing.T) {
	c := tinyPages(t).withDenseTrees() // with sparse trees, the throttle is also charged for reading keys
	for i := range 15 {
		c.put([]string{"A", "B", "F"}[i%3], fmt.Sprint(i), "v", nil)
	}
	var throttle hesitant
	config := c.sessionConfig("A", "B")
	config.Sending.Throttle = &throttle
	x, d := handoff.NewSession(config), handoff.NewDelivery(c.host("F").id, part, 2, c.host("C").id, config.Sending)
	wantSame(t, "errors, objects by receiver", []any{c.run(c.host("A"), x), c.run(c.host("F"), d), c.sent}, "[<nil> <nil> map[A:5 B:5 C:5]]")
	wantSame(t, "bytes", x.Progress().Bytes+d.Progress().Bytes, throttle.let)
}
