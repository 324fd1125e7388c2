package peer

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// TestAllocations counts what a request and its answer allocate on their whole way, in both members. That depends on no
// machine. Only the receiver of a message allocates: the message itself, and its key, object and context.
func TestAllocations(t *testing.T) {
	for _, c := range []struct {
		request, answer replica.Message
		most            float64
	}{
		{store(100), replica.StoreAnswer{Durable: true, Changed: true}, 3},
		{replica.Read{Key: store(0).Key, Full: true}, replica.ReadAnswer{Object: make([]byte, 100), Context: causal.Vector{{Actor: 1, Counter: 1}}}, 5},
	} {
		var n network
		a := startMember(t, &n, 1, echo{}, nil)
		startMember(t, &n, 2, answerWith(c.answer), nil)
		done := make(chan error, 1)
		onAnswer := func(_ replica.Envelope, err error) { done <- err }
		got := testing.AllocsPerRun(300, func() {
			a.Send(replica.Envelope{To: id(2), Deadline: time.Now().Add(patience), Message: c.request}, onAnswer)
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		})
		if got > c.most {
			t.Errorf("%T: %v allocations, and it may have %v", c.request, got, c.most)
		}
	}
}
