package quorum

import (
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

// List is a merged page of names in byte order. It has the names, up to Through, of all keys or buckets that have a
// value. Done says that there are no names after Through.
type List struct {
	Names   []string
	Through string
	Done    bool
}

// NewListPage returns the op that reads the page of names that ask describes. Whether a key has a value is
// decided by the owner with the newest context for it. If no context is the newest, the op reads the key.
func NewListPage(v View, ask replica.List) *Page {
	return newPage(v, ask, func(answers []replica.Message) (Result, Op) {
		list, doubtful := mergeNames(ask, answers)
		if len(doubtful) > 0 {
			return Result{}, newListCheck(v, list, doubtful)
		}
		return Result{List: list}, nil
	})
}

// mergeNames merges the owners' pages. It also returns the listed keys of which the owners have concurrent versions.
func mergeNames(ask replica.List, answers []replica.Message) (out List, doubtful []replica.Key) {
	lists := make([][]replica.ListEntry, len(answers))
	out.Done = true
	var limit reach
	for i := range answers {
		a := answers[i].(replica.ListAnswer)
		lists[i] = a.Entries
		if n := len(a.Entries); n > 0 {
			out.Done = out.Done && a.Done
			limit.upTo(a.Entries[n-1].Name, a.Done)
		}
	}
	for {
		name, ok := least(lists)
		if !ok || !limit.covers(name) {
			break
		}
		out.Through = name
		live, concurrent := take(lists, name)
		if live {
			out.Names = append(out.Names, name)
		}
		if live && concurrent {
			doubtful = append(doubtful, replica.Key{Type: ask.Type, Bucket: ask.Bucket, Key: name})
		}
	}
	if limit.bounded {
		out.Through = limit.through
	}
	return out, doubtful
}

func least(lists [][]replica.ListEntry) (string, bool) {
	name, ok := "", false
	for _, l := range lists {
		if len(l) > 0 && (!ok || l[0].Name < name) {
			name, ok = l[0].Name, true
		}
	}
	return name, ok
}

// take removes name from the lists and reports whether the name has a value. An owner's entry is ignored if the
// context of another owner covers more. Concurrent says that neither of two contexts covers the other.
func take(lists [][]replica.ListEntry, name string) (live, concurrent bool) {
	var known causal.Vector
	for i, l := range lists {
		if len(l) == 0 || l[0].Name != name {
			continue
		}
		e := l[0]
		lists[i] = l[1:]
		switch {
		case e.Context.Equal(known):
			live = live || e.Live
		case e.Context.Dominates(known):
			known, live = e.Context, e.Live
		case known.Dominates(e.Context):
		default:
			known, live, concurrent = known.Join(e.Context), live || e.Live, true
		}
	}
	return live, concurrent
}
