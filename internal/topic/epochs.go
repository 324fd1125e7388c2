package topic

// epochsMin is how many publishers that have changed their member are remembered at least. Twice as many take about 1 MiB.
const epochsMin = 1 << 14

// epochs has the highest epochs of the publishers that were heard last. A publisher in epoch 0 takes no room.
type epochs struct{ recent, older map[uint64]uint64 }

// isLate reports whether a higher epoch of b's publisher has come before. Otherwise it notes b's epoch.
func (e *epochs) isLate(b Batch) bool {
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
