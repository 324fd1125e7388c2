package handoff

// Receipt says that a finished move has brought the new owner everything that the old owner had. That still holds as long
// as the new owner has lost no data, and the old owner has the same objects. The zero value says nothing.
type Receipt struct {
	life uint64 // of the new owner's vnode
	sum  uint64 // over all hash trees of the old owner
}

// Receipt returns the receipt of a move, or the zero value if the move has not succeeded.
func (m *Move) Receipt() Receipt {
	if m.stage != MoveFinished {
		return Receipt{}
	}
	return m.compared
}

// receipt describes the two sides of an exchange as they were when it began.
func (x *Exchange) receipt() Receipt {
	r := Receipt{life: x.sides[1].life}
	for _, sum := range x.sides[0].roots {
		r.sum ^= sum
	}
	return r
}

// hasGivenAll reports whether the receipt of a former owner shows that the peer lacks none of its objects.
func (x *Exchange) hasGivenAll() bool {
	return x.config.Former && x.config.Receipt != Receipt{} && x.config.Receipt == x.receipt()
}
