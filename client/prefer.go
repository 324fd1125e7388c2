package client

import (
	"math/bits"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
)

// This file chooses the member for the first attempt of a plain read, put or delete. Each client
// ranks the members at random, and prefers the owner with the best rank. So its requests share
// frames and syncs, while different clients prefer different members. Whenever the preferred owner
// is slow, busy or suspected, requests go to the first owners of their keys, which spreads them
// over all members. DESIGN.md has the reasons.

const (
	// preferAfter is the number of requests to a bucket type after which the client fetches the type's
	// properties, which it needs to choose a preferred owner. For a program that makes fewer requests,
	// the lookup would cost more than it saves.
	preferAfter = 64
	// preferBytesMax is the size of the largest request that is sent to the client's preferred owner of
	// a key. A larger request gains nothing from being batched with others, and its coordinator has to
	// forward it to every other owner.
	preferBytesMax = 16 << 10
	// Every sampleEvery-th request is a sample: it goes to another owner, to compare latencies.
	// After samplesMin samples, the preferred owner counts as slow if its mean latency exceeds
	// slowFactor times the mean latency of the samples, plus slowMargin. The bound is generous
	// because a sample doesn't queue behind the client's other requests.
	sampleEvery = 256
	samplesMin  = 8
	slowFactor  = 3
	slowMargin  = time.Millisecond
)

// avoidBackoff is how long the client stops preferring a member that was slow. The time doubles if
// the member is soon slow again.
var avoidBackoff = clock.Backoff{Min: time.Second, Max: 8 * time.Second}

// typeRouting holds the properties of a bucket type that decide which owners the client may send a
// request to.
type typeRouting struct {
	// owners is the number of a partition's owners among which the client may choose: the type's n, or
	// 0 if requests must go to the first owner.
	owners int
	// readers is like owners, for reads that go around a stalled member. Any owner can read a strict key.
	readers int
	// byClock is true if the type uses last-write-wins. The client then sends no writes to a second
	// owner just to compare latencies: consecutive writes are most likely to keep their order if
	// one member's clock timestamps them all.
	byClock bool
}

func routingOf(t *ringdv1.BucketType) *typeRouting {
	n := int(t.GetN())
	// Send requests to each key's first owner, instead of to one preferred member, in these cases
	// too:
	//   - r+w <= n. A read then sees the latest write only because both go to the same owner.
	//   - The type has a rate limit. Each member enforces it separately, so preferring one member
	//     would lower the throughput.
	overlap := ownersIn(t.GetR(), n)+ownersIn(t.GetW(), n) > n
	if t.GetData() != ringdv1.DataKind_DATA_KIND_NONE || t.GetRequestRate() > 0 || !overlap {
		n = 0
	}
	if t.GetStrict() {
		return &typeRouting{readers: n, byClock: t.GetLastWriteWins()}
	}
	return &typeRouting{owners: n, readers: n, byClock: t.GetLastWriteWins()}
}

// ownersIn converts count, which may be symbolic, to a number of owners for the replication factor
// n.
func ownersIn(count *ringdv1.Count, n int) int {
	switch {
	case count.GetNumber() > 0:
		return int(count.GetNumber())
	case count.GetSymbol() == ringdv1.Count_ALL:
		return n
	}
	return n/2 + 1
}

// routing returns how requests to a bucket type are routed, or nil if that is not known yet. It
// starts a lookup after preferAfter requests, and again each time the number of requests doubles.
func (c *Client) routing(kind *bucketTypeState) *typeRouting {
	r := kind.routing.Load()
	if r == nil {
		if n := kind.unrouted.Add(1); n >= preferAfter && bits.OnesCount64(n) == 1 {
			c.lookUp(kind)
		}
	}
	return r
}

// ownerChoice records how a request with a preferred owner was routed.
type ownerChoice struct {
	preferred *endpoint // the client's preferred owner of the key, or nil
	isSample  bool      // the request went to another owner, to compare latencies
	began     time.Duration
}

// mayChooseOwner reports whether the request may go to any owner, if its bucket type allows that.
func (d *requestDriver) mayChooseOwner() bool {
	h := d.head
	return h.anyOwner && h.size <= preferBytesMax && h.batchErr == nil && !d.c.config.FirstOwner
}

// prefer chooses the member for the request's first attempt. It returns nil if that attempt should
// go to the key's first owner.
func (d *requestDriver) prefer(v *ringView, now time.Duration) *endpoint {
	h := d.head
	if !d.mayChooseOwner() {
		return nil
	}
	r := d.c.routing(d.typeState)
	if r == nil {
		return nil
	}
	owners := v.ownersOf(h.key)
	best, second := bestRanked(owners[:min(r.owners, len(owners))])
	if second == nil || best.health.until.Load() != 0 || best.hasFullFrame() {
		return nil
	}
	ok, sampleIsDue := best.latency.take(now, h.write)
	if !ok {
		return nil
	}
	d.choice = ownerChoice{preferred: best, began: now}
	if sampleIsDue && !(h.write && r.byClock) && second.health.until.Load() == 0 {
		d.choice.isSample = true
		return second
	}
	return best
}

