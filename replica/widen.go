package replica

// Widened returns t with n owners, which must be more than it has.
//
// If the default reads of t overlap its default writes, they still do so afterwards, and with every number of owners in
// between. Counts that would be too low for that become quorum or all. The exception is r=1 of a type with n=all, whose
// purpose is that any member answers by itself.
func (t BucketType) Widened(n int) BucketType {
	if !t.Everywhere || t.R != 1 {
		keepOverlap(&t.R, &t.W, t.N, n)
	}
	keepOverlap(&t.PR, &t.PW, t.N, n)
	if durable := int(t.DW); durable >= Quorum.Resolve(t.N) && durable < Quorum.Resolve(n) && t.W < Unset {
		t.DW = Quorum
	}
	t.N = n
	return t
}

// keepOverlap changes the counts of reads and writes if they overlap with "from" owners, but not all the way up to "to".
func keepOverlap(read, write *Count, from, to int) {
	overlap := func(n int) bool { return read.Resolve(n)+write.Resolve(n) > n }
	// Whatever overlaps with n owners also does with fewer.
	if !overlap(from) || overlap(to) {
		return
	}
	switch majority := Quorum.Resolve(from); {
	case read.Resolve(from) < majority:
		*write = All
	case write.Resolve(from) < majority:
		*read = All // earlier writes are at a minority only
	default:
		*read, *write = Quorum, Quorum
	}
}
