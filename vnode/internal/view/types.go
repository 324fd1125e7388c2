package view

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/sortkey"
)

// Type is what the vnodes need to know of a bucket type.
type Type struct {
	Class         int
	IsCounter     bool
	HasParts      bool // it has a data type, whose objects are stored in parts
	Separator     string
	IsStrict      bool
	LastWriteWins bool
	IsShared      bool // it has or had a link to another site
	HomeElsewhere bool
	Feed          replica.Feed // zero if the type never had a change feed
	Indexes       []string     // the names of its secondary indexes
}

// CollectionOf returns the collection of a stored key, in the form of replica.Changes.Collection.
func (t Type) CollectionOf(key string) string {
	if t.Separator == "" {
		return ""
	}
	if t.HasParts {
		key, _, _ = crdt.CutObject(key) // the key was checked when it was written
	}
	return ring.Collection(key, t.Separator) + t.Separator
}

// PrefixOf returns a prefix of all stored keys of a collection. The prefix lacks the separator, because the bare name of
// the collection is one of its keys.
func (t Type) PrefixOf(collection string) []byte {
	name := []byte(strings.TrimSuffix(collection, t.Separator))
	if t.HasParts {
		return sortkey.AppendPrefix(nil, name)
	}
	return name
}

// HasShared reports whether some bucket type has or had a link to another site.
func (v *View) HasShared() bool {
	for _, t := range v.Types {
		if t.IsShared {
			return true
		}
	}
	return false
}

// WithFeeds returns the sorted names of the bucket types that have or had a change feed.
func (v *View) WithFeeds() []string {
	var names []string
	for name, t := range v.Types {
		if t.Feed != (replica.Feed{}) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// IsIncrement reports whether k is the key of an exactly-once increment of a counter.
func (v *View) IsIncrement(k replica.Key) bool {
	if !v.Types[k.Type].IsCounter {
		return false
	}
	_, name, err := crdt.CutObject(k.Key)
	if err != nil {
		return false
	}
	part, err := crdt.ParsePart(name)
	if err != nil {
		return false
	}
	id, ok := part.RecordOf()
	return ok && id != causal.RequestID{}
}
