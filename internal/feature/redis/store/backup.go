package store

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// KeysetAt returns the id of the Redis keyset that is stored under the ringd key k. It
// reports false if k does not store such a keyset.
func KeysetAt(t replica.BucketType, k replica.Key) (keyset.ID, bool) {
	if t.Name != state.RedisType || !t.Linearizable {
		return keyset.ID{}, false
	}
	db, isDatabase := redisdb.Of(k.Bucket)
	_, hasHash := keyset.HashIn(k.Key)
	return keyset.ID{DB: db, Name: k.Key}, isDatabase && hasHash
}

// A KeysetBackup holds the backup data of one Redis keyset. A small keyset is in the field
// Whole, and a large one is split into Parts. Both are empty if the keyset has no keys.
type KeysetBackup struct {
	Whole     []byte
	ExpiresAt int64 // expiry of the keyset in the field Whole, in Unix milliseconds
	Parts     []keyset.BackupPart
	// Bookmark, if not nil, must be passed to SaveMore to get the remaining parts.
	Bookmark []byte
	// Digest is a hash of the snapshot being backed up (see keyset.Keyset.Digest). It is 0 unless
	// the Parts come from pages or need a Bookmark.
	Digest uint64
}

const (
	// savedBytes is roughly how many bytes of a large keyset one call of Save or SaveMore returns.
	savedBytes = 1 << 20
	// keepFor is how long a backup suspends garbage collection of a keyset's pages, and thus the minimum
	// time for which its cursor stays valid.
	keepFor = 2 * time.Minute
)

// Save begins the backup of a Redis keyset, given its stored value. All parts come from one
// snapshot. If the value is not a keyset, Save returns keyset.ErrFormat.
func (s *Store) Save(id keyset.ID, value []byte) (KeysetBackup, error) {
	if !s.calls.Enter() {
		return KeysetBackup{}, errStopping
	}
	defer s.calls.Leave()
	g, err := keyset.Decode(value, &keysetPages{store: s, id: id})
	if err != nil {
		return KeysetBackup{}, err
	}
	saved, err := s.saveState(id, g)
	if saved.Bookmark == nil && err != error(errPageMissing) {
		return saved, err
	}
	// Suspend garbage collection of the keyset's pages, and then reread the keyset. Only the pages of a
	// snapshot read after that point are safe from deletion.
	if err := s.keepPages(id); err != nil {
		return KeysetBackup{}, err
	}
	if g, err = s.readKeyset(id, clock.Now().Add(s.callTime())); err != nil {
		return KeysetBackup{}, err
	}
	saved, err = s.saveState(id, g)
	return saved, explainMissing(id, err)
}

// HasDigest reports whether a keyset's stored value has the given KeysetBackup.Digest, and is not
// locked by any transaction, which might still change its keys.
func HasDigest(value []byte, digest uint64) bool {
	g, err := keyset.Decode(value, new(keysetPages)) // a digest loads no page
	return err == nil && len(g.Ledger.Intents) == 0 && g.Digest() == digest
}

// SaveMore continues the backup of a large keyset from a bookmark returned by Save or SaveMore.
func (s *Store) SaveMore(id keyset.ID, bookmark []byte) (KeysetBackup, error) {
	if !s.calls.Enter() {
		return KeysetBackup{}, errStopping
	}
	defer s.calls.Leave()
	b, err := keyset.DecodeBookmark(bookmark, &keysetPages{store: s, id: id})
	if err != nil {
		return KeysetBackup{}, replica.Invalid("cursor", "is corrupt: its position in a Redis key can't be decoded")
	}
	if err := s.keepPages(id); err != nil {
		return KeysetBackup{}, err
	}
	saved, err := s.saveParts(b)
	return saved, explainMissing(id, err)
}

// explainMissing turns errPageMissing into a permanent error for a backup. Garbage collection was
// suspended, so a retry would not find the page either.
func explainMissing(id keyset.ID, err error) error {
	if err != error(errPageMissing) {
		return err
	}
	return replica.Errorf(replica.KindPrecondition,
		"backing up key %q in Redis database %d: a page of its data is missing. If the backup stalled for %v or the disks were full, run it again. Otherwise restore that key or {tag}, or delete it", id.Name, id.DB, keepFor)
}

// keepPages pauses the keyset's garbage collection for keepFor. If full disks refuse that write, the
// backup continues anyway. That is safe because pages are immutable, and a missing page fails the
// backup.
func (s *Store) keepPages(id keyset.ID) error {
	_, err := s.take(id, keyset.Step{Kind: keyset.StepKeep, KeepFor: keepFor}, clock.Now().Add(s.callTime()))
	if replica.ReasonOf(err) == replica.ReasonDiskFull {
		return nil
	}
	return txn.WithOutcome(err, false)
}

func (s *Store) saveState(id keyset.ID, g *keyset.Keyset) (KeysetBackup, error) {
	g, err := s.withCommitted(id, g)
	if err != nil {
		return KeysetBackup{}, err
	}
	switch keys, err := g.Saved(s.member.TimeOfDay().Earliest); {
	case err != nil:
		return KeysetBackup{}, err
	case keys == nil:
	case len(keys.Names()) == 0:
		return KeysetBackup{}, nil
	default:
		if whole := keys.Encode(); len(whole) <= s.member.State().Settings.ValueBytesMax {
			return KeysetBackup{Whole: whole, ExpiresAt: keys.ExpiresAt()}, nil
		}
	}
	return s.saveParts(&keyset.BackupCursor{Keyset: g})
}

func (s *Store) saveParts(b *keyset.BackupCursor) (saved KeysetBackup, err error) {
	defer paged.Catch(&err)
	var isLast bool
	saved.Parts, isLast, err = b.Read(savedBytes, s.member.TimeOfDay().Earliest)
	if err == nil && !isLast {
		saved.Bookmark = b.Encode()
	}
	if saved.Bookmark != nil || b.Keyset.HasPages() {
		saved.Digest = b.Keyset.Digest()
	}
	return saved, err
}
