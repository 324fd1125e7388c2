package queue

import "slices"

// A batch stops growing at these limits. They keep its work near that of one large transaction.
const (
	BatchKeysMax     = 100
	BatchRequestsMax = 128
)

// A Queue orders the requests for keys of type K. The zero value is ready for use. It is not safe for
// concurrent use.
type Queue[K comparable, T any] struct {
	lines map[K]*line[K, T] // of the keys in use
}

// A line holds the requests for one key. Any two requests have the same order in all lines, so they
// can't wait for each other.
type line[K comparable, T any] struct {
	key     K
	user    *reservation[K, T] // nil if no reservation has the key
	waiting []*Request[K, T]
}

// A reservation is the use of some keys by one batch.
type reservation[K comparable, T any] struct {
	batch []*Request[K, T]
	lines []*line[K, T]
}

// Join queues a New request behind all earlier requests for its keys. If there are none, it is
// Leading when Join returns.
func (q *Queue[K, T]) Join(r *Request[K, T]) {
	if q.lines == nil {
		q.lines = make(map[K]*line[K, T])
	}
	r.status = Waiting
	r.lines = make([]*line[K, T], 0, len(r.Keys))
	for _, key := range r.Keys {
		l := q.lines[key]
		if l == nil {
			l = &line[K, T]{key: key}
			q.lines[key] = l
		}
		if isNamedTwice := len(l.waiting) > 0 && l.waiting[len(l.waiting)-1] == r; !isNamedTwice {
			l.waiting = append(l.waiting, r)
			r.lines = append(r.lines, l)
		}
	}
	r.hasWaited = !r.isNext(nil)
	if !r.hasWaited {
		t := new(reservation[K, T])
		t.add(r)
		t.begin()
	}
}

// InUse returns how many of the given keys some request uses or waits for.
func (q *Queue[K, T]) InUse(keys []K) (count int) {
	for _, key := range keys {
		if q.lines[key] != nil {
			count++
		}
	}
	return count
}

// Leave removes a request that is Waiting or Following, and ignores any other.
func (q *Queue[K, T]) Leave(r *Request[K, T]) {
	switch r.status {
	case Following:
		r.status = Left
		r.hasLeftBatch = true
	case Waiting:
		r.status = Left
		for _, l := range r.lines {
			i := slices.Index(l.waiting, r)
			l.waiting = slices.Delete(l.waiting, i, i+1)
		}
		q.reserveKeys(r.lines)
	}
}

// End ends the reservation of a Leading request. It puts some requests of the batch back at the front of the
// queue, in the given order: first those that go on alone, and then those that may share again. All
// others are Done.
func (q *Queue[K, T]) End(leader *Request[K, T], alone, again []*Request[K, T]) {
	t := leader.reservation
	leader.reservation = nil
	for i, r := range slices.Backward(slices.Concat(alone, again)) {
		if r.status == Left {
			continue
		}
		r.Shares = i >= len(alone)
		for _, l := range r.lines {
			l.waiting = slices.Insert(l.waiting, 0, r)
		}
		r.become(Waiting)
	}
	for _, r := range t.batch {
		if r.status == Leading || r.status == Following {
			r.become(Done)
		}
	}
	for _, l := range t.lines {
		l.user = nil
	}
	q.reserveKeys(t.lines)
}

// reserveKeys begins the reservations that have become possible, now that the given lines have changed.
func (q *Queue[K, T]) reserveKeys(changed []*line[K, T]) {
	for _, l := range changed {
		if l.user == nil && len(l.waiting) == 0 {
			delete(q.lines, l.key)
		}
	}
	var granted []*reservation[K, T]
	var shared *reservation[K, T] // the reservation that takes further requests
	for candidates := appendFirsts(nil, changed); len(candidates) > 0; candidates = candidates[1:] {
		r := candidates[0]
		r.isCandidate = false
		t := shared
		if !r.Shares || t == nil || !t.hasRoomFor(r) {
			t = new(reservation[K, T])
		}
		if !r.isNext(t) {
			continue
		}
		if len(t.batch) == 0 {
			granted = append(granted, t)
		}
		t.add(r)
		if r.Shares {
			shared = t
			candidates = appendFirsts(candidates, r.lines)
		}
	}
	for _, t := range granted {
		t.begin()
	}
}

// appendFirsts appends the first waiting request of each line, unless it is a candidate already.
func appendFirsts[K comparable, T any](candidates []*Request[K, T], lines []*line[K, T]) []*Request[K, T] {
	for _, l := range lines {
		if len(l.waiting) > 0 && !l.waiting[0].isCandidate {
			l.waiting[0].isCandidate = true
			candidates = append(candidates, l.waiting[0])
		}
	}
	return candidates
}

func (t *reservation[K, T]) hasRoomFor(r *Request[K, T]) bool {
	keys := len(t.lines)
	for _, l := range r.lines {
		if l.user != t {
			keys++
		}
	}
	return keys <= BatchKeysMax && len(t.batch) < BatchRequestsMax
}

// add moves r from the front of its lines into the batch.
func (t *reservation[K, T]) add(r *Request[K, T]) {
	t.batch = append(t.batch, r)
	for _, l := range r.lines {
		l.waiting[0] = nil
		l.waiting = l.waiting[1:]
		if l.user == nil {
			l.user = t
			t.lines = append(t.lines, l)
		}
	}
}

func (t *reservation[K, T]) begin() {
	leader := slices.MaxFunc(t.batch, func(a, b *Request[K, T]) int { return a.Deadline.Compare(b.Deadline) })
	leader.reservation = t
	leader.become(Leading)
	for _, r := range t.batch {
		if r != leader {
			r.become(Following)
		}
	}
}
