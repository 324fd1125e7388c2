package store

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// silentFor is how long an owner that does not answer is asked last. Its connection stays open for much longer.
const silentFor = 2 * time.Second

// hearing tells owners that are slow from those that are silent, by their answers to the batches of all groups. It is safe for
// concurrent use.
type hearing struct {
	mu struct {
		sync.Mutex
		owners map[ring.MemberID]heard
	}
}

// heard is the latest news of one owner. At most one of its times is set.
type heard struct {
	// answeredAt is the time of the owner's last answer, and took is how long that was awaited.
	answeredAt time.Time
	took       time.Duration
	// silentUntil is how long the owner is asked last, because an attempt became overdue.
	silentUntil time.Time
}

// aliveUntil returns how long the last answer shows that the owner works on a batch. The longer it took, the longer the next one may
// take. A short pause before the batch does not count, because the owner may have had nothing to answer.
func (h heard) aliveUntil(batchBegan time.Time, readAfter time.Duration) time.Time {
	patience := max(readAfter, 2*h.took)
	if pause := batchBegan.Sub(h.answeredAt); pause > 0 && pause < silentFor {
		patience = max(patience, pause+2*h.took)
	}
	return h.answeredAt.Add(patience)
}

func (h *hearing) answered(owner ring.MemberID, took time.Duration) {
	h.note(owner, heard{answeredAt: clock.Now(), took: took})
}

// missed notes that an attempt is overdue.
func (h *hearing) missed(owner ring.MemberID) {
	h.note(owner, heard{silentUntil: clock.Now().Add(silentFor)})
}

func (h *hearing) note(owner ring.MemberID, news heard) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.owners == nil {
		h.mu.owners = make(map[ring.MemberID]heard)
	}
	h.mu.owners[owner] = news
}

func (h *hearing) of(owner ring.MemberID) heard {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.owners[owner]
}

func (h *hearing) isSilent(owner ring.MemberID) bool {
	return clock.Now().Before(h.of(owner).silentUntil)
}
