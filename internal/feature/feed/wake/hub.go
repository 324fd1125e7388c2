package wake

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// PollEvery is the delay after a failed long-poll request to a member. Each failure wakes the
	// readers that read from that member. So if a member doesn't support long polls, as in an older
	// release, the readers fall back to polling it at this interval.
	PollEvery = 250 * time.Millisecond
	// requestEvery is the minimum interval between two long-poll requests to one member. A busy member
	// batches its change notifications meanwhile.
	requestEvery = 4 * time.Millisecond
	// holdPerSource, multiplied by the number of members that the hub polls, is the timeout of a
	// long-poll request. So an idle hub sends one request per second in total, until the timeout
	// reaches replica.FeedHoldMax.
	holdPerSource = time.Second
	// answerWithin is how late an answer may be before the request counts as failed.
	answerWithin = time.Second
)

// Hub waits for changes on behalf of all readers at one member, with one long-poll request to each
// source member.
type Hub struct {
	cluster   Cluster
	followers []*Follower
	bySubject map[replica.FeedSubject][]*Follower
	sources   []*sourceMember
	requests  uint64 // number of requests made so far
	// followed has the partitions that have followers. Their owners are next checked at ownerCheckAt.
	followed     map[ring.PartitionID]*followedPartition
	ownerCheckAt time.Time
}

// sourceMember is a member that local readers read from, and that the hub long-polls for changes.
type sourceMember struct {
	id ring.MemberID
	// uses counts the followed partitions that are read from this member, by subject (a bucket type,
	// bucket or collection). The slice subjects caches its sorted keys, or is nil.
	uses     map[replica.FeedSubject]int
	subjects []replica.FeedSubject
	heard    replica.FeedStamp
	// request is the sequence number of the pending long-poll request, or 0 if there is none. The
	// request times out at failsAt.
	request uint64
	failsAt time.Time
	// hasNewSubject is true if a reader has started following a bucket type, bucket or collection that
	// the last request did not include.
	hasNewSubject bool
	requestAt     time.Time // the earliest time for the next request
}

// Request is a message that the caller of [Hub.Step] has to send. Its outcome goes to [Hub.Ended].
type Request struct {
	To       ring.MemberID
	Message  replica.AwaitChanges
	Deadline time.Time
	number   uint64
}

// NewHub returns a hub without followers.
func NewHub(c Cluster) *Hub {
	return &Hub{
		cluster:   c,
		bySubject: make(map[replica.FeedSubject][]*Follower),
		followed:  make(map[ring.PartitionID]*followedPartition),
	}
}

// Step returns the requests that are due, and when it has to be called again. The time is zero if
// no call is needed. Also call it after Hub.Ended, and after the methods of a Follower.
func (h *Hub) Step(now time.Time) (requests []Request, next time.Time) {
	next = h.checkOwners(now)
	h.sources = slices.DeleteFunc(h.sources, func(s *sourceMember) bool { return len(s.uses) == 0 })
	for _, s := range h.sources {
		if s.request != 0 && !now.Before(s.failsAt) {
			h.fail(now, s)
		}
		if s.request == 0 || s.hasNewSubject {
			if now.Before(s.requestAt) {
				next = earliest(next, s.requestAt)
				continue
			}
			requests = append(requests, h.newRequest(now, s))
		}
		next = earliest(next, s.failsAt)
	}
	return requests, next
}

func (h *Hub) newRequest(now time.Time, s *sourceMember) Request {
	if s.subjects == nil {
		s.subjects = slices.Sorted(maps.Keys(s.uses))
	}
	hold := min(time.Duration(len(h.sources))*holdPerSource, replica.FeedHoldMax)
	deadline := now.Add(hold + answerWithin)
	if s.request == 0 {
		// A request that replaces a pending one keeps the old deadline. Otherwise a steady flow of new
		// readers would hide that the member has stopped answering.
		s.failsAt = deadline
	}
	h.requests++
	s.request = h.requests
	s.hasNewSubject = false
	s.requestAt = now.Add(requestEvery)
	return Request{s.id, replica.AwaitChanges{Subjects: s.subjects, Heard: s.heard, Hold: hold}, deadline, s.request}
}

// Ended handles the outcome of a request. The answer is nil if none will come.
func (h *Hub) Ended(now time.Time, r Request, answer replica.Message) {
	s := h.source(r.To)
	if s == nil {
		return
	}
	m, ok := answer.(replica.AwaitChangesAnswer)
	if !ok {
		if r.number == s.request {
			h.fail(now, s)
		}
		return
	}
	for _, mark := range m.Marks {
		for _, f := range h.bySubject[mark.Subject] {
			f.marked(s.id, mark.Partition)
		}
	}
	s.heard = m.Stamp
	s.failsAt = now.Add(r.Message.Hold + answerWithin)
	if r.number == s.request {
		s.request = 0
	}
}

// fail handles a failed long poll by waking all readers of the member s. If s doesn't answer their
// reads either, they switch to another owner.
func (h *Hub) fail(now time.Time, s *sourceMember) {
	s.request = 0
	s.requestAt = now.Add(PollEvery)
	for _, f := range h.followers {
		f.marked(s.id, replica.AnyPartition)
	}
}

// source returns the state for the given member, or nil if the hub is not polling it.
func (h *Hub) source(id ring.MemberID) *sourceMember {
	if i := slices.IndexFunc(h.sources, func(s *sourceMember) bool { return s.id == id }); i >= 0 {
		return h.sources[i]
	}
	return nil
}

// use records that a follower of subject reads one more partition from the given member. Hub.release undoes it.
func (h *Hub) use(id ring.MemberID, subject replica.FeedSubject) {
	s := h.source(id)
	if s == nil {
		s = &sourceMember{id: id, uses: make(map[replica.FeedSubject]int)}
		h.sources = append(h.sources, s)
	}
	s.uses[subject]++
	if s.uses[subject] == 1 {
		s.subjects = nil
		s.hasNewSubject = true
	}
}

func (h *Hub) release(id ring.MemberID, subject replica.FeedSubject) {
	s := h.source(id)
	s.uses[subject]--
	if s.uses[subject] == 0 {
		delete(s.uses, subject)
		s.subjects = nil
	}
}
