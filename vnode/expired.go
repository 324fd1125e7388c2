package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// expired returns keys whose values have all expired, so that the member deletes them. It removes
// nothing itself: these deletions are coordinated like all others, so that all owners learn of
// them.
func (p *partition) expired(m replica.Expired) error {
	by := m.By
	if by.IsZero() {
		by = p.view.TimeReached
	}
	type note struct {
		key    replica.Key
		millis int64
	}
	var notes []note
	lower, upper := storage.ExpiryRange(uint32(p.id), by.UnixMilli()+1)
	var answer replica.ExpiredAnswer
	left := p.batch.Limit(m.Limit)
	p.batch.Expect(left, p.batch.BytesMax)
	if err := p.batch.Scan(records.Clamp([]byte(m.From), lower, upper), upper, func(key, _ []byte) bool {
		if left == 0 {
			answer.Next = string(key)
			return false
		}
		left--
		parsed, millis, err := storage.ParseExpiryKey(key)
		switch {
		case err != nil:
		case p.view.MaySweep(records.KeyOf(parsed).Type, millis):
			notes = append(notes, note{records.KeyOf(parsed), millis})
		case answer.FirstKept == 0: // the keys are in the order of their expiries
			answer.FirstKept = millis
		}
		return true
	}); err != nil {
		return err
	}
	for _, n := range notes {
		p.batch.PrefetchRecord(n.key)
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	for _, n := range notes {
		s, err := p.batch.Load(n.key)
		if records.IsCorrupt(err) {
			continue
		}
		if err != nil {
			return err
		}
		if records.LastExpiry(s.Object) != n.millis {
			p.batch.Delete(records.ExpiryKey(p.id, n.millis, n.key))
			continue
		}
		answer.Keys = append(answer.Keys, n.key)
		answer.Contexts = append(answer.Contexts, s.Object.Context)
		answer.Largest = max(answer.Largest, replica.SizeOf(s.Object).Bytes)
	}
	p.answerAfterAll(answer)
	return nil
}
