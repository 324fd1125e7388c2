package vnode

import (
	"maps"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// pendingTxnKeys tracks the keys that still hold state of a transaction (see replica.IsUnsettled), so
// that the member can clean them up.
//
// An index on disk lists all keys in unfinished transactions. Most entries last only milliseconds,
// so the index is full of deletions, and slow to read. The vnode therefore tracks recently added
// keys in memory, and reads the index only if it may hold older ones.
type pendingTxnKeys struct {
	// young maps the hash of each key that recently joined a transaction to the time at which it did.
	young map[uint64]time.Time
	// hasOld is true if the on-disk index may list keys that are missing from the map
	// pendingTxnKeys.young.
	hasOld bool
	// isWatched is set once the member has been sent a NoticeUnsettled. The member then polls until
	// no key holds transaction state any more.
	isWatched bool
}

// youngMax bounds the map pendingTxnKeys.young. A key that does not fit is treated as part of an old
// transaction, so the member checks it sooner than necessary.
const youngMax = 1024

func youngHash(k replica.Key) uint64 {
	return xxhash.Sum64String(k.Key) + 3*xxhash.Sum64String(k.Bucket) + 5*xxhash.Sum64String(k.Type)
}

// loadUnsettled checks whether any keys still hold transaction state from before the restart, and
// if so notifies the member.
func (p *partition) loadUnsettled() (err error) {
	p.unsettled.hasOld, err = p.batch.HasAny(storage.UnsettledRange(uint32(p.id)))
	if p.unsettled.hasOld {
		p.watchUnsettled()
	}
	return err
}

func (p *partition) watchUnsettled() {
	if !p.unsettled.isWatched {
		p.unsettled.isWatched = true
		p.notice(NoticeUnsettled, "")
	}
}

// changeUnsettled updates the index of keys that hold state of an unfinished transaction. The two
// flags say whether k held such state before and after the change.
func (p *partition) changeUnsettled(k replica.Key, was, is bool) {
	switch u := &p.unsettled; {
	case is && !was:
		p.batch.Set(records.UnsettledKey(p.id, k), nil)
		if u.young == nil {
			u.young = make(map[uint64]time.Time)
		}
		if len(u.young) < youngMax {
			u.young[youngHash(k)] = p.view.Now
		} else {
			u.hasOld = true
		}
		p.watchUnsettled()
	case was && !is:
		p.batch.Delete(records.UnsettledKey(p.id, k))
		delete(u.young, youngHash(k))
	}
}

// listUnsettled answers with a page of the keys that have held state of an unfinished transaction
// for at least the duration m.For, or for an unknown time.
func (p *partition) listUnsettled(m replica.Unsettled) error {
	u := &p.unsettled
	wereYoung := len(p.unsettled.young)
	maps.DeleteFunc(u.young, func(_ uint64, since time.Time) bool { return p.view.Now.Sub(since) >= m.For })
	var answer replica.UnsettledAnswer
	u.hasOld = u.hasOld || len(u.young) < wereYoung
	if u.hasOld {
		var old []replica.Key
		if err := p.scanUnsettled(m.After, func(k replica.Key) bool {
			if _, isYoung := u.young[youngHash(k)]; !isYoung {
				old = append(old, k)
			}
			return len(old) < m.Limit
		}); err != nil {
			return err
		}
		if err := p.batch.AwaitRecords(old); err != nil {
			return err
		}
		for _, k := range old {
			switch s, err := p.batch.Load(k); {
			case err != nil && !records.IsCorrupt(err):
				return err
			case err == nil && replica.IsUnsettled(k, s.Object):
				answer.Keys = append(answer.Keys, k)
			case err == nil:
				// Stale index entry: its record was removed as corrupt, or by a range deletion.
				p.batch.Delete(records.UnsettledKey(p.id, k))
			}
		}
		if len(old) == m.Limit {
			answer.Next = old[len(old)-1]
		}
		u.hasOld = len(old) > 0 || m.After != replica.Key{}
	}
	answer.IsClear = !u.hasOld && len(u.young) == 0
	if answer.IsClear {
		*u = pendingTxnKeys{}
	}
	p.answerAfterAll(answer)
	return nil
}

// findUnsettled returns the first bucket of bucketType that has a key in an unfinished transaction,
// if there is one.
func (p *partition) findUnsettled(bucketType string) (replica.ListAnswer, error) {
	answer := replica.ListAnswer{Done: true}
	err := p.scanUnsettled(replica.Key{Type: bucketType}, func(k replica.Key) bool {
		if k.Type == bucketType {
			answer.Entries = []replica.ListEntry{{Name: k.Bucket}}
		}
		return false
	})
	return answer, err
}

// scanUnsettled calls yield for each key in an unfinished transaction, starting after the given
// key, until yield returns false.
func (p *partition) scanUnsettled(after replica.Key, yield func(replica.Key) bool) error {
	_, upper := storage.UnsettledRange(uint32(p.id))
	return p.batch.Scan(storage.Successor(records.UnsettledKey(p.id, after)), upper, func(key, _ []byte) bool {
		parsed, _, err := storage.ParseExpiryKey(key)
		return err != nil || yield(records.KeyOf(parsed))
	})
}
