package scan

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/indexes"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Vnode is what a range of a single partition is read from.
type Vnode struct {
	Batch   *records.Batch
	Indexes *indexes.Indexes
}

// Range returns the first records of a range, or the last ones if m.Reverse is set. Unlike a Scan,
// it runs in the executor and includes tombstones, so the page fits the vnode's seen vector. A
// corrupt record fails the request, because a key that is left out would look deleted.
func (v Vnode) Range(m replica.Range) (replica.PartsAnswer, error) {
	answer := replica.PartsAnswer{Done: true}
	if err := v.Indexes.Admit(&m); err != nil {
		return answer, err
	}
	scan := v.Batch.Scan
	if m.Reverse {
		scan = v.Batch.ScanReverse
	}
	scanNames := v.scanKeys
	if m.Index != "" {
		scanNames = v.Indexes.Scan
	}
	limit := v.Batch.Limit(m.Limit)
	room := min(m.BytesMax, v.Batch.BytesMax)
	v.Batch.Expect(limit, room)
	if err := scanNames(&m, scan, func(name string, s records.StoredObject) bool {
		if len(answer.Names) == limit || room < 0 {
			answer.Done = false
			return false
		}
		if m.Heads {
			s.Encoded = causal.AppendObject(nil, s.Object.Header())
		} else {
			s.Encoded = bytes.Clone(s.Encoded)
		}
		answer.Names = append(answer.Names, name)
		answer.Objects = append(answer.Objects, s.Encoded)
		room -= len(name) + len(s.Encoded)
		return true
	}); err != nil {
		return answer, err
	}
	if m.Reverse {
		slices.Reverse(answer.Names)
		slices.Reverse(answer.Objects)
	}
	return answer, nil
}

// scanKeys calls yield for the records in the range of m, until yield returns false. A record is
// valid during the call only.
func (v Vnode) scanKeys(
	m *replica.Range, scan records.ScanFunc, yield func(name string, s records.StoredObject) bool,
) error {
	lower, upper := storage.KeysRange(uint32(v.Batch.ID), []byte(m.Type), []byte(m.Bucket),
		[]byte(m.Keys.From), []byte(m.Keys.To))
	var corruption error
	err := records.ScanObjects(scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		var s records.StoredObject
		s, corruption = v.Batch.Decode(k, encoded)
		return corruption == nil && yield(k.Key, s)
	})
	return cmp.Or(err, corruption)
}
