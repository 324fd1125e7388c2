package store

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/turns"
	"github.com/ringd/ringd/replica/txn"
)

// ledgerReads coalesces reads of a keyset's transaction state. Every command that waits for a
// transaction polls that state in the keyset that decides the transaction. At most one read per
// keyset is in flight.
type ledgerReads struct {
	queues turns.Queues[keyset.ID, struct{}]
	// next holds a *ledgerRead for each keyset whose next read has not begun.
	next sync.Map
}

type ledgerRead struct {
	deadline time.Time // the deadline of the command that performs the shared read
	ended    chan struct{}
	result   txn.LedgerResult
}

// readLedger returns the transaction locks and commit records of the given keyset, as of a read that
// starts after this call. The result may be shared, and must not be modified.
func (s *Store) readLedger(id keyset.ID, deadline time.Time) txn.LedgerResult {
	next, isShared := s.ledgerReads.next.LoadOrStore(id, &ledgerRead{deadline: deadline, ended: make(chan struct{})})
	l := next.(*ledgerRead)
	if isShared {
		select {
		case <-l.ended:
			if l.result.Err != nil && time.Until(l.deadline) <= retryBackoff && time.Until(deadline) > retryBackoff {
				// The shared read hit another command's deadline, but this command has time left.
				return s.readLedger(id, deadline)
			}
			return l.result
		case <-time.After(time.Until(deadline)):
			return txn.LedgerResult{Err: errSilent}
		}
	}
	defer close(l.ended)
	// A timeout can be ignored here, because the read below then fails.
	leaveQueue, _ := s.ledgerReads.queues.AwaitAlone([]keyset.ID{id}, deadline)
	defer leaveQueue()
	s.ledgerReads.next.Delete(id)
	g, err := s.readKeyset(id, deadline)
	l.result.Err = err
	if err == nil {
		l.result.Ledger = g.Ledger.WithoutClaims()
	}
	return l.result
}
