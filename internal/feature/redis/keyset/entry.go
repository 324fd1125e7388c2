package keyset

import (
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

// An Entry is one Redis key with its value. An entry with an expiry but no value is a placeholder,
// which lets WATCH track a key that does not exist. An entry with neither represents a missing key
// or a deletion, and is never stored among a keyset's entries.
type Entry struct {
	Name string
	// Stamp is a random number that changes with each write of the key. WATCH compares it.
	Stamp uint64
	// ExpiresAt is in Unix milliseconds. 0 is never.
	ExpiresAt int64

	// The value is converted lazily: it is decoded when a command first needs it, and encoded when the
	// keyset is stored.
	encoded []byte
	decoded value.Value
	// idle counts the keyset's writes since this entry last changed. A large keyset uses it to choose
	// which entries to move into pages.
	idle int
}

// entryOverhead is an upper bound on an entry's encoded size, excluding its name and value. It
// includes enough slack for the keyset's header, so the backup of a keyset is never larger than
// SizeOf its entries.
const entryOverhead = 32

// HasValue reports whether the entry holds a value. It does not check the expiry.
func (e Entry) HasValue() bool { return e.decoded != nil || len(e.encoded) > 0 }

// Type returns the type of the value.
func (e Entry) Type() value.Type {
	if e.decoded != nil {
		return e.decoded.Type()
	}
	return value.TypeOf(e.encoded)
}

func (e Entry) isMissing() bool { return !e.HasValue() && e.ExpiresAt == 0 }

// hasExpired reports whether the entry has expired at the given time in Unix milliseconds. As in
// Redis, a key still exists during the millisecond of its expiry.
func (e Entry) hasExpired(now int64) bool { return e.ExpiresAt != 0 && e.ExpiresAt < now }

// isLive reports whether clients can see the key at the given time: it has a value, has not
// expired, and is not partly restored.
func (e Entry) isLive(now time.Time) bool {
	return e.HasValue() && !e.hasExpired(now.UnixMilli()) && e.Type() != value.TypePartial
}

// IsPaged reports whether the value uses the representation for large values, whose data is stored
// in separate pages.
func (e Entry) IsPaged() bool {
	if e.decoded != nil {
		return value.IsPaged(e.decoded)
	}
	return value.IsStoredPaged(e.encoded)
}

// isFresh reports whether the value was produced by a command and has not been encoded yet.
func (e Entry) isFresh() bool { return len(e.encoded) == 0 && e.decoded != nil }

// valueIn decodes the entry's value, which must exist. The value loads its pages from the given
// source.
func (e Entry) valueIn(pages paged.Source) (value.Value, error) {
	if e.decoded != nil {
		return e.decoded, nil
	}
	return value.Decode(e.encoded, pages)
}

// detached returns a copy of the entry that is not tied to a page source, so that another goroutine
// or member can use it.
func (e Entry) detached() Entry {
	if e.decoded != nil && !value.IsPlain(e.decoded) {
		e.encoded = e.appendValue(nil)
		e.decoded = nil
	}
	return e
}

// valueBytes returns the length of the encoded value. If the value is not encoded yet, the result
// is an estimate unless value.IsPlain holds.
func (e Entry) valueBytes() int {
	if e.isFresh() {
		return value.Held(e.decoded)
	}
	return len(e.encoded)
}

// weight returns e.size() plus the size of the data that the value stores in separate pages.
func (e Entry) weight() int {
	if e.isFresh() {
		return entryOverhead + len(e.Name) + e.decoded.Size()
	}
	return e.size() - len(e.encoded) + value.SizeOf(e.encoded)
}

func (e Entry) appendValue(buf []byte) []byte {
	if e.isFresh() {
		return value.Append(buf, e.decoded)
	}
	return append(buf, e.encoded...)
}

// size returns the approximate size of the entry in its encoded keyset.
func (e Entry) size() int {
	if e.isMissing() {
		return 0
	}
	return entryOverhead + len(e.Name) + e.valueBytes()
}

// SizeOf returns the approximate encoded size of entries, in bytes.
func SizeOf(entries []Entry) (bytes int) {
	for _, e := range entries {
		bytes += e.size()
	}
	return bytes
}

func compareNames(a, b Entry) int { return strings.Compare(a.Name, b.Name) }

// search finds a name among entries that are sorted by their names.
func search(entries []Entry, name string) (int, bool) {
	return slices.BinarySearchFunc(entries, name, func(e Entry, name string) int {
		return strings.Compare(e.Name, name)
	})
}
