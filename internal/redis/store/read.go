package store

import (
	"cmp"

	"github.com/ringd/ringd/internal/redis/group"
)

// readFor answers the calls that only read a group. Calls share a read if it begins after all of them.
func (s *Store) readFor(id group.ID) {
	for calls := s.reads.take(id); len(calls) > 0; calls = s.reads.take(id) {
		g, err := s.readGroup(id, calls[0].deadline)
		world, doubt := s.world()
		err = cmp.Or(err, doubt)
		draft := group.Draft{World: world, Groups: group.Only(id, g)}
		for _, p := range calls {
			if err != nil {
				p.finish(group.Result{}, err)
			} else if result := draft.Try(id.DB, &p.step, group.CallBytesMax); isFinal(result) {
				p.finish(result, nil)
			} else {
				p.goOn(p.atRunner) // which removes expired keys, and waits for locks
			}
		}
	}
}

// isFinal reports whether the result of commands is what their caller gets.
func isFinal(r group.Result) bool { return r.Outcome == group.Done || r.Outcome == group.Aborted }
