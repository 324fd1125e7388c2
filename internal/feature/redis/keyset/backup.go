package keyset

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

// Saved returns a copy of the keyset for a backup or an export, with only the unexpired keys, and without
// pages and WATCH stamps. It returns nil if the keyset must be backed up in parts instead (see
// BackupCursor.Read), because it is too large to do without its pages, or uses an encoding that older
// releases can't read.
//
// A small keyset may have pages, because it has shrunk, or because it had a large key. Saved loads them.
func (g *Keyset) Saved(now time.Time) (_ *Keyset, err error) {
	defer paged.Catch(&err)
	if g.shelf.Bytes() > plainBytesMax {
		return nil, nil
	}
	live := g.Live(now)
	bytes := 0
	for _, e := range live {
		bytes += value.SizeOf(e.encoded)
	}
	if bytes > plainBytesMax && (g.HasShelf() || ArePaged(live)) {
		return nil, nil
	}
	for i := range live {
		live[i].Stamp = 0
		if live[i], err = g.withoutPages(live[i]); err != nil || !value.IsStoredPlain(live[i].encoded) {
			return nil, err
		}
	}
	return &Keyset{entries: live, bytes: SizeOf(live)}, nil
}

// withoutPages returns e with its value inline, unless that value is too large for it.
func (g *Keyset) withoutPages(e Entry) (_ Entry, err error) {
	defer paged.Catch(&err)
	if !e.IsPaged() {
		return e, nil
	}
	v, err := e.valueIn(g.Pages)
	if err == nil && v.Size() <= plainBytesMax {
		e.encoded = value.Append(nil, value.Gather(v))
		e.decoded = nil
	}
	return e, err
}

// Digest returns a hash of the keyset's keys and values. For data stored in separate pages, hashing
// the page references is enough, because pages are immutable.
func (g *Keyset) Digest() uint64 {
	keys := Keyset{entries: slices.Clone(g.entries), shelf: g.shelf, bytes: g.bytes}
	for i := range keys.entries {
		keys.entries[i].idle = 0
	}
	return xxhash.Sum64(keys.Encode())
}

// A BackupPart is one record in the backup of a large Redis keyset. It holds either a key,
// or a run (a chunk of consecutive items) of a large value; see value.BackupChunk. The runs of a
// value precede the record of its key.
type BackupPart struct {
	Place
	// From is the index of this part's first item within the key's whole value.
	From      int
	IsRun     bool
	ExpiresAt int64
	Value     []byte
}

// Entry converts p to the Entry that a StepAdd or StepReplace needs to restore it.
func (p BackupPart) Entry() Entry {
	return Entry{Name: p.Name, ExpiresAt: p.ExpiresAt, encoded: p.Value}
}

// BackupCursor is a backup's position in a keyset: a snapshot of the keyset, and the next part to read.
type BackupCursor struct {
	Keyset *Keyset
	place  Place
	from   int
}

// partOverhead is the approximate size of a BackupPart in a backup, excluding its name and value.
const partOverhead = 64

// Read returns the next parts, about bytesLeft bytes in total, and advances the cursor. Read panics
// if a page can't be loaded; see paged.Catch.
func (b *BackupCursor) Read(bytesLeft int, now time.Time) (parts []BackupPart, isLast bool, _ error) {
	add := func(p BackupPart) {
		parts = append(parts, p)
		bytesLeft -= partOverhead + len(p.Name) + len(p.Value)
	}
	for at, e := range b.Keyset.From(b.place, now) {
		if at != b.place {
			b.place, b.from = at, 0
		}
		if e.IsPaged() {
			v, err := e.valueIn(b.Keyset.Pages)
			if err != nil {
				return nil, false, err
			}
			for name := partialName(e); bytesLeft > 0; {
				run := value.RunOf(v, name, b.from)
				if run.Len() == 0 {
					break
				}
				add(BackupPart{at, b.from, true, e.ExpiresAt, value.Append(nil, run)})
				b.from += run.Len()
			}
		}
		if bytesLeft <= 0 {
			return parts, false, nil
		}
		add(BackupPart{at, b.from, false, e.ExpiresAt, e.encoded})
	}
	return parts, true, nil
}

// Encode encodes b for use in a scan's cursor. The result includes the keyset's keys, but not its
// stored results or locks.
func (b *BackupCursor) Encode() []byte {
	keys := Keyset{entries: b.Keyset.entries, shelf: b.Keyset.shelf, bytes: b.Keyset.bytes}
	return appendText(appendNumber(appendText(nil, b.place.Name), b.from), keys.Encode())
}

// DecodeBookmark decodes the result of BackupCursor.Encode. The cursor's keyset will load
// its pages from the given store.
func DecodeBookmark(encoded []byte, pages paged.Store) (_ *BackupCursor, err error) {
	d := &decoder{rest: encoded}
	b := &BackupCursor{place: PlaceOf(d.text()), from: d.below(math.MaxInt)}
	b.Keyset, err = Decode(d.bytes(), pages)
	return b, cmp.Or(d.end(), err)
}
