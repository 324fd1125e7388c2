package queue

import "time"

// Status says where a request is.
type Status uint8

// The statuses of a request.
const (
	New       Status = iota // has not joined the queue
	Waiting                 // waits for earlier requests
	Leading                 // has its keys, and must call Queue.End
	Following               // is in a batch that another request leads
	Done                    // its reservation has ended, and it was not put back
	Left                    // has stopped waiting or following
)

// A Request is a place in a Queue. Its owner sets the exported fields before it joins.
type Request[K comparable, T any] struct {
	// Keys may name a key twice.
	Keys []K
	// Shares allows the request in a batch with others. Queue.End may clear it.
	Shares bool
	// Deadline chooses the leader of a batch: the request with the latest one, which can do the work
	// of all others in its own time.
	Deadline time.Time
	// Item is what the leader of a batch needs to know of the request.
	Item T
	// Notify is called whenever the queue has changed the status. It must not block, or call the queue.
	Notify func()

	status       Status
	hasWaited    bool
	hasLeftBatch bool
	lines        []*line[K, T]      // one for each distinct key
	reservation  *reservation[K, T] // set while the request leads
	// isCandidate is set while the request is in the list that Queue.reserveKeys works through.
	isCandidate bool
}

// Status returns the status of the request.
func (r *Request[K, T]) Status() Status { return r.status }

// HasWaited reports whether the request found one of its keys in use.
func (r *Request[K, T]) HasWaited() bool { return r.hasWaited }

// HasLeftBatch reports whether the request has left while it was Following, so that its leader may still
// do its work.
func (r *Request[K, T]) HasLeftBatch() bool { return r.hasLeftBatch }

// Batch returns the requests that a Leading request works for, including itself. Those with a key in
// common are in the order of their arrival. Any but the leader may leave at any time.
func (r *Request[K, T]) Batch() []*Request[K, T] { return r.reservation.batch }

func (r *Request[K, T]) become(s Status) {
	r.status = s
	r.Notify()
}

// isNext reports whether the request waits for nothing, or only for t.
func (r *Request[K, T]) isNext(t *reservation[K, T]) bool {
	for _, l := range r.lines {
		if l.waiting[0] != r || (l.user != nil && l.user != t) {
			return false
		}
	}
	return true
}
