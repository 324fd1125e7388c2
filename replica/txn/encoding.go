package txn

import (
	"encoding/binary"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Encode encodes l for storage in causal.State.Ledger. It returns nil for an empty ledger.
//
//	ledger  a list of intents, a list of commits
//	intent  id, began, lease in milliseconds, the primary's key, ticket, renewed
//	commit  id, a list of keys with their tickets
//	key     bucket type, bucket, key
//
// Lists and strings are preceded by their length. Numbers are varints.
func Encode(l *Ledger) (b []byte) {
	if l.IsEmpty() {
		return nil
	}
	b = appendNumbers(make([]byte, 0, 128), uint64(len(l.Intents)))
	for _, in := range l.Intents {
		b = appendKey(appendNumbers(b, in.ID, uint64(in.Began), uint64(in.Lease.Milliseconds())), in.Primary)
		b = appendNumbers(b, uint64(in.Ticket), uint64(in.Renewed))
	}
	b = appendNumbers(b, uint64(len(l.Commits)))
	for _, c := range l.Commits {
		b = appendNumbers(b, c.ID, uint64(len(c.Others)))
		for _, other := range c.Others {
			b = appendNumbers(appendKey(b, other.Key), uint64(other.Ticket))
		}
	}
	return b
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendKey(b []byte, k replica.Key) []byte {
	for _, text := range [...]string{k.Type, k.Bucket, k.Key} {
		b = append(appendNumbers(b, uint64(len(text))), text...)
	}
	return b
}

// LedgerIn decodes the transaction locks and commit records stored in s, the state of a strict key.
// s may be nil.
func LedgerIn(s *causal.Sibling) (l Ledger, _ *replica.Error) {
	if s == nil || s.State.Ledger == nil {
		return l, nil
	}
	d := decoder{rest: s.State.Ledger}
	for n := d.number(); n > 0 && !d.isBad; n-- {
		t := replica.Transaction{
			ID:      d.number(),
			Began:   int64(d.number()),
			Lease:   time.Duration(d.number()) * time.Millisecond,
			Primary: d.key(),
		}
		l.Intents = append(l.Intents, Intent[struct{}]{
			Transaction: t,
			Ticket:      causal.Ballot(d.number()),
			Renewed:     int64(d.number()),
		})
	}
	for n := d.number(); n > 0 && !d.isBad; n-- {
		c := CommitRecord{ID: d.number()}
		for n := d.number(); n > 0 && !d.isBad; n-- {
			c.Others = append(c.Others, replica.Lock{Key: d.key(), Ticket: causal.Ballot(d.number())})
		}
		l.Commits = append(l.Commits, c)
	}
	if d.isBad || len(d.rest) > 0 {
		return Ledger{}, replica.Errorf(replica.KindCorrupt,
			"decoding the key's transaction locks and commit records: malformed data")
	}
	return l, nil
}

// A decoder consumes an encoded Ledger from d.rest. After an error, its methods return zero values.
type decoder struct {
	rest  []byte
	isBad bool
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.rest, d.isBad = nil, true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) text() (text string) {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.rest, d.isBad = nil, true
		return ""
	}
	text = string(d.rest[:n])
	d.rest = d.rest[n:]
	return text
}

func (d *decoder) key() replica.Key {
	return replica.Key{Type: d.text(), Bucket: d.text(), Key: d.text()}
}
