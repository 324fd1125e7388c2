package quorum

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// List is a page of a key or bucket listing, merged from several owners and sorted in byte order.
// Names holds every name that has a value, up to and including the name in the field Through. Done
// is true if this is the last page.
type List struct {
	Names   []string
	Through string
	Done    bool
}

// NewListPage returns the op that reads the requested page of key or bucket names. If the owners
// disagree about a name, the listing alone can't show whether one of them missed a write or has
// removed it. So if any of them lists a value for such an *unsettled* name, the op reads the name's
// records and merges them as a quorum read does.
func NewListPage(v View, ask replica.List) *Page {
	return &Page{*follow(v, ask.Type, func(v View) Op { return newListRead(v, ask) })}
}

func newListRead(v View, ask replica.List) *pageRead {
	withUnsettled := ask.WithUnsettled
	ask.WithUnsettled = false
	return newPage(v, ask, func(answers []replica.Message, _ func([]causal.Known)) (Result, Op) {
		list, doubtful := mergeNames(answers, withUnsettled)
		if len(doubtful) > 0 {
			return Result{}, newListCheck(v, ask, list, doubtful)
		}
		return Result{List: list}, nil
	})
}

// mergeNames merges the owners' pages of a listing. It also returns the names on which the owners
// disagree, which must be verified by a read.
func mergeNames(answers []replica.Message, withUnsettled bool) (out List, doubtful []string) {
	lists := make([][]replica.ListEntry, len(answers))
	out.Done = true
	var limit mergeBound
	for i := range answers {
		a := answers[i].(replica.ListAnswer)
		lists[i] = a.Entries
		if n := len(a.Entries); n > 0 {
			out.Done = out.Done && a.Done
			limit.upTo(a.Entries[n-1].Name, a.Done)
		}
	}
	entries := make([]replica.ListEntry, len(lists))
	for {
		name, ok := least(lists)
		if !ok || !limit.covers(name) {
			break
		}
		out.Through = name
		take(lists, name, entries)
		isLive := slices.ContainsFunc(entries, func(e replica.ListEntry) bool { return e.Live })
		isUnsettled := !isSettled(entries)
		if isLive || (isUnsettled && withUnsettled) {
			out.Names = append(out.Names, name)
		}
		if isLive && isUnsettled && !withUnsettled {
			doubtful = append(doubtful, name)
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

// take removes the entry for the given name from the front of each list, and stores it in entries
// at the list's index. It stores a zero entry if the list lacks the name.
func take(lists [][]replica.ListEntry, name string, entries []replica.ListEntry) {
	for i, l := range lists {
		entries[i] = replica.ListEntry{}
		if len(l) > 0 && l[0].Name == name {
			entries[i], lists[i] = l[0], l[1:]
		}
	}
}

// isSettled reports whether the owners' entries for a name all stand for the same writes.
func isSettled(entries []replica.ListEntry) bool {
	first := entries[0]
	differs := func(e replica.ListEntry) bool {
		return e.Live != first.Live || e.Digest != first.Digest || !e.Context.Equal(first.Context)
	}
	return (first.Digest != 0 || len(first.Context) > 0) && !slices.ContainsFunc(entries, differs)
}
