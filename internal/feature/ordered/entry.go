package ordered

import (
	"slices"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Entry is a key of a Listing.
type Entry struct {
	Key string
	// Term is the indexed value under which a secondary index lists the key. For a compound index, it is
	// that of the last field.
	Term term.Term
	// Object is the merge of the owners' replicas of the key, or of one of its CRDT parts. It may omit
	// the values unless Query.Values is set.
	Object causal.Object
	// MustRead is true if the listed record is not enough, for example because it lacks the value or
	// may be outdated. The caller must then read the key, and pass its object to [Query.Confirm].
	// For a data type, it passes any part of the object that has a value.
	MustRead bool

	name string // Key, or the name of the entry in the index
	code term.SortCode
}

// entryOf returns the entry for a record. It reports false if the record is known not to belong in the listing.
func (q *Query) entryOf(part quorum.Part, now int64) (Entry, bool) {
	t := &q.Type
	name := t.Object(replica.Key{Key: part.Name})
	e := Entry{Key: name, Object: part.Object, name: name}
	if q.Index != "" && !q.mayMatch(&e) {
		return e, false
	}
	shown := t.Shown(part.Object, now)
	if part.Unconfirmed || !shown.Live() {
		// A strict key that looks expired is not simply skipped. It must be read, because its owners
		// have to agree on the expiry. A data type's object may have other parts, which a scan leaves out.
		e.MustRead = part.Unconfirmed || t.Linearizable || t.Data.Kind != crdt.None
		return e, e.MustRead
	}
	if q.Values && !e.MustRead {
		e.MustRead = slices.ContainsFunc(shown.Siblings, func(s causal.Sibling) bool { return s.Apart })
	}
	return e, true
}

// mayMatch parses the name of the index entry e into its key and indexed value, and reports whether
// it may match the query.
func (q *Query) mayMatch(e *Entry) bool {
	var isWhole bool
	e.code, e.Key, _ = term.CutEntry(e.name) // ignore errors: the owner has already parsed this name
	last := e.code.Last()
	e.Term, isWhole = last.Term()
	// If the key has several siblings, it must be read: the one with the indexed value may have
	// expired, or be hidden by a newer one.
	e.MustRead = !isWhole || len(e.Object.Siblings) > 1
	return q.Keys.Contains(e.Key) && q.Leading.Wants(e.code) && (!isWhole || q.Where.Wants(e.Term, last))
}

// Confirm reports whether e belongs in the listing, given the key's object as a client would see
// it. For an index query, it also sets e.Term to the full indexed value.
func (q *Query) Confirm(e *Entry, shown causal.Object) (ok bool) {
	if q.Index == "" || !e.MustRead {
		return shown.Live()
	}
	e.Term, ok = q.Where.Find(term.ValuesOf(shown.Siblings), q.Index, e.code)
	return ok
}
