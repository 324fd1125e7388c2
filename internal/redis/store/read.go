package store

import (
	"cmp"

	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/quorum"
)

// A reader answers the calls that only read a group. Calls share a read if it begins after all of them.
type reader struct {
	lane[*progress]
	// calls wait for the present read, whose outcome is found or err.
	calls []*progress
	found stored
	err   error
}

func startReader(l lane[*progress]) { (&reader{lane: l}).next() }

func (r *reader) next() {
	if r.calls = r.takeWaiting(); len(r.calls) == 0 {
		r.leave()
		return
	}
	r.loop.read(Read{Key: r.id.Key(), Deadline: r.calls[0].deadline, Done: func(found quorum.Result, err error) {
		r.found, r.err = storedIn(found.Object), err
		r.loop.do(r.afterRead)
	}})
}

func (r *reader) afterRead() {
	effort := 0
	for _, p := range r.calls {
		effort += effortOf(&p.step, len(r.found.value))
	}
	if r.err == nil && effort <= loopEffortMax && !group.HasPages(r.found.value) {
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

// answer never waits for a page. A call that needs one from another member goes on alone, so that it delays no other call.
func (r *reader) answer() {
	found := r.found
	v, err := r.viewOf(r.id, found, r.err)
	if v.pages != nil {
		v.pages.isImpatient = true
	}
	for _, p := range r.calls {
		if err != nil {
			p.finish(group.Result{}, err)
		} else if result := v.try(p); isFinal(result) {
			p.finish(result, nil)
		} else if v.pages != nil {
			p.goOn(func() (group.Result, error) { return p.readPages(found) })
		} else {
			p.goOn(p.atRunner)
		}
	}
}

// readPages carries out a call that only reads, on a state of its group that was read after the call began.
func (p *progress) readPages(found stored) (group.Result, error) {
	v, err := p.store.viewOf(p.id, found, nil)
	if err != nil {
		return group.Result{}, err
	}
	if result := v.try(p); isFinal(result) {
		return result, nil
	}
	return p.atRunner() // which removes expired keys, waits for locks, and has the latest pages
}

// A view is a state of a group on which calls that only read are tried, one at a time.
type view struct {
	draft group.Draft
	pages *pages // nil if the group has none
}

// viewOf decodes the outcome of a read.
func (s *Store) viewOf(id group.ID, found stored, failure error) (v view, _ error) {
	var memory *loan
	if group.HasPages(found.value) {
		memory = new(loanFrom(s.callsMemory))
	}
	g, damage := s.decode(id, found, memory)
	world, doubt := s.world()
	if err := cmp.Or(failure, damage, doubt); err != nil {
		return view{}, err
	}
	v.pages, _ = g.Pages.(*pages)
	v.draft = group.Draft{World: world, Groups: group.Only(id, g)}
	return v, nil
}

func (v *view) try(p *progress) group.Result {
	result := v.draft.Try(p.id.DB, &p.step, group.CallBytesMax)
	if v.pages != nil { // each call has the limit to itself
		v.pages.memory.Release()
		clear(v.pages.counted)
	}
	return result
}

// isFinal reports whether the result of commands is what their caller gets.
func isFinal(r group.Result) bool { return r.Outcome == group.Done || r.Outcome == group.Aborted }
