package restoring

import (
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// savedReplicas returns how many replicas the cluster of the backup kept. Its type default had all of them. If the backup
// has skipped that type, the result may be too low, and a type then gets more replicas than it needs.
func (r *run) savedReplicas() (n uint32) {
	for _, t := range r.backup.BucketTypes {
		n = max(n, t.N)
	}
	return n
}

// widen gives t more owners. If its reads have overlapped its writes, they still do. The rules are those of
// replica.BucketType.Widened, which ringctl may not import.
func widen(t *ringdv1.BucketType, n uint32) {
	from := quorumsOf(t, t.N)
	if to := quorumsOf(t, n); from.pr+from.pw > t.N && to.pr+to.pw <= n {
		t.Pr, t.Pw = overlapping(t.Pr, t.Pw, from.pr < majority(t.N), from.pw < majority(t.N))
	}
	if to := quorumsOf(t, n); from.r+from.w > t.N && to.r+to.w <= n {
		t.R, t.W = overlapping(t.R, t.W, from.r < majority(t.N), from.w < majority(t.N))
	}
	if to := quorumsOf(t, n); from.dw >= majority(t.N) && to.dw < majority(n) && to.w >= majority(n) {
		t.Dw = countOf(ringdv1.Count_QUORUM)
	}
	t.N = n
}

// quorums are the numbers of owners for which a type's requests wait.
type quorums struct{ r, w, pr, pw, dw uint32 }

func quorumsOf(t *ringdv1.BucketType, n uint32) quorums {
	resolve := func(c *ringdv1.Count) uint32 {
		switch c.GetSymbol() {
		case ringdv1.Count_QUORUM:
			return majority(n)
		case ringdv1.Count_ALL:
			return n
		}
		return c.GetNumber()
	}
	q := quorums{pr: resolve(t.Pr), pw: resolve(t.Pw), dw: resolve(t.Dw)}
	q.r = max(resolve(t.R), q.pr)
	q.w = max(resolve(t.W), q.pw, q.dw)
	return q
}

func majority(n uint32) uint32 { return n/2 + 1 }

// overlapping returns counts for reads and writes that overlap with any number of owners.
func overlapping(read, write *ringdv1.Count, readsMinority, writesMinority bool) (_, _ *ringdv1.Count) {
	switch {
	case readsMinority:
		return read, countOf(ringdv1.Count_ALL)
	case writesMinority:
		return countOf(ringdv1.Count_ALL), write
	}
	return countOf(ringdv1.Count_QUORUM), countOf(ringdv1.Count_QUORUM)
}

func countOf(symbol ringdv1.Count_Symbol) *ringdv1.Count {
	return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: symbol}}
}
