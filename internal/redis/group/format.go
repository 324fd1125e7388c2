package group

import (
	"time"

	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/replica"
)

// The stored form of a group is:
//
//	group        'R', the version, time as a number, and lists of entries, receipts, intents, commits and pages
//	entry        name as a text, stamp as a word, expiry as a number, value as a text (see package value)
//	receipt      sender as a word, serial and time as numbers, results as a text (see wire.go)
//	intent       transaction, its last renewal as a number, list of names, list of entries
//	commit       id of the transaction as a word, list of groups
//	transaction  id as a word, beginning and lease in milliseconds as numbers, primary group
//
// The list of pages is reserved for groups that outgrow one value. It is empty, and a group that has pages is refused.
const header = "R\x01"

// Encode returns the stored form of the group.
func (g *Group) Encode() []byte {
	const overhead = 32 // of the group, and of each receipt
	size := overhead + g.bytes
	for _, r := range g.Receipts {
		size += overhead + len(r.results)
	}
	buf := appendNumber(append(make([]byte, 0, size), header...), g.time)
	buf = appendList(buf, g.entries, appendEntry)
	buf = appendList(buf, g.Receipts, appendReceipt)
	buf = appendList(buf, g.Ledger.Intents, appendIntent)
	buf = appendList(buf, g.Ledger.Commits, appendCommit)
	return appendNumber(buf, 0)
}

// Decode is the reverse of Encode. The group refers to stored, and never changes it.
func Decode(stored []byte) (*Group, error) {
	d := &decoder{rest: stored}
	d.expect(string(d.take(len(header))) == header)
	g := &Group{
		time: d.number(), entries: d.sortedEntries(), Receipts: readList(d, (*decoder).receipt),
		Ledger: txn.LedgerOf[Claim]{Intents: readList(d, (*decoder).intent), Commits: readList(d, (*decoder).commit)},
	}
	d.expect(d.number() == 0)
	g.bytes = SizeOf(g.entries)
	return g, d.end()
}

func appendEntry(buf []byte, e Entry) []byte {
	buf = appendNumber(appendWord(appendText(buf, e.Name), e.Stamp), e.ExpiresAt)
	return e.appendValue(appendNumber(buf, e.valueBytes()))
}

func (d *decoder) entry() Entry {
	return Entry{Name: d.text(), Stamp: d.word(), ExpiresAt: d.number(), encoded: d.bytes()}
}

func (d *decoder) sortedEntries() []Entry {
	entries := readList(d, (*decoder).entry)
	for i := 1; i < len(entries); i++ {
		d.expect(entries[i-1].Name < entries[i].Name)
	}
	return entries
}

func appendReceipt(buf []byte, r Receipt) []byte {
	return appendText(appendBatchID(buf, r.BatchID), r.results)
}

func (d *decoder) receipt() Receipt { return Receipt{BatchID: d.batchID(), results: d.bytes()} }

func appendBatchID(buf []byte, id BatchID) []byte {
	return appendNumber(appendNumber(appendWord(buf, id.Sender), id.Serial), id.SentAt)
}

func (d *decoder) batchID() BatchID {
	return BatchID{Sender: d.word(), Serial: d.number(), SentAt: d.number()}
}

func appendIntent(buf []byte, in intent) []byte {
	buf = appendNumber(appendTransaction(buf, in.Transaction), in.Renewed)
	return appendList(appendTexts(buf, in.Claim.names), in.Claim.Writes, appendEntry)
}

func (d *decoder) intent() intent {
	return intent{Transaction: d.transaction(), Renewed: d.number(), Claim: Claim{names: d.texts(), Writes: d.sortedEntries()}}
}

func appendCommit(buf []byte, c txn.Commit) []byte {
	return appendList(appendWord(buf, c.ID), c.Others, appendLock)
}

func (d *decoder) commit() txn.Commit {
	return txn.Commit{ID: d.word(), Others: readList(d, (*decoder).lock)}
}

func appendLock(buf []byte, l replica.Lock) []byte { return appendID(buf, At(l.Key)) }

func (d *decoder) lock() replica.Lock { return replica.Lock{Key: d.id().Key()} }

func appendTransaction(buf []byte, t replica.Transaction) []byte {
	return appendID(appendNumber(appendNumber(appendWord(buf, t.ID), t.Began), t.Lease.Milliseconds()), At(t.Primary))
}

func (d *decoder) transaction() replica.Transaction {
	return replica.Transaction{ID: d.word(), Began: d.number(), Lease: time.Duration(d.number()) * time.Millisecond, Primary: d.id().Key()}
}

func appendID(buf []byte, id ID) []byte { return appendText(appendNumber(buf, id.DB), id.Name) }

func (d *decoder) id() ID { return ID{DB: d.database(), Name: d.text()} }
