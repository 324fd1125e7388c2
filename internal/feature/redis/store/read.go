package store

import (
	"cmp"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/quorum"
)

// A keysetReader serves the read-only calls on one keyset. All calls that are queued when a
// quorum read starts share that read.
type keysetReader struct {
	queueConsumer[*activeCall]
	// calls holds the calls that wait for the current read. Its result is stored in the next two
	// fields.
	calls []*activeCall
	found storedValue
	err   error
}

func startReader(l queueConsumer[*activeCall]) { (&keysetReader{queueConsumer: l}).next() }

func (r *keysetReader) next() {
	r.calls = r.takeWaiting()
	if len(r.calls) == 0 {
		r.leave()
		return
	}
	r.loop.read(ReadRequest{Key: r.id.Key(), Deadline: r.calls[0].deadline, Done: func(found quorum.Result, err error) {
		r.found = storedIn(found.Object)
		r.err = err
		r.loop.do(r.afterRead)
	}})
}

func (r *keysetReader) afterRead() {
	effort := 0
	for _, p := range r.calls {
		effort += effortOf(&p.step, len(r.found.value))
	}
	if r.err == nil && effort <= loopEffortMax && !keyset.HasPages(r.found.value) {
		r.answer()
		r.next()
		return
	}
	r.spawn(func() {
		r.found, r.err = r.readAgain(r.id.Key(), r.calls[0].deadline, r.found, r.err)
		r.answer()
		r.loop.do(r.next)
	})
}

// answer answers the calls from the current read. A call that needs an uncached page continues in
// its own goroutine, so that it delays no other call.
func (r *keysetReader) answer() {
	id, found := r.id, r.found
	for _, p := range r.tryCalls(id, found, r.err, r.calls, true) {
		r.spawn(func() { r.tryCalls(id, found, nil, []*activeCall{p}, false) })
	}
}

// tryCalls executes read-only calls against the given stored keyset, or fails them if failure is not
// nil. It forwards calls that it can't answer to the keyset's owner. If isCachedOnly is set, it
// returns the calls that need an uncached page, without answering them.
func (s *Store) tryCalls(
	id keyset.ID, found storedValue, failure error, calls []*activeCall, isCachedOnly bool,
) (lacking []*activeCall) {
	var memory *memoryReservation
	if keyset.HasPages(found.value) {
		memory = new(newReservation(s.callsMemory))
	}
	g, decodeErr := s.decode(id, found, memory)
	world, clockErr := s.world()
	if err := cmp.Or(failure, decodeErr, clockErr); err != nil {
		for _, p := range calls {
			p.finish(keyset.Result{}, err)
		}
		return nil
	}
	source, hasPages := g.Pages.(*keysetPages)
	if hasPages {
		source.isCachedOnly, source.until = isCachedOnly, calls[0].deadline
	}
	draft := keyset.Draft{Environment: world, Keysets: keyset.Only(id, g)}
	for _, p := range calls {
		result := draft.Try(id.DB, &p.step, keyset.CallBytesMax)
		lacksPage := false
		if hasPages { // reset the memory accounting for the next call
			memory.Release()
			clear(source.counted)
			lacksPage = source.hasMissedCache.Swap(false)
		}
		switch {
		case isFinal(result):
			p.finish(result, nil)
		case lacksPage:
			lacking = append(lacking, p)
		default:
			// Forward to the owner, for example because a key has expired or is locked, or this
			// copy's pages are stale.
			p.finishAsync(p.atRunner)
		}
	}
	return lacking
}

// isFinal reports whether a result can be returned to the client, rather than requiring a retry.
func isFinal(r keyset.Result) bool { return r.Outcome == keyset.Done || r.Outcome == keyset.Aborted }
