package causal

import "encoding/binary"

// appendState appends the encoding of s:
//
//	voted (1), version, leader (8), forgotten,
//	the number of recent writes, for each: request (8), distance
//	the number of exactly-once writes, for each: request id (16), distance
//
// A distance is the state's version minus that of the write. Numbers are varints unless their size is given here.
func appendState(dst []byte, s *State) []byte {
	var voted byte
	if s.Voted {
		voted = 1
	}
	dst = binary.AppendUvarint(append(dst, voted), uint64(s.Version))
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
	return dst
}

// sizeBound returns an upper bound for the length of the encoding of s, which may be nil.
func (s *State) sizeBound() int {
	if s == nil {
		return 0
	}
	return 1 + 10 + 8 + 10 + 10 + 18*len(s.Recent) + 10 + 26*len(s.Once)
}

func (d *decoder) state() *State {
	voted := d.number()
	s := &State{Voted: voted == 1, Version: Ballot(d.number()), Leader: d.fixed64(), Forgotten: Ballot(d.number())}
	d.bad = d.bad || voted > 1
	if n := d.count(8 + 1); n > 0 {
		s.Recent = make([]RecentWrite, n)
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
	return s
}
