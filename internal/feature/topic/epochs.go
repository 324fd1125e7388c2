package topic

// epochsMin is the minimum number of publishers that publisherEpochs remembers. Up to twice as many
// are kept, which takes about 1 MiB.
const epochsMin = 1 << 14

// publisherEpochs holds the highest epoch of each recently seen publisher. A publisher raises its
// epoch when it switches members. Epoch 0 is not stored.
type publisherEpochs struct{ recent, older map[uint64]uint64 }

// isLate reports whether b is stale, because a batch with a higher epoch has already arrived from
// the same publisher. Otherwise it records b's epoch.
func (e *publisherEpochs) isLate(b Batch) bool {
	recent := e.recent[b.Publisher]
	if b.Epoch < max(recent, e.older[b.Publisher]) {
		return true
	}
	if b.Epoch > recent && b.Publisher != 0 {
		if e.recent == nil || len(e.recent) >= epochsMin {
			e.older, e.recent = e.recent, make(map[uint64]uint64)
		}
		e.recent[b.Publisher] = b.Epoch
	}
	return false
}
