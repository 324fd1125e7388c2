package causal

import "encoding/binary"

// Flags of a state's encoding.
const (
	flagVoted  = 1 << iota
	flagLedger // since version 4
	flagStaged // only with flagLedger
	flagMarks  // since version 5
)

// appendState appends the encoding of s, the state of a strict key:
//
//	flags      1B      1: voted, 2: has a ledger, 4: has a staged sibling, 8: has marks
//	version    varint
//	leader     8B
//	forgotten  varint
//	count      varint  of the recent writes
//	recent             for each: request (8B), distance (varint)
//	count      varint  of the exactly-once writes
//	once               for each: request id (16B), distance (varint)
//	ledger             only if the flag is set: its length (varint), and its bytes
//	staged             only if the flag is set: see appendSibling
//	marks              only if the flag is set: a varint for each of the three slots
//
// A distance is s.Version minus the write's version. Package replica/txn encodes the ledger.
func appendState(dst []byte, s *State) []byte {
	var flags byte
	if s.Voted {
		flags |= flagVoted
	}
	if s.Ledger != nil {
		flags |= flagLedger
	}
	if s.Staged != nil {
		flags |= flagStaged
	}
	if s.hasMarks() {
		flags |= flagMarks
	}
	dst = binary.AppendUvarint(append(dst, flags), uint64(s.Version))
	dst = binary.BigEndian.AppendUint64(dst, s.Leader)
	dst = binary.AppendUvarint(dst, uint64(s.Forgotten))
	dst = binary.AppendUvarint(dst, uint64(len(s.Recent)))
	for _, w := range s.Recent {
		dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, w.Request), uint64(s.Version-w.Version))
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.Once)))
	for i := range s.Once {
		dst = binary.AppendUvarint(append(dst, s.Once[i].Request[:]...), uint64(s.Version-s.Once[i].Version))
	}
	if s.Ledger != nil {
		dst = append(binary.AppendUvarint(dst, uint64(len(s.Ledger))), s.Ledger...)
	}
	if s.Staged != nil {
		dst = appendSibling(dst, s.Staged)
	}
	if s.hasMarks() {
		for _, mark := range s.Marks {
			dst = binary.AppendUvarint(dst, uint64(mark))
		}
	}
	return dst
}

// sizeBound returns an upper bound for the length of the encoding of s, which may be nil.
func (s *State) sizeBound() int {
	if s == nil {
		return 0
	}
	n := 1 + 10 + 8 + 10 + 10 + 18*len(s.Recent) + 10 + 26*len(s.Once)
	if s.Ledger != nil {
		n += 10 + len(s.Ledger)
	}
	if s.Staged != nil {
		n += s.Staged.sizeBound()
	}
	if s.hasMarks() {
		n += 10 * JointOwners
	}
	return n
}

func (d *decoder) state() *State {
	s := d.oldState
	d.oldState = nil
	if s == nil {
		s = new(State)
	}
	flags := d.number()
	oldRecent := s.Recent
	*s = State{
		Voted:     flags&flagVoted != 0,
		Version:   Ballot(d.number()),
		Leader:    d.fixed64(),
		Forgotten: Ballot(d.number()),
	}
	d.bad = d.bad || flags > flagVoted|flagLedger|flagStaged|flagMarks || flags&(flagLedger|flagStaged) == flagStaged
	if n := d.count(8 + 1); n > 0 {
		s.Recent = remake(oldRecent, n)
		for i := range s.Recent {
			s.Recent[i] = RecentWrite{d.fixed64(), s.Version - Ballot(d.number())}
		}
	}
	if n := d.count(len(RequestID{}) + 1); n > 0 {
		s.Once = make([]OnceWrite, n)
		for i := range s.Once {
			copy(s.Once[i].Request[:], d.take(uint64(len(RequestID{}))))
			s.Once[i].Version = s.Version - Ballot(d.number())
		}
	}
	if flags&flagLedger != 0 {
		s.Ledger = d.take(d.number())
		d.bad = d.bad || len(s.Ledger) == 0
	}
	if flags&flagStaged != 0 {
		outer := d.flags
		s.Staged = new(Sibling)
		d.flags = flagTombstone
		d.sibling(s.Staged)
		d.flags = outer
	}
	if flags&flagMarks != 0 {
		for i := range s.Marks {
			s.Marks[i] = Ballot(d.number())
		}
		d.bad = d.bad || !s.hasMarks()
	}
	return s
}
