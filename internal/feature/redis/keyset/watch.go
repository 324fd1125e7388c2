package keyset

import (
	"fmt"
	"time"
)

// watchTTL limits how long a WATCH on a nonexistent key stays valid. The placeholder that tracks the
// key expires between watchTTL and 2*watchTTL after the last WATCH, and EXEC then treats the key as
// changed.
const watchTTL = 10 * time.Minute

// watch executes a StepWatch. It stores a placeholder entry for each missing key, so that EXEC can
// detect that the key was created and deleted in the meantime.
func (r *Round) watch(s *Step) Result {
	g := r.keyset
	if holder := g.holderOf(s.Names...); holder != nil {
		return r.draft.blockedBy(holder)
	}
	if sizeOfTexts(s.Names) > 2*r.draft.BytesMax {
		return refusal(TooLarge,
			fmt.Errorf("can't watch the key: its name is longer than %d bytes (value_bytes_max)", r.draft.BytesMax))
	}
	r.expire(s.Names...)
	stamps, life := make([]Entry, len(s.Names)), watchTTL.Milliseconds()
	for i, name := range s.Names {
		switch e := g.Entry(name); {
		case e.isMissing():
			r.write(Entry{Name: name, ExpiresAt: g.time + 2*life})
		case !e.HasValue() && e.ExpiresAt < g.time+life:
			e.ExpiresAt = g.time + 2*life
			r.hasEffect = true
			g.Put(e)
		}
		stamps[i].Stamp = g.Entry(name).Stamp
	}
	return Result{Entries: stamps}
}
