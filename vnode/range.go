package vnode

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// readRange answers with the first records of a range of keys, or with the last ones if m.Reverse
// is set. A corrupt record fails the request, because a key that is left out would look deleted.
func (p *partition) readRange(m replica.Range) error {
	if err := p.ownership.checkComplete(); err != nil {
		return err
	}
	if err := p.verifyIf(m.Verified, replica.Key{Type: m.Type, Bucket: m.Bucket}); err != nil {
		return err
	}
	if err := p.indexes.Admit(&m); err != nil {
		return err
	}
	scan := p.batch.Scan
	if m.Reverse {
		scan = p.batch.ScanReverse
	}
	scanNames := p.scanKeys
	if m.Index != "" {
		scanNames = p.indexes.Scan
	}
	answer := replica.PartsAnswer{Seen: p.history.Seen(), Imported: p.history.Imported().Of(m.Type).Writes, Done: true}
	limit := p.batch.Limit(m.Limit)
	room := min(m.BytesMax, p.x.config.AnswerBytes)
	p.batch.Expect(limit, room)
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
		return err
	}
	if m.Reverse {
		slices.Reverse(answer.Names)
		slices.Reverse(answer.Objects)
	}
	p.answerAfterAll(answer)
	return nil
}

// scanKeys calls yield for the records in the range of m, until yield returns false. A record is
// valid during the call only.
func (p *partition) scanKeys(
	m *replica.Range, scan records.ScanFunc, yield func(name string, s records.StoredObject) bool,
) error {
	lower, upper := storage.KeysRange(uint32(p.id), []byte(m.Type), []byte(m.Bucket),
		[]byte(m.Keys.From), []byte(m.Keys.To))
	var corruption error
	err := records.ScanObjects(scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		var s records.StoredObject
		s, corruption = p.batch.Decode(k, encoded)
		return corruption == nil && yield(k.Key, s)
	})
	return cmp.Or(err, corruption)
}
