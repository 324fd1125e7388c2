package store

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/internal/redis/paged"
	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/replica"
)

// GroupAt returns the id of the group of Redis keys that is stored under the ringd key k. It
// reports false if k does not store such a group.
func GroupAt(t replica.BucketType, k replica.Key) (group.ID, bool) {
	if t.Name != state.RedisType || !t.Linearizable {
		return group.ID{}, false
	}
	db, isDatabase := redisdb.Of(k.Bucket)
	_, hasHash := group.HashIn(k.Key)
	return group.ID{DB: db, Name: k.Key}, isDatabase && hasHash
}

// A GroupBackup holds the backup data of one group of Redis keys. A small group is in the field
// Whole, and a large one is split into Parts. Both are empty if the group has no keys.
type GroupBackup struct {
	Whole     []byte
	ExpiresAt int64 // expiry of the group in the field Whole, in Unix milliseconds
	Parts     []group.BackupPart
	// Bookmark, if not nil, must be passed to SaveMore to get the remaining parts.
	Bookmark []byte
	// Digest is a hash of the snapshot being backed up (see group.Group.Digest). It is 0 unless
	// the group has pages or needs a Bookmark.
	Digest uint64
}

const (
	// savedBytes is roughly how many bytes of a large group one call of Save or SaveMore returns.
	savedBytes = 1 << 20
	// keepFor is how long a backup suspends garbage collection of a group's pages, and thus the minimum
	// time for which its cursor stays valid.
	keepFor = 2 * time.Minute
)

// Save begins the backup of a group of Redis keys, given its stored value. All parts come from one
// snapshot. If the value is not a group, Save returns group.ErrFormat.
func (s *Store) Save(id group.ID, value []byte) (GroupBackup, error) {
	if !s.calls.Enter() {
		return GroupBackup{}, errStopping
	}
	defer s.calls.Leave()
	g, err := group.Decode(value, &groupPages{store: s, id: id})
	if err != nil {
		return GroupBackup{}, err
	}
	saved, err := s.saveState(id, g)
	if saved.Bookmark == nil && err != error(errPageMissing) {
		return saved, err
	}
	// Suspend garbage collection of the group's pages, and then reread the group. Only the pages of a
	// snapshot read after that point are safe from deletion.
	if err := s.keepPages(id); err != nil {
		return GroupBackup{}, err
	}
	if g, err = s.readGroup(id, clock.Now().Add(s.callTime())); err != nil {
		return GroupBackup{}, err
	}
	saved, err = s.saveState(id, g)
	return saved, explainMissing(id, err)
}

// HasDigest reports whether a group's stored value has the given GroupBackup.Digest, and is not
// locked by any transaction, which might still change its keys.
func HasDigest(value []byte, digest uint64) bool {
	g, err := group.Decode(value, new(groupPages)) // a digest loads no page
	return err == nil && len(g.Ledger.Intents) == 0 && g.Digest() == digest
}

// SaveMore continues the backup of a large group from a bookmark returned by Save or SaveMore.
func (s *Store) SaveMore(id group.ID, bookmark []byte) (GroupBackup, error) {
	if !s.calls.Enter() {
		return GroupBackup{}, errStopping
	}
	defer s.calls.Leave()
	b, err := group.DecodeBookmark(bookmark, &groupPages{store: s, id: id})
	if err != nil {
		return GroupBackup{}, replica.Invalid("cursor", "is corrupt: its position in a Redis key can't be decoded")
	}
	if err := s.keepPages(id); err != nil {
		return GroupBackup{}, err
	}
	saved, err := s.saveParts(b)
	return saved, explainMissing(id, err)
}

// explainMissing turns errPageMissing into a permanent error for a backup. Garbage collection was
// suspended, so a retry would not find the page either.
func explainMissing(id group.ID, err error) error {
	if err != error(errPageMissing) {
		return err
	}
	return replica.Errorf(replica.KindPrecondition,
		"backing up %q in Redis database %d: a page of its data is missing. If the backup stalled for %v or the disks were full, run it again. Otherwise restore that key or {tag}, or delete it", id.Name, id.DB, keepFor)
}

// keepPages pauses the group's garbage collection for keepFor. If full disks refuse that write, the
// backup continues anyway. That is safe because pages are immutable, and a missing page fails the
// backup.
func (s *Store) keepPages(id group.ID) error {
	_, err := s.take(id, group.Step{Kind: group.StepKeep, KeepFor: keepFor}, clock.Now().Add(s.callTime()))
	if replica.ReasonOf(err) == replica.ReasonDiskFull {
		return nil
	}
	return txn.WithOutcome(err, false)
}

func (s *Store) saveState(id group.ID, g *group.Group) (GroupBackup, error) {
	g, err := s.withCommitted(id, g)
	if err != nil {
		return GroupBackup{}, err
	}
	clusterState := s.member.State()
	if keys, isWhole := g.Saved(s.member.TimeOfDay().Earliest); isWhole && len(keys.Names()) == 0 {
		return GroupBackup{}, nil
	} else if isWhole {
		if whole := keys.Encode(); len(whole) <= clusterState.Settings.ValueBytesMax || !s.isUpgraded(clusterState) {
			return GroupBackup{Whole: whole, ExpiresAt: keys.ExpiresAt()}, nil
		}
	}
	return s.saveParts(&group.BackupCursor{Group: g})
}

func (s *Store) saveParts(b *group.BackupCursor) (saved GroupBackup, err error) {
	defer paged.Catch(&err)
	var isLast bool
	saved.Parts, isLast, err = b.Read(savedBytes, s.member.TimeOfDay().Earliest)
	if err == nil && !isLast {
		saved.Bookmark = b.Encode()
	}
	if saved.Bookmark != nil || b.Group.HasPages() {
		saved.Digest = b.Group.Digest()
	}
	return saved, err
}
