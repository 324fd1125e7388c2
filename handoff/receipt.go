package handoff

// Receipt proves that a finished move gave the new owner all of the old owner's data. It stays
// valid while the new owner loses no data and the old owner's objects don't change. The zero value
// proves nothing.
type Receipt struct {
	incarnation uint64 // changes if the new owner restarts or loses data
	sum         uint64 // the XOR of the old owner's Merkle tree roots
}

// Receipt returns the proof that m has transferred all data, or the zero value if m has not
// succeeded.
func (m *Move) Receipt() Receipt {
	if m.stage != MoveFinished {
		return Receipt{}
	}
	return m.compared
}

// acknowledgement describes the two sides of an anti-entropy session as they were when it began.
func (x *Session) acknowledgement() Receipt {
	r := Receipt{incarnation: x.sides[1].incarnation}
	for _, sum := range x.sides[0].roots {
		r.sum ^= sum
	}
	return r
}

// hasGivenAll reports whether this member is a former owner whose SessionConfig.Receipt is still
// valid, which proves that the peer has all its objects.
func (x *Session) hasGivenAll() bool {
	return x.config.Former && x.config.Receipt != Receipt{} && x.config.Receipt == x.acknowledgement()
}