// bestRanked returns the two owners that come first in the client's order of preference. A result
// is nil if there are too few owners.
func bestRanked(owners []*endpoint) (best, second *endpoint) {
	for _, e := range owners {
		switch {
		case best == nil || e.rank < best.rank:
			best, second = e, best
		case second == nil || e.rank < second.rank:
			second = e
		}
	}
	return best, second
}

// hasFullFrame reports whether the requests in flight to the member would already fill a frame (one
// message on the stream), so that sending more there would not improve batching.
func (e *endpoint) hasFullFrame() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.mu.queue)+len(e.mu.sent) >= frameRequestsMax
}

// recordLatency reports the latency and the outcome of the request to the preferred owner's
// latencyTracker, and to the median of its bucket type.
func (d *requestDriver) recordLatency(err *Error) {
	now := d.c.now()
	if err == nil && d.first.endpoint != nil && d.eligibleOwners() > 1 {
		d.median().add(now - d.first.began)
	}
	if d.choice.preferred == nil {
		return
	}
	p := &d.choice.preferred.latency
	took := now - d.choice.began
	isOverloaded := err != nil && err.Code == CodeOverloaded
	attempts := d.attempts
	if d.earlyHedge != nil {
		attempts-- // a short stall must not move last-write-wins puts to other members' clocks
	}
	troubled := attempts > 1 || took > d.c.config.AttemptAfter || isOverloaded
	switch {
	case troubled && !d.choice.isSample:
		p.avoid(now)
	case err == nil:
		p.answered(now, took, d.head.write, d.choice.isSample)
	}
}

// latencyTracker decides whether a member answers quickly enough to be preferred. Times are since
// the client's start. Goroutines may share it.
type latencyTracker struct {
	mu struct {
		sync.Mutex
		// avoidedUntil is when the member may be preferred again, and avoidedFor how long it was last avoided.
		avoidedUntil, avoidedFor time.Duration
		// Reads and writes are compared separately, because only writes wait for a disk.
		reads, writes latencyComparison
	}
}

// latencyComparison holds the latencies of a preferred member, and those of the sample requests that went
// to other owners instead.
type latencyComparison struct {
	taken        int
	own, samples meanTime
}

type meanTime struct {
	sum time.Duration
	n   int
}

func (m *meanTime) add(d time.Duration) { m.sum, m.n = m.sum+d, m.n+1 }
func (m *meanTime) mean() time.Duration { return m.sum / time.Duration(max(m.n, 1)) }

func (p *latencyTracker) comparisonLocked(write bool) *latencyComparison {
	if write {
		return &p.mu.writes
	}
	return &p.mu.reads
}

// take counts a request, and reports whether the member may currently be preferred for it. If
// sampleIsDue is true, the request should go to another owner instead, to compare latencies.
func (p *latencyTracker) take(now time.Duration, write bool) (ok, sampleIsDue bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now < p.mu.avoidedUntil {
		return false, false
	}
	c := p.comparisonLocked(write)
	c.taken++
	return true, c.taken%sampleEvery == 0
}

// answered records the latency of a request. Once there are enough samples from other owners, it
// stops preferring the member if it is much slower than they are, and resets the statistics.
func (p *latencyTracker) answered(now, took time.Duration, write, isSample bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.comparisonLocked(write)
	if !isSample {
		c.own.add(took)
		return
	}
	c.samples.add(took)
	if c.samples.n < samplesMin {
		return
	}
	if c.own.mean() > slowFactor*c.samples.mean()+slowMargin {
		p.avoidLocked(now)
	}
	*c = latencyComparison{}
}

// avoid stops the member from being preferred for a while.
func (p *latencyTracker) avoid(now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.avoidLocked(now)
}

func (p *latencyTracker) avoidLocked(now time.Duration) {
	switch since := now - p.mu.avoidedUntil; {
	case since < 0:
		return // already avoided: concurrent slow requests count once
	case since > avoidBackoff.Max:
		p.mu.avoidedFor = avoidBackoff.Min
	default:
		p.mu.avoidedFor = avoidBackoff.Next(p.mu.avoidedFor)
	}
	p.mu.avoidedUntil = now + p.mu.avoidedFor
	p.mu.reads, p.mu.writes = latencyComparison{}, latencyComparison{}
}
