package group

import "time"

// The stored form of a group is:
//
//	group        'R', the version, time as a number, and lists of entries, receipts, intents, commits and pages
//	entry        name as a text, stamp as a word, expiry as a number, value as a text (see package value)
//	receipt      sender as a word, serial and time as numbers, results as a text (see wire.go)
//	intent       transaction, since as a number, list of names, list of entries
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
	buf = appendList(buf, g.Intents, appendIntent)
	buf = appendList(buf, g.Commits, appendCommit)
	return appendNumber(buf, 0)
}

// Decode is the reverse of Encode. The group refers to stored, and never changes it.
func Decode(stored []byte) (*Group, error) {
	d := &decoder{rest: stored}
	d.expect(string(d.take(len(header))) == header)
	g := &Group{
		time: d.number(), entries: d.sortedEntries(), Receipts: readList(d, (*decoder).receipt),
		Intents: readList(d, (*decoder).intent), Commits: readList(d, (*decoder).commit),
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

func appendIntent(buf []byte, in Intent) []byte {
	buf = appendNumber(appendTransaction(buf, in.Transaction), in.since)
	return appendList(appendTexts(buf, in.names), in.Writes, appendEntry)
}

func (d *decoder) intent() Intent {
	return Intent{Transaction: d.transaction(), since: d.number(), names: d.texts(), Writes: d.sortedEntries()}
}

func appendCommit(buf []byte, c Commit) []byte {
	return appendList(appendWord(buf, c.ID), c.Others, appendID)
}

func (d *decoder) commit() Commit { return Commit{ID: d.word(), Others: readList(d, (*decoder).id)} }

func appendTransaction(buf []byte, t Transaction) []byte {
	return appendID(appendNumber(appendNumber(appendWord(buf, t.ID), t.Began), t.Lease.Milliseconds()), t.Primary)
}

func (d *decoder) transaction() Transaction {
	return Transaction{ID: d.word(), Began: d.number(), Lease: time.Duration(d.number()) * time.Millisecond, Primary: d.id()}
}

func appendID(buf []byte, id ID) []byte { return appendText(appendNumber(buf, id.DB), id.Name) }

func (d *decoder) id() ID { return ID{DB: d.database(), Name: d.text()} }
