package restoring

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// segmentSender reads and stores segments, each in a goroutine. It changes nothing in the restorer, but passes
// what has happened to Run's goroutine.
type segmentSender struct {
	*restorer
	// events takes functions for Run's goroutine to call.
	events chan<- func()
	// workers limits the requests in flight, by their callWeight.
	workers *workerLimit
	// running counts the segments in progress, which share the workers.
	running atomic.Int64
	// taken counts the records that the segments have taken so far.
	taken atomic.Int64
}

// inFlightBatch is a batch that is being stored. Its result fields are valid once the done channel
// is closed.
type inFlightBatch struct {
	batch
	done   chan struct{}
	stored records.StoreResult
	err    error
}

// sendAll restores the segments that are not finished according to earlier, the progress of earlier runs.
// The first error ends all of them.
func (s *segmentSender) sendAll(ctx context.Context, stages []restoreStage, earlier map[string]segmentProgress) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for _, st := range stages {
		var sending sync.WaitGroup
		limit := newWorkerLimit(st.concurrency)
		for _, seg := range st.segments {
			t, p := &segmentTally{restorer: s.restorer, segment: seg.name}, earlier[seg.name]
			if p.IsFinished {
				s.events <- func() { t.skipFinished(p.Done) }
				continue
			}
			release := limit.occupy(1)
			sending.Go(func() {
				defer release()
				if err := s.send(ctx, seg, p.Done, t); err != nil {
					fail(err)
				}
			})
		}
		sending.Wait()
	}
	return context.Cause(ctx)
}

// send restores a segment, except for its first done records.
func (s *segmentSender) send(ctx context.Context, seg segment, done int64, t *segmentTally) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.running.Add(1)
	defer s.running.Add(-1)
	from := s.newPipeline(seg.chain)
	from.window = sortWindow{sendOrder: s.order, placements: s.placements}
	pull, stop := iter.Pull2(from.all)
	defer stop()
	batches := &batcher{pipeline: from, pull: pull, services: &s.services}
	err := batches.advance()
	if err == nil {
		done, err = batches.skip(done)
		s.events <- func() { t.skip(done) }
	}
	if err == nil {
		err = s.sendBatches(ctx, batches, t)
	}
	s.events <- func() { t.end(from, err) }
	return err
}

// sendBatches stores batches concurrently. It passes their results on in order, so that a single
// count describes the progress of the segment.
func (s *segmentSender) sendBatches(ctx context.Context, batches *batcher, t *segmentTally) (err error) {
	var storing sync.WaitGroup
	defer storing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var sent []*inFlightBatch
	var unfinished chan struct{} // the last batch's done channel, if its Redis key continues in the next batch
	for ; batches.more() || len(sent) > 0; sent = sent[1:] {
		for batches.more() && s.canStartRound(sent) {
			b := &inFlightBatch{done: make(chan struct{})}
			b.batch, err = s.takeRound(batches)
			if err != nil {
				return err
			}
			before := unfinished
			sent = append(sent, b)
			unfinished = nil
			if redisrecord.IsRun(b.Records[len(b.Records)-1]) {
				unfinished = b.done
			}
			storing.Go(func() {
				defer close(b.done)
				if before != nil {
					<-before
				}
				b.stored, b.err = s.store(ctx, b.batch)
			})
		}
		oldest := sent[0]
		<-oldest.done
		if oldest.err != nil {
			return oldest.err
		}
		sent[0] = nil
		s.events <- func() { t.add(oldest) }
	}
	return nil
}
