package mirror

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
)

// progress tracks how far a follower has copied its share of the keys from the source site. It is
// safe for concurrent use.
type progress struct {
	// sections lists the follower's sections (subsets of the keys). sectionCount is the number of
	// sections in the whole bucket type.
	sections     []sectionID
	sectionCount int
	wall         func() time.Time

	mu struct {
		sync.Mutex
		checkpoints map[sectionID]*checkpoint
		// advanced is the set of sections whose feed positions have changed since they were last stored.
		advanced    map[sectionID]bool
		hasCaughtUp bool
		behindSince time.Time
		comparisons int64
	}
}

func newProgress(sections []sectionID, sectionCount int, wall func() time.Time) *progress {
	p := &progress{sections: sections, sectionCount: sectionCount, wall: wall}
	p.mu.checkpoints = make(map[sectionID]*checkpoint)
	p.mu.advanced = make(map[sectionID]bool)
	for _, s := range sections {
		p.resume(s, checkpoint{})
	}
	return p
}

func (p *progress) resume(s sectionID, from checkpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if from.Positions == nil {
		from.Positions = make(map[uint32][]byte)
	}
	p.mu.checkpoints[s] = &from
}

func (p *progress) checkpoint(s sectionID) checkpoint {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := *p.mu.checkpoints[s]
	c.Positions = maps.Clone(c.Positions)
	return c
}

func (p *progress) fallBehind(since time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.behindSince = since
}

// advance records that b has been copied, and moves the feed positions past it.
func (p *progress) advance(b changeBatch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for partition, at := range b.Positions {
		if s := sectionID(partition) % sectionID(p.sectionCount); p.mu.checkpoints[s] != nil {
			p.mu.checkpoints[s].Positions[partition] = at
			p.mu.advanced[s] = true
		}
	}
	p.mu.hasCaughtUp = p.mu.hasCaughtUp || b.CaughtUp
	if b.BacklogMs == 0 {
		p.mu.behindSince = time.Time{}
	}
}

// takeAdvanced returns the sections whose positions have advanced since the last call.
func (p *progress) takeAdvanced() []sectionID {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer clear(p.mu.advanced)
	return slices.Sorted(maps.Keys(p.mu.advanced))
}

// recordCompared records that section s has been compared and copied up to, but excluding, the
// given key. A zero key means that the comparison is complete.
func (p *progress) recordCompared(s sectionID, next replica.Key) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.mu.checkpoints[s]
	c.Bucket = []byte(next.Bucket)
	c.Key = []byte(next.Key)
	if next == (replica.Key{}) {
		c.ComparedAt = p.wall()
		c.IsFinal = c.DemotedAt != 0
		c.IsAsked = false
		p.mu.comparisons++
	}
}

// status returns the follower's status. Its counts are numbers of sections, which the caller must
// convert with Job.inCells.
func (p *progress) status() pass.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := pass.Status{
		Totals:      pass.Totals{Comparisons: p.mu.comparisons},
		BehindSince: p.mu.behindSince,
		ComparedAt:  p.wall(),
	}
	for _, c := range p.mu.checkpoints {
		if c.ComparedAt.IsZero() {
			out.Copying++
		}
		if c.isDue(p.wall()) {
			out.Comparing++
		}
		if c.ComparedAt.Before(out.ComparedAt) {
			out.ComparedAt = c.ComparedAt
		}
	}
	out.Unsettled = out.Copying
	if !p.mu.hasCaughtUp {
		out.Unsettled = len(p.sections)
	}
	out.Behind = out.Unsettled
	if !out.BehindSince.IsZero() {
		out.Behind = len(p.sections)
	}
	return out
}
