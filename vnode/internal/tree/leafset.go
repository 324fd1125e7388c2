package tree

// leafID numbers the leaves of all trees of a vnode.
type leafID uint32

func (t *Trees) leafID(class int, leaf uint32) leafID { return leafID(uint32(class)*t.leaves() + leaf) }

// leafSet has a bit for each leaf. The zero value is empty.
type leafSet []uint64

func (s leafSet) has(at leafID) bool { return int(at/64) < len(s) && s[at/64]&(1<<(at%64)) != 0 }

func (s *leafSet) add(at leafID) {
	s.grow(int(at/64) + 1)
	(*s)[at/64] |= 1 << (at % 64)
}

func (s *leafSet) addAll(other leafSet) {
	s.grow(len(other))
	for i, word := range other {
		(*s)[i] |= word
	}
}

func (s *leafSet) keepOnly(other leafSet) {
	*s = (*s)[:min(len(*s), len(other))]
	for i := range *s {
		(*s)[i] &= other[i]
	}
}

func (s *leafSet) grow(words int) {
	*s = append(*s, make(leafSet, max(0, words-len(*s)))...)
}
