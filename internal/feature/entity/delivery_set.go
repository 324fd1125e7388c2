package entity

import (
	"maps"
	"slices"
	"sync"

	"github.com/ringd/ringd/internal/format/mailbox"
)

// deliveriesMax limits the deliveries of a service in a member's memory. One receiver gets a quarter of
// that. Those that keep failing get half of each limit. Further messages wait in the store.
const deliveriesMax = 1 << 17

// deliveryID is the key of a sender, and the id of its message.
type deliveryID struct{ key, message string }

// deliverySet has the deliveries that wait or run at a member. It is safe for concurrent use.
type deliverySet struct {
	mu struct {
		sync.Mutex
		// limit is deliveriesMax, except in tests.
		limit int
		byID  map[deliveryID]*delivery
		// from and to count them by sender and by receiver.
		from map[string]int
		to   map[mailbox.Address]int
	}
}

func newDeliverySet() *deliverySet {
	s := new(deliverySet)
	s.mu.limit = deliveriesMax
	s.mu.byID = make(map[deliveryID]*delivery)
	s.mu.from = make(map[string]int)
	s.mu.to = make(map[mailbox.Address]int)
	return s
}

// add adds v. It reports false if another delivery has the same id, or at a limit.
func (s *deliverySet) add(v *delivery) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isFull := len(s.mu.byID) == s.mu.limit || s.mu.to[v.to] == s.mu.limit/4
	if isFull || s.mu.byID[v.deliveryID] != nil {
		return false
	}
	s.mu.byID[v.deliveryID] = v
	s.mu.from[v.key]++
	s.mu.to[v.to]++
	return true
}

func (s *deliverySet) remove(v *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.byID, v.deliveryID)
	decrement(s.mu.from, v.key)
	decrement(s.mu.to, v.to)
}

func decrement[K comparable](counts map[K]int, key K) {
	counts[key]--
	if counts[key] == 0 {
		delete(counts, key)
	}
}

func (s *deliverySet) has(id deliveryID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.byID[id] != nil
}

func (s *deliverySet) hasSender(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.from[key] > 0
}

// roomForRetries returns how many more failing deliveries to a receiver the set may keep. It is
// negative if the set has too many.
func (s *deliverySet) roomForRetries(to mailbox.Address) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.roomForRetriesLocked(to)
}

func (s *deliverySet) roomForRetriesLocked(to mailbox.Address) int {
	return min(s.mu.limit/2-len(s.mu.byID), s.mu.limit/8-s.mu.to[to])
}

// isCrowded reports whether the set has little room for further failing deliveries to a receiver. The
// margin is more than the retries that fail between two steps of a sweep.
func (s *deliverySet) isCrowded(to mailbox.Address) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.roomForRetriesLocked(to) < s.mu.limit/256
}

func (s *deliverySet) all() []*delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.mu.byID))
}
