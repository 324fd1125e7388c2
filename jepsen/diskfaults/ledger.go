package diskfaults

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// The bucket types of the keys, and their bucket.
const (
	plainType   = "default"
	strictType  = "strict"
	indexedType = "indexed" // has a secondary index, and an index of its keys
	bucket      = "b"
)

var keyTypes = []string{plainType, strictType, indexedType}

// errWrongAnswer marks an answer that contradicts the ledger. Unlike a failed request, it is never retried.
var errWrongAnswer = errors.New("wrong answer")

// ledger has all that the cluster has acknowledged.
type ledger struct {
	Keys []*entry
	// Unjudged is the number of other keys that may exist, such as those of failed writes.
	Unjudged int
	Objects  []*object
	// Types are the names of the bucket types that were created.
	Types []string
	// Serial is the last number that was used for a name or a value.
	Serial int
}

func (l *ledger) next() int {
	l.Serial++
	return l.Serial
}

// entry is a key. It has one writer, which repeats a write until it is acknowledged.
type entry struct {
	Type, Name string
	Bytes      int // the size of its values
	// Version is the number of its value, or 0 if it has none.
	Version int
	// Repeated has the versions of a plain key whose write had an attempt with an unknown outcome.
	// That attempt may take effect late, as a sibling.
	Repeated []int
}

func (e *entry) String() string { return e.Type + "/" + e.Name }

func (e *entry) key() *ringdv1.Key {
	return &ringdv1.Key{BucketType: e.Type, Bucket: []byte(bucket), Key: []byte(e.Name)}
}

// value returns the value of a version: a label, and bytes that can't be compressed.
func (e *entry) value(version int) []byte {
	value := make([]byte, e.Bytes)
	_, _ = randomOf(version).Read(value) // never fails
	copy(value, fmt.Sprintf("version %04d", version))
	return value
}

// judge returns an error unless the answer shows the last acknowledged write.
func (e *entry) judge(answer *ringdv1.GetResponse) error {
	isMissing := e.Version != 0
	for _, sibling := range answer.Siblings {
		is := func(version int) bool { return bytes.Equal(sibling.Value, e.value(version)) }
		switch {
		case sibling.Tombstone:
		case is(e.Version):
			isMissing = !answer.Found
		case slices.ContainsFunc(e.Repeated, is):
		case e.Version == 0:
			return fmt.Errorf("%w: %v was deleted, and has %.12q", errWrongAnswer, e, sibling.Value)
		default:
			return fmt.Errorf("%w: %v has %.12q instead of version %d", errWrongAnswer, e, sibling.Value, e.Version)
		}
	}
	if isMissing {
		return fmt.Errorf("%w: %v has lost version %d", errWrongAnswer, e, e.Version)
	}
	return nil
}

// judgeListing returns an error unless a listing of a bucket type agrees with the ledger's keys.
func (l *ledger) judgeListing(keyType string, isListed map[string]bool) error {
	for _, e := range l.Keys {
		switch {
		case e.Type != keyType:
		case e.Version != 0 && !isListed[e.Name]:
			return fmt.Errorf("%w: %v is not listed", errWrongAnswer, e)
		case e.Version == 0 && isListed[e.Name] && len(e.Repeated) == 0:
			return fmt.Errorf("%w: %v was deleted, and is listed", errWrongAnswer, e)
		}
	}
	return nil
}

// live returns the keys of a bucket type that have a value, the newest last.
func (l *ledger) live(keyType string) []*entry {
	return slices.DeleteFunc(slices.Clone(l.Keys), func(e *entry) bool { return e.Type != keyType || e.Version == 0 })
}
