package vnode

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// readRange returns the records at one end of a range of keys. A corrupt record fails the request: without it, the key
// would look deleted.
func (p *partition) readRange(m replica.Range) error {
	if err := p.checkComplete(); err != nil {
		return err
	}
	scan, err := p.scannerFor(m.Reverse)
	if err != nil {
		return err
	}
	lower, upper := storage.KeysRange(uint32(p.id), []byte(m.Type), []byte(m.Bucket), []byte(m.Keys.From), []byte(m.Keys.To))
	answer := replica.PartsAnswer{Seen: p.asOwner.merged(), Done: true}
	limit, room := p.x.entriesMax(m.Limit), min(m.BytesMax, p.x.config.AnswerBytes)
	var damage error
	err = scanRange(scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		if len(answer.Names) == limit || room < 0 {
			answer.Done = false
			return false
		}
		var s stored
		if s, damage = p.decode(k, encoded); damage != nil {
			return false
		}
		if m.Heads {
			encoded = causal.AppendObject(nil, s.object.Header())
		} else {
			encoded = bytes.Clone(encoded)
		}
		answer.Names, answer.Objects = append(answer.Names, k.Key), append(answer.Objects, encoded)
		room -= len(k.Key) + len(encoded)
		return true
	})
	if err := cmp.Or(err, damage); err != nil {
		return err
	}
	if m.Reverse {
		slices.Reverse(answer.Names)
		slices.Reverse(answer.Objects)
	}
	p.answerAfterAll(answer)
	return nil
}

// scanner is storage.Reader.Scan, in either direction.
type scanner func(lower, upper []byte, yield func(key, value []byte) bool) error

// scannerFor returns a scanner that sees the open batch.
func (p *partition) scannerFor(reverse bool) (scanner, error) {
	if !reverse {
		return p.batch.Scan, nil
	}
	engine, ok := p.x.fetches.Reader.(storage.ReverseScanner)
	if !ok {
		return nil, replica.Errorf(replica.KindInternal, "the storage engine can't scan backwards")
	}
	return func(lower, upper []byte, yield func(key, value []byte) bool) error {
		return p.batch.ScanReverse(engine, lower, upper, yield)
	}, nil
}
