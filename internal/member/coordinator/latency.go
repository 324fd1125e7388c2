package coordinator

import (
	"math"
	"sync"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/ring"
)

// latencyTracker keeps, for each other member, how long its recent answers took.
type latencyTracker struct {
	mu struct {
		sync.Mutex
		peers map[ring.MemberID]*peerLatency
	}
}

type peerLatency struct {
	mean time.Duration // moving average of the latency of all requests
	p95  time.Duration // estimate of the 95th percentile of reads
	seen time.Time     // when a latency was last recorded
	// medians estimates the median latency of each kind of read. Each rises from its minimum, because
	// the very first read may meet a stall.
	medians [requestKinds]time.Duration
	// askedAt is when the first read since the member's last answer was sent, or zero.
	askedAt time.Time
}

// A member is stalled if it owes the answer to a read, and has sent no answer for stallFactor times
// the median, and at least for stallAfterMin. The mean would not do: slow syncs and earlier stalls
// raise it too much. Each read moves the median by 1/medianSteps.
const (
	stallFactor   = 3
	stallAfterMin = 2 * time.Millisecond
	medianSteps   = 32
)

// requestKind says which estimates the latency of a request belongs to.
type requestKind uint8

const (
	otherRequest requestKind = iota
	singleRead
	batchRead
	requestKinds
)

func (p *peerLatency) moveMedian(kind requestKind, took time.Duration) {
	median := p.medians[kind]
	step := median / medianSteps
	if took < median {
		step = -step
	}
	p.medians[kind] = max(median+step, stallAfterMin/stallFactor)
}

func (p *peerLatency) stallAfter(kind requestKind) time.Duration {
	return max(stallFactor*p.medians[kind], stallAfterMin)
}

func (p *peerLatency) isStalled(now time.Time, kind requestKind) bool {
	return !p.askedAt.IsZero() && now.Sub(p.askedAt) >= p.stallAfter(kind)
}

// forReads returns the latency by which reads choose their owners. A stalled member counts as slow.
func (p *peerLatency) forReads(now time.Time, kind requestKind) time.Duration {
	if p.isStalled(now, kind) {
		return p.mean + lostLatency
	}
	return p.mean
}

const (
	// lostLatency is the minimum latency that is recorded for a request that got no answer.
	lostLatency = time.Second
	// halfLife is the time in which a member's mean latency decays by half if there are no new
	// answers. The decay makes the coordinator try a slow member again after a while.
	halfLife = time.Second
)

// meanShare is the weight of a new answer in the mean. p95Step is the fraction by which a fast
// answer lowers the estimate of the percentile. A slow answer raises the estimate 19 times as much.
// The estimate therefore converges to the time that one in twenty answers exceeds (stochastic
// approximation, Robbins and Monro 1951).
const (
	meanShare = 0.05
	p95Step   = 0.01
)

func newLatencyTracker() *latencyTracker {
	l := new(latencyTracker)
	l.mu.peers = make(map[ring.MemberID]*peerLatency)
	return l
}

// asked records that a read is being sent to the given member. The caller must call observe for it.
func (l *latencyTracker) asked(now time.Time, id ring.MemberID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.peerLocked(id); p.askedAt.IsZero() {
		p.askedAt = now
	}
}

// avoidStalled makes a read ask the stalled owners in v last. It is not for writes: with
// last-write-wins, each change of the owner that gets a forwarded write is a change of clocks.
func (l *latencyTracker) avoidStalled(now time.Time, v *quorum.View) {
	if r := v.Quorums.R; v.HedgeAfter == 0 && 1 < r && r < len(v.Owners) {
		v.HedgeAfter = stallAfterMin // no latency is known yet
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range v.Owners {
		latency := l.ofLocked(now, v.Owners[i].ID)
		v.Owners[i].Latency = latency.forReads(now, singleRead)
	}
}

// observe records the latency of one request to the given member. The parameter answered is false
// if no answer arrived.
func (l *latencyTracker) observe(now time.Time, id ring.MemberID, took time.Duration, kind requestKind, answered bool) {
	if !answered {
		took = max(took, lostLatency)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peerLocked(id)
	if p.seen.IsZero() {
		p.mean = took
	}
	p.mean += time.Duration(meanShare * float64(took-p.mean))
	p.seen = now
	p.askedAt = time.Time{}
	if kind != otherRequest {
		p.moveMedian(kind, took)
	}
	if kind != singleRead {
		return
	}
	if p.p95 == 0 {
		p.p95 = 2 * took
	}
	step := p95Step * float64(p.p95)
	if took > p.p95 {
		p.p95 += time.Duration(19 * step)
	} else {
		p.p95 -= time.Duration(step)
	}
}

// overdue marks a member as slow when a request has given up waiting for it. Without this mark, the
// member would seem fast until its answer arrives or is reported lost, which may take many seconds.
func (l *latencyTracker) overdue(now time.Time, id ring.MemberID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peerLocked(id)
	p.mean = max(p.mean, lostLatency)
	p.seen = now
}

// peerLocked returns the latency statistics of the given member, which it creates if necessary.
func (l *latencyTracker) peerLocked(id ring.MemberID) *peerLatency {
	p, ok := l.mu.peers[id]
	if !ok {
		p = new(peerLatency)
		l.mu.peers[id] = p
	}
	return p
}

// of returns the latency statistics of the given member, or zero if none was observed.
func (l *latencyTracker) of(now time.Time, id ring.MemberID) peerLatency {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ofLocked(now, id)
}

func (l *latencyTracker) ofLocked(now time.Time, id ring.MemberID) peerLatency {
	p, ok := l.mu.peers[id]
	if !ok {
		return peerLatency{}
	}
	known := *p
	if idle := now.Sub(p.seen); idle > halfLife {
		known.mean = time.Duration(float64(known.mean) * math.Exp2(-float64(idle)/float64(halfLife)))
	}
	return known
}
