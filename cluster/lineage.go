package cluster

import "github.com/ringd/ringd/cluster/state"

// haveForked reports whether two states of one raft log can't be part of the same history. Either may
// be nil. It misses a fork whose sides differ only in what any command can change back, such as settings.
func haveForked(a, b *state.State) bool {
	if a == nil || b == nil || a == b || !a.SharesLog(b) {
		return false
	}
	return (a.Version <= b.Version && !mayLeadTo(a, b)) || (b.Version <= a.Version && !mayLeadTo(b, a))
}

// mayLeadTo reports whether later has all of earlier that no command takes back.
func mayLeadTo(earlier, later *state.State) bool {
	return keepsStarts(earlier, later) && keepsTypes(earlier, later) && keepsMoves(earlier, later)
}

// keepsStarts reports whether later knows of every member in earlier, and of its last start.
func keepsStarts(earlier, later *state.State) bool {
	for id, was := range earlier.Members {
		is, isMember := later.Members[id]
		hasSameStart := isMember && is.Starts == was.Starts && is.Nonce == was.Nonce
		if !hasSameStart && is.Starts <= was.Starts && !later.Removed[id] {
			return false
		}
	}
	return true
}

// keepsTypes reports whether later knows of every bucket type in earlier, and of every deletion of one.
func keepsTypes(earlier, later *state.State) bool {
	for name := range earlier.BucketTypes {
		if isTypeLost(earlier, later, name) {
			return false
		}
	}
	for name, deleted := range earlier.DeletedTypes {
		if later.DeletedTypes[name].Number < deleted.Number {
			return false
		}
	}
	return true
}

// isTypeLost reports whether later lacks a bucket type of earlier, although nobody has deleted it.
func isTypeLost(earlier, later *state.State, name string) bool {
	_, isKept := later.BucketTypes[name]
	isDeletedSince := later.DeletedTypes[name].Number > earlier.DeletedTypes[name].Number
	return !isKept && !isDeletedSince
}

// keepsMoves reports whether every move that has begun or ended in earlier has done so in later.
func keepsMoves(earlier, later *state.State) bool {
	isPending := make(map[uint64]bool, len(earlier.Moves))
	for _, m := range earlier.Moves {
		isPending[m.Number] = true
	}
	for _, m := range later.Moves {
		if m.Number <= earlier.LastMove && !isPending[m.Number] {
			return false
		}
	}
	return later.LastMove >= earlier.LastMove && later.Ring.Epoch().Compare(earlier.Ring.Epoch()) >= 0
}
