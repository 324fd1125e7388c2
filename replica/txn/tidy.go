package txn

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
)

// Tidy cleans up abandoned transactions at the given keys, which no request might otherwise touch.
// It finishes committed transactions, and removes the locks of dead ones. It does not wait, and
// reports whether it removed everything that it found. Use the same Waiter for all calls, because
// it tracks how long each transaction has gone without renewing its lease.
func (w *Waiter) Tidy(h Host, keys []replica.Key) (isTidy bool, first error) {
	isTidy = true
	for some := range slices.Chunk(keys, concurrentStepsMax) {
		var obstacles []BlockingLock
		for i, result := range h.ReadLedgers(some) {
			first = cmp.Or(first, complete(h, some[i], result))
			for _, in := range result.Intents {
				obstacles = append(obstacles, BlockingLock{some[i], in.Transaction})
			}
		}
		left, err := w.settle(h, obstacles)
		isTidy = isTidy && left == 0
		first = cmp.Or(first, err)
	}
	return isTidy && first == nil, first
}

// Complete applies the staged writes of all transactions whose commit records are stored at the
// given primary key. It returns nil once all their keys have the new values.
func Complete(h Host, primary replica.Key) error {
	return complete(h, primary, h.ReadLedgers([]replica.Key{primary})[0])
}

func complete(h Host, primary replica.Key, result LedgerResult) error {
	first := result.Err
	for _, c := range result.Commits {
		t := replica.Transaction{ID: c.ID, Primary: primary}
		finishes := make([]Step, len(c.Others))
		for i, other := range c.Others {
			finishes[i] = stepAt(other.Key, replica.StepFinish, t)
			finishes[i].Ticket = other.Ticket
		}
		_, err := takeAll(h, finishes)
		if err == nil {
			err = takeOne(h, stepAt(primary, replica.StepForget, t)).Err
		}
		first = cmp.Or(first, err)
	}
	return first
}
