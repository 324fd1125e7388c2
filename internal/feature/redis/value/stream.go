package value

import (
	"encoding/binary"

	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// A Stream is a Redis stream: entries with ascending ids, and the consumer groups that read them.
// Unlike other collections, a stream is not deleted when it becomes empty.
//
// Internally, each consumer group and each consumer is identified by a key prefix. A group's prefix
// is a serial number. A consumer's prefix is its group's prefix followed by another serial number.
// This keeps all items of a group adjacent in each sorted sequence.
type Stream struct {
	// Last is an upper bound on the ids of all entries. A new entry must have a greater id.
	Last StreamID
	// MaxDeleted is the highest id deleted by XDEL. Trimming does not change it.
	MaxDeleted StreamID
	// Added is the number of entries ever added to the stream.
	Added int64

	serial uint64 // the last serial number assigned to a consumer group or consumer

	// Each of the following sequences is sorted by key, and serves as an ordered map.
	entries   paged.Seq // maps an entry id to its length-prefixed fields and values
	groups    paged.Seq // maps a name to an encoded ConsumerGroup
	consumers paged.Seq // maps group prefix + consumer name to an encoded Consumer
	names     paged.Seq // maps a consumer's key prefix to its name
	pending   paged.Seq // maps group prefix + entry id to an encoded PendingEntry
	owned     paged.Seq // indexes the pending entries by consumer prefix + entry id; has no data
}

// A StreamEntry is an element of a stream.
type StreamEntry struct {
	ID   StreamID
	data string
}

func streamEntryIn(item paged.Item) StreamEntry { return StreamEntry{idIn(item.Key), item.Data} }

// Fields returns the names and the values of the entry's fields, which alternate.
func (e StreamEntry) Fields() (texts []string) {
	for r := (paged.Decoder{Rest: e.data}); r.Rest != ""; {
		texts = append(texts, r.Text())
	}
	return texts
}

// Type implements [Value].
func (Stream) Type() Type { return TypeStream }

// Len implements [Value]. It counts the entries.
func (s Stream) Len() int { return s.entries.Len() }

// Size implements [Value]. Ids and counters count as a constant, so that removing an entry or a
// pending entry always lowers the size.
func (s Stream) Size() int {
	const countersBytes = 64
	size := headerBytes + countersBytes
	for _, part := range s.parts() {
		size += part.Bytes()
	}
	return size
}

// Entries returns the entries with ids in [first, last].
func (s Stream) Entries(first, last StreamID) StreamRange[StreamEntry] {
	return runBetween(s.entries, "", first, last, streamEntryIn)
}

// After returns the entries whose ids are greater than id.
func (s Stream) After(id StreamID) StreamRange[StreamEntry] {
	from := s.Len()
	if id.Below(s.Last) { // skip the search, which may load pages, if the reader has caught up
		from = s.entries.Seek(id.Next().key())
	}
	return StreamRange[StreamEntry]{s.entries, from, s.Len(), streamEntryIn}
}

// CountBelow returns the number of entries whose ids are less than id.
func (s Stream) CountBelow(id StreamID) int { return s.entries.Seek(id.key()) }

// Entry returns the entry with the given id.
func (s Stream) Entry(id StreamID) (_ StreamEntry, found bool) {
	_, item, found := lookUp(s.entries, id.key())
	return streamEntryIn(item), found
}

// First returns the id of the first entry, or 0-0.
func (s Stream) First() StreamID {
	if s.Len() == 0 {
		return StreamID{}
	}
	return idIn(s.entries.At(0).Key)
}

// Append returns a copy of s with a new entry at the end. id must be greater than s.Last.
func (s Stream) Append(id StreamID, fields []string) Stream {
	var data []byte
	for _, text := range fields {
		data = paged.AppendText(data, text)
	}
	s.entries = s.entries.Insert(s.Len(), paged.Item{Key: id.key(), Data: string(data)})
	s.Last = id
	s.Added++
	return s
}

// Without returns a copy of s without the entry with the given id. The id remains in the consumer
// groups' pending lists.
func (s Stream) Without(id StreamID) Stream {
	before := s.Len()
	s.entries = withoutItem(s.entries, id.key())
	if s.Len() < before && s.MaxDeleted.Below(id) {
		s.MaxDeleted = id
	}
	return s
}

// Trim returns a copy of s without its first count entries. Their ids remain in the consumer
// groups' pending lists.
func (s Stream) Trim(count int) Stream {
	s.entries = s.entries.Cut(0, count)
	return s
}

// parts returns the sequences in the order in which they are stored.
func (s *Stream) parts() [6]*paged.Seq {
	return [...]*paged.Seq{&s.entries, &s.groups, &s.consumers, &s.names, &s.pending, &s.owned}
}

func (s Stream) moved(m paged.Mover) Value {
	for _, part := range s.parts() {
		*part = m.Seq(*part)
	}
	return s
}

func (s Stream) appendRoots(buf []byte) []byte {
	buf = appendWords(buf, s.Last.Time, s.Last.Sequence, s.MaxDeleted.Time, s.MaxDeleted.Sequence,
		uint64(s.Added), s.serial)
	for _, part := range s.parts() {
		buf = part.Append(buf)
	}
	return buf
}

func (d *decoder) streamRoots() Value {
	s := Stream{
		Last:       StreamID{d.Number(), d.Number()},
		MaxDeleted: StreamID{d.Number(), d.Number()},
		Added:      int64(d.Number()),
		serial:     d.Number(),
	}
	for _, part := range s.parts() {
		*part = d.Seq()
	}
	d.Expect(s.consumers.Len() == s.names.Len() && s.pending.Len() == s.owned.Len())
	return s
}

// appendWords appends each word to buf as a varint.
func appendWords(buf []byte, words ...uint64) []byte {
	for _, word := range words {
		buf = binary.AppendUvarint(buf, word)
	}
	return buf
}
