package quotas

import (
	"bytes"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
)

// scannedUsage is the result of scanning a quota's records in one partition.
type scannedUsage struct {
	// bytes and records count only what is neither deleted nor expired.
	bytes, records int64
	// firstExpiry is when the first counted value expires, in Unix milliseconds.
	firstExpiry int64
	began       time.Time
	// took excludes the pauses of the scan.
	took time.Duration
	// retryAt is set if a later scan has failed.
	retryAt time.Time
}

// partitionScan is a measurement in progress. It reads no large values, because their records have the sizes.
type partitionScan struct {
	scannedUsage
	partition int
	left      []storage.Range
}

// recordsPerClockRead is how many records a scan reads between two looks at its deadline.
const recordsPerClockRead = 256

func (s *partitionScan) isDone() bool { return len(s.left) == 0 }

// resume continues the scan until it is done, or until the deadline.
func (s *partitionScan) resume(store storage.Reader, yielder *yield.Yielder, expiredBy int64, deadline time.Time) error {
	began := clock.Now()
	defer func() { s.took += time.Since(began) }()
	var object causal.Object
	for !s.isDone() && clock.Now().Before(deadline) {
		var stoppedAt []byte
		read := 0
		err := store.Scan(s.left[0].Lower, s.left[0].Upper, func(key, record []byte) bool {
			yielder.Yield()
			read++
			if read%recordsPerClockRead == 0 && !clock.Now().Before(deadline) {
				stoppedAt = bytes.Clone(key)
				return false
			}
			// A corrupt record counts as empty. Reads and scrubs report it, and have it repaired.
			k, _ := storage.ParseDataKey(key)
			object, _ = causal.DecodeObjectOver(record, object)
			s.add(k.Key, object, expiredBy)
			return true
		})
		switch {
		case err != nil:
			return err
		case stoppedAt != nil:
			s.left[0].Lower = stoppedAt
		default:
			s.left = s.left[1:]
		}
	}
	return nil
}

// add counts the key, the values and the metadata of an object.
func (m *scannedUsage) add(key []byte, o causal.Object, expiredBy int64) {
	if !o.LiveAt(expiredBy) {
		return
	}
	size := len(key)
	for i := range o.Siblings {
		s := &o.Siblings[i]
		if s.Tombstone || s.Expired(expiredBy) {
			continue
		}
		size += s.ValueSize + len(s.ContentType)
		for _, entry := range s.Meta {
			size += len(entry.Key) + len(entry.Value)
		}
		if s.Expiry != 0 {
			m.firstExpiry = min(m.firstExpiry, s.Expiry)
		}
	}
	m.records++
	m.bytes += int64(size)
}
