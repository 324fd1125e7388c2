package unsettled

import (
	"maps"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// Keys tracks the keys that still hold state of a transaction (see replica.IsUnsettled), so
// that the member can clean them up.
//
// An index on disk lists all keys in unfinished transactions. Most entries last only milliseconds,
// so the index is full of deletions, and slow to read. The vnode therefore tracks recently added
// keys in memory, and reads the index only if it may hold older ones.
type Keys struct {
	view    *view.View
	batch   *records.Batch
	watches *Watches

	// young maps the hash of each key that recently joined a transaction to the time at which it did.
	young map[uint64]time.Time
	// hasOld is true if the on-disk index may list keys that are missing from the map
	// Keys.young.
	hasOld bool
	// isNotified is set once the member has been sent a vnode.NoticeUnsettled. The member then polls until
	// no key holds transaction state any more.
	isNotified bool
}

// New returns the unsettled keys of the vnode that writes to b. All vnodes of an executor share w.
func New(v *view.View, b *records.Batch, w *Watches) *Keys {
	return &Keys{view: v, batch: b, watches: w}
}

// youngMax bounds the map Keys.young. A key that does not fit is treated as part of an old
// transaction, so the member checks it sooner than necessary.
const youngMax = 1024

func youngHash(k replica.Key) uint64 {
	return xxhash.Sum64String(k.Key) + 3*xxhash.Sum64String(k.Bucket) + 5*xxhash.Sum64String(k.Type)
}

// Load checks whether any keys still hold transaction state from before the restart, and
// if so notifies the member.
func (u *Keys) Load() (err error) {
	u.hasOld, err = u.batch.HasAny(storage.UnsettledRange(uint32(u.batch.ID)))
	if u.hasOld {
		u.notifyOnce()
	}
	return err
}

func (u *Keys) notifyOnce() {
	if !u.isNotified {
		u.isNotified = true
		u.batch.Report(records.Event{Kind: records.Unsettled})
	}
}

// Change updates the index of keys that hold state of an unfinished transaction. The two
// flags say whether k held such state before and after the change.
func (u *Keys) Change(k replica.Key, was, is bool) {
	switch {
	case is && !was:
		u.batch.Set(records.UnsettledKey(u.batch.ID, k), nil)
		if u.young == nil {
			u.young = make(map[uint64]time.Time)
		}
		if len(u.young) < youngMax {
			u.young[youngHash(k)] = u.view.Now
		} else {
			u.hasOld = true
		}
		u.notifyOnce()
	case was && !is:
		u.batch.Delete(records.UnsettledKey(u.batch.ID, k))
		delete(u.young, youngHash(k))
	}
}

// List returns a page of the keys that have held state of an unfinished transaction
// for at least the duration m.For, or for an unknown time.
func (u *Keys) List(m replica.Unsettled) (replica.UnsettledAnswer, error) {
	wereYoung := len(u.young)
	maps.DeleteFunc(u.young, func(_ uint64, since time.Time) bool { return u.view.Now.Sub(since) >= m.For })
	var answer replica.UnsettledAnswer
	u.hasOld = u.hasOld || len(u.young) < wereYoung
	if u.hasOld {
		var old []replica.Key
		if err := u.scan(m.After, func(k replica.Key) bool {
			if _, isYoung := u.young[youngHash(k)]; !isYoung {
				old = append(old, k)
			}
			return len(old) < m.Limit
		}); err != nil {
			return answer, err
		}
		if err := u.batch.AwaitRecords(old); err != nil {
			return answer, err
		}
		for _, k := range old {
			switch s, err := u.batch.Load(k); {
			case err != nil && !records.IsCorrupt(err):
				return answer, err
			case err == nil && replica.IsUnsettled(k, s.Object):
				answer.Keys = append(answer.Keys, k)
			case err == nil:
				// Stale index entry: its record was removed as corrupt, or by a range deletion.
				u.batch.Delete(records.UnsettledKey(u.batch.ID, k))
			}
		}
		if len(old) == m.Limit {
			answer.Next = old[len(old)-1]
		}
		u.hasOld = len(old) > 0 || m.After != replica.Key{}
	}
	answer.IsClear = !u.hasOld && len(u.young) == 0
	if answer.IsClear {
		u.young = nil
		u.isNotified = false
	}
	return answer, nil
}

// Find returns the first bucket of bucketType that has a key in an unfinished transaction,
// if there is one.
func (u *Keys) Find(bucketType string) (replica.ListAnswer, error) {
	answer := replica.ListAnswer{Done: true}
	err := u.scan(replica.Key{Type: bucketType}, func(k replica.Key) bool {
		if k.Type == bucketType {
			answer.Entries = []replica.ListEntry{{Name: k.Bucket}}
		}
		return false
	})
	return answer, err
}

// scan calls yield for each key in an unfinished transaction, starting after the given
// key, until yield returns false.
func (u *Keys) scan(after replica.Key, yield func(replica.Key) bool) error {
	_, upper := storage.UnsettledRange(uint32(u.batch.ID))
	return u.batch.Scan(storage.Successor(records.UnsettledKey(u.batch.ID, after)), upper, func(key, _ []byte) bool {
		parsed, _, err := storage.ParseExpiryKey(key)
		return err != nil || yield(records.KeyOf(parsed))
	})
}
