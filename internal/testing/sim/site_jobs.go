package sim

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/testing/sim/blocking"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A job's intervals are shorter by tickSpeed, and its calendar may be faster by calendarSpeed.
const tickSpeed, calendarSpeed = 3, 1500

// mirrorJobHost is a member that runs a job of package mirror. It implements blocking.Host.
type mirrorJobHost struct {
	siteEndpoint
	job     mirror.Job
	process *blocking.Process
	// shown caches a copy of the cluster state shownFor, with the feed retentions that the vnodes use.
	shown, shownFor *state.State
}

// anyJobHost returns a job for the link with another site, or nil if no member serves.
func (w *world) anyJobHost(other *world) *mirrorJobHost {
	at, ok := w.anyEndpoint(mirroredType)
	if !ok {
		return nil
	}
	h := &mirrorJobHost{siteEndpoint: at}
	h.process = blocking.NewProcess(h)
	h.job = mirror.Job{Type: h.State().BucketTypes[mirroredType], Link: w.linkTo(other)}
	for cell := range max(w.config.Partitions, other.config.Partitions) {
		h.job.Cells = append(h.job.Cells, cell)
	}
	return h
}

// State implements blocking.Host.
func (h *mirrorJobHost) State() *state.State {
	if h.shownFor != h.m.state {
		h.shown, h.shownFor = new(*h.m.state), h.m.state
		h.shown.BucketTypes = h.m.installed().BucketTypes
	}
	return h.shown
}

// Now implements blocking.Host.
func (h *mirrorJobHost) Now() time.Time { return h.m.w.now }

// Wall implements blocking.Host. Only runs with an odd seed get to a daily comparison, which would
// hide what the feed has missed.
func (h *mirrorJobHost) Wall() time.Time {
	if h.m.w.config.Seed%2 == 0 {
		return h.Now().UTC()
	}
	return begin.Add(h.Now().Sub(begin) * calendarSpeed).UTC()
}

// UntilTick implements blocking.Host.
func (h *mirrorJobHost) UntilTick(interval time.Duration) time.Duration {
	return h.m.w.upTo(2 * interval / tickSpeed)
}

// NewRequestID implements blocking.Host.
func (h *mirrorJobHost) NewRequestID() causal.RequestID { return h.m.w.newRequestID() }

// Later implements blocking.Host.
func (h *mirrorJobHost) Later(d time.Duration, do func()) {
	h.m.w.after(d, func() { h.m.unpaused(h.incarnation, do) })
}

// Request implements blocking.Host. Now and then a request is slow to begin, so that other copiers overtake it.
func (h *mirrorJobHost) Request(
	typeName string, p ring.PartitionID, o replica.Options, begin func(quorum.View) quorum.Op, done func(quorum.Result),
) {
	delay := time.Millisecond
	if h.m.w.chance(1) {
		delay = time.Second
	}
	h.Later(h.m.w.upTo(delay), func() {
		v := h.m.viewOf(typeName, p, o, h.Now().Add(answerWithin))
		h.m.launch(begin(v), v, done)
	})
}

// TouchedAt implements blocking.Host.
func (h *mirrorJobHost) TouchedAt(p ring.PartitionID) time.Time {
	return h.m.w.federation.mirrors.touchedAt[sitePartition{h.m.w, p}]
}
