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

func (r *reader) answer() {
	var memory *loan
	if group.HasPages(r.found.value) {
		memory = new(loanFrom(r.callsMemory))
	}
	g, damage := r.decode(r.id, r.found, memory)
	world, doubt := r.world()
	err := cmp.Or(r.err, damage, doubt)
	draft := group.Draft{World: world, Groups: group.Only(r.id, g)}
	for _, p := range r.calls {
		if err != nil {
			p.finish(group.Result{}, err)
		} else if result := draft.Try(r.id.DB, &p.step, group.CallBytesMax); isFinal(result) {
			p.finish(result, nil)
		} else {
			p.goOn(p.atRunner) // which removes expired keys, waits for locks, and has the latest pages
		}
		if err == nil && memory != nil { // each call has the limit to itself
			memory.Release()
			clear(g.Pages.(*pages).counted)
		}
	}
}

// isFinal reports whether the result of commands is what their caller gets.
func isFinal(r group.Result) bool { return r.Outcome == group.Done || r.Outcome == group.Aborted }
