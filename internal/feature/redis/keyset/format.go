package keyset

import (
	"bytes"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// The stored form of a keyset is:
//
//	keyset        'R', the version, time as a number, lists of entries, results, intents and commits, and an end
//	entry        name as a text, stamp as a word, expiry as a number, value as a text (see package value)
//	result       sender as a word, serial and time as numbers, results as a text (see wire.go)
//	intent       transaction, its last renewal as a number, list of names, list of entries
//	commit       id of the transaction as a word, list of keysets
//	transaction  id as a word, beginning and lease in milliseconds as numbers, primary keyset
//
// The version determines the end section of an encoded keyset. Version 1 is for keysets without
// pages, and ends with the number 0. Version 2 ends with Keyset.KeptUntil and each Entry.idle as
// numbers, followed by the root of Keyset.shelf as a text (see package paged). The shelf maps key
// names to entries that are encoded without their names. Version 3 is like version 2, but has
// exactly one intent, which locks the whole keyset.
const (
	header       = "R\x01"
	pagedHeader  = "R\x02"
	lockedHeader = "R\x03"
)

// HasPages is like Keyset.HasPages, but inspects an encoded keyset without decoding it.
func HasPages(stored []byte) bool {
	return bytes.HasPrefix(stored, []byte(pagedHeader)) || bytes.HasPrefix(stored, []byte(lockedHeader))
}

// Encode returns the stored form of the keyset.
func (g *Keyset) Encode() []byte {
	const overhead = 32 // estimated header size of the keyset, and of each stored result
	size := overhead + g.bytes
	for _, r := range g.StoredResults {
		size += overhead + len(r.results)
	}
	begin, hasPages := header, g.HasPages()
	if g.isLockedWhole() {
		begin = lockedHeader
	} else if hasPages {
		begin = pagedHeader
	}
	buf := appendNumber(append(make([]byte, 0, size), begin...), g.time)
	buf = appendList(buf, g.entries, appendEntry)
	buf = appendList(buf, g.StoredResults, appendStoredResult)
	buf = appendList(buf, g.Ledger.Intents, appendIntent)
	buf = appendList(buf, g.Ledger.Commits, appendCommit)
	buf = appendNumber(buf, g.KeptUntil)
	if !hasPages {
		return buf
	}
	for _, e := range g.entries {
		buf = appendNumber(buf, e.idle)
	}
	return appendText(buf, g.shelf.Append(nil))
}

// Decode decodes the result of Keyset.Encode. The keyset aliases the input bytes but never modifies
// them. It will load its pages from the given store.
func Decode(stored []byte, pages paged.Store) (*Keyset, error) {
	d := &decoder{rest: stored}
	d.expect(string(d.take(len(header))) == header || HasPages(stored))
	g := &Keyset{
		Pages: pages, time: d.number(), entries: d.sortedEntries(), StoredResults: readList(d, (*decoder).storedResult),
		Ledger: txn.LedgerOf[LockedKeys]{
			Intents: readList(d, (*decoder).intent),
			Commits: readList(d, (*decoder).commit),
		},
	}
	g.KeptUntil = d.number()
	if HasPages(stored) {
		for i := range g.entries {
			g.entries[i].idle = d.below(idleMax + 1)
		}
		root := paged.Decoder{Rest: d.text(), Source: pages}
		g.shelf = root.Map()
		d.expect(!root.IsDamaged && root.Rest == "")
	}
	if bytes.HasPrefix(stored, []byte(lockedHeader)) && d.expect(len(g.Ledger.Intents) == 1) {
		g.Ledger.Intents[0].Claim.isWhole = true
	}
	d.expect(g.HasPages() == HasPages(stored))
	g.bytes = SizeOf(g.entries)
	return g, d.end()
}

func appendEntry(buf []byte, e Entry) []byte { return appendNameless(appendText(buf, e.Name), e) }

func appendNameless(buf []byte, e Entry) []byte {
	e = e.detached() // encodes the value if valueBytes would otherwise be an estimate
	buf = appendNumber(appendWord(buf, e.Stamp), e.ExpiresAt)
	return e.appendValue(appendNumber(buf, e.valueBytes()))
}

func (d *decoder) entry() Entry { return d.nameless(d.text()) }

func (d *decoder) nameless(name string) Entry {
	return Entry{Name: name, Stamp: d.word(), ExpiresAt: d.number(), encoded: d.bytes()}
}

func (d *decoder) sortedEntries() []Entry {
	entries := readList(d, (*decoder).entry)
	for i := 1; i < len(entries); i++ {
		d.expect(entries[i-1].Name < entries[i].Name)
	}
	return entries
}

func appendStoredResult(buf []byte, r StoredResult) []byte {
	return appendText(appendBatchID(buf, r.BatchID), r.results)
}

func (d *decoder) storedResult() StoredResult {
	return StoredResult{BatchID: d.batchID(), results: d.bytes()}
}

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
	return intent{
		Transaction: d.transaction(),
		Renewed:     d.number(),
		Claim:       LockedKeys{names: d.texts(), Writes: d.sortedEntries()},
	}
}

func appendCommit(buf []byte, c txn.CommitRecord) []byte {
	return appendList(appendWord(buf, c.ID), c.Others, appendLock)
}

func (d *decoder) commit() txn.CommitRecord {
	return txn.CommitRecord{ID: d.word(), Others: readList(d, (*decoder).lock)}
}

func appendLock(buf []byte, l replica.Lock) []byte { return appendID(buf, At(l.Key)) }

func (d *decoder) lock() replica.Lock { return replica.Lock{Key: d.id().Key()} }

func appendTransaction(buf []byte, t replica.Transaction) []byte {
	return appendID(appendNumber(appendNumber(appendWord(buf, t.ID), t.Began), t.Lease.Milliseconds()), At(t.Primary))
}

func (d *decoder) transaction() replica.Transaction {
	return replica.Transaction{
		ID:      d.word(),
		Began:   d.number(),
		Lease:   time.Duration(d.number()) * time.Millisecond,
		Primary: d.id().Key(),
	}
}

func appendID(buf []byte, id ID) []byte { return appendText(appendNumber(buf, id.DB), id.Name) }

func (d *decoder) id() ID { return ID{DB: d.database(), Name: d.text()} }
