package replica

// Widened returns a copy of t with its replication factor raised to n, which must exceed t.N.
//
// If the default quorums of t overlap (r+w > t.N, or pr+pw > t.N), Widened keeps them overlapping
// for any number of owners up to n, by raising them to Quorum or All where needed. It does not
// raise r or w for a type with n=all and r=1, whose purpose is that any member can answer reads
// locally.
func (t BucketType) Widened(n int) BucketType {
	from := t.quorumsWith(t.N)
	majority := Quorum.Resolve(t.N)
	// Quorums that overlap with n owners also overlap with fewer.
	if to := t.quorumsWith(n); from.PR+from.PW > t.N && to.PR+to.PW <= n {
		t.PR, t.PW = overlapping(t.PR, t.PW, from.PR < majority, from.PW < majority)
	}
	if to := t.quorumsWith(n); from.R+from.W > t.N && to.R+to.W <= n && (!t.Everywhere || from.R > 1) {
		t.R, t.W = overlapping(t.R, t.W, from.R < majority, from.W < majority)
	}
	if to := t.quorumsWith(n); from.DW >= majority && to.DW < Quorum.Resolve(n) && to.W >= Quorum.Resolve(n) {
		t.DW = Quorum
	}
	t.N = n
	return t
}

// quorumsWith returns the default quorums that t would have with n owners.
func (t BucketType) quorumsWith(n int) Quorums {
	t.N = n
	q, _ := Resolve(t, Options{}) // valid quorums stay valid with more owners
	return q
}

// overlapping returns read and write counts for which r+w > n holds at any n. If either side waits
// for only a minority, it keeps its count, and the other side becomes All. Otherwise both become
// Quorum.
func overlapping(read, write Count, readsMinority, writesMinority bool) (Count, Count) {
	switch {
	case readsMinority:
		return read, All
	case writesMinority:
		return All, write
	}
	return Quorum, Quorum
}
