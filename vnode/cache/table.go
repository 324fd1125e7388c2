package cache

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// table maps keys to values within a limit of bytes, and evicts entries to stay within it. Entries
// have no pointers, so the garbage collector's work does not grow with their number.
//
// New entries are appended to a chunk. Once the table has reached its limit of chunks, it reuses
// them in turn. When it reuses a chunk, it keeps the entries that were read since the chunk's last
// turn, and evicts the others. This is the CLOCK algorithm.
type table struct {
	capacity              int // bytes available for chunks, including lent bytes
	chunkBytes, chunksMax int
	chunks                [][]byte
	filling               int // the chunk that takes new entries
	reused                int // the chunk that was reused last
	// index has the position of each entry, by the hash of its key. If keys share a hash, only one of them is kept.
	index map[uint32]position
	// liveBytes is the size of the entries in the index. The chunks also have removed entries.
	liveBytes int
}

// position is the offset of an entry from the start of the first chunk, divided by alignment.
type position uint32

const (
	// alignment is the unit to which the size of every entry is rounded up. So a value that grows
	// by a few bytes often still fits into its entry.
	alignment = 16
	// chunkBytesMax is the size of a chunk, except in small tables. Reusing a chunk takes about 100 µs.
	chunkBytesMax = 64 << 10
	// entryBytesMax bounds the size of an entry, because a large entry would evict many small ones.
	entryBytesMax = 16 << 10
	// tableBytesMax is the size of the largest table that the type position can address.
	tableBytesMax = alignment << 32
)

func newTable(bytesMax int) table {
	// Reserve a sixth of the memory for the index. That is enough even if all records have the minimum
	// size.
	room := int(min(int64(bytesMax-bytesMax/6), tableBytesMax))
	t := table{
		capacity:   room,
		chunkBytes: min(room/4/alignment*alignment, chunkBytesMax),
		index:      make(map[uint32]position),
	}
	if t.chunkBytes > 0 {
		t.chunksMax = room / t.chunkBytes
	}
	return t
}

func hashOf(key []byte) uint32 { return uint32(xxhash.Sum64(key)) }

// get returns the value of key, which is valid until the table changes.
func (t *table) get(key []byte) (value []byte, ok bool) {
	e := t.find(hashOf(key))
	if e == nil || !bytes.Equal(e.key(), key) {
		return nil, false
	}
	e.setRead(true)
	return e.value(), true
}

// set copies key and value into the table. If they are too large, it only removes the former value.
func (t *table) set(key, value []byte) {
	hash, size := hashOf(key), entryBytes(len(key), len(value))
	if e := t.find(hash); len(e) == size {
		e.fill(key, value)
		return
	}
	t.remove(hash)
	if size > min(entryBytesMax, t.chunkBytes/2) {
		return
	}
	if len(t.chunks) == 0 || len(t.chunks[t.filling])+size > t.chunkBytes {
		t.nextChunk()
	}
	e := t.add(hash, size)
	e.fill(key, value)
	e.setRead(false)
}

// remove removes the entry with the given hash, if there is one.
func (t *table) remove(hash uint32) {
	t.liveBytes -= len(t.find(hash))
	delete(t.index, hash)
}

// clear removes all entries, and frees their memory.
func (t *table) clear() {
	*t = table{capacity: t.capacity, chunkBytes: t.chunkBytes, chunksMax: t.chunksMax, index: make(map[uint32]position)}
}

// find returns the entry with the given hash, or nil.
func (t *table) find(hash uint32) encodedEntry {
	at, ok := t.index[hash]
	if !ok {
		return nil
	}
	offset := int(at) * alignment
	return firstEntry(t.chunks[offset/t.chunkBytes][offset%t.chunkBytes:])
}

// positionOf returns the position of an offset in the chunk that is being filled.
func (t *table) positionOf(offset int) position {
	return position((t.filling*t.chunkBytes + offset) / alignment)
}

// add reserves space for an entry in the chunk that is being filled, and puts it into the index.
func (t *table) add(hash uint32, size int) encodedEntry {
	chunk := t.chunks[t.filling]
	t.index[hash] = t.positionOf(len(chunk))
	t.liveBytes += size
	t.chunks[t.filling] = chunk[:len(chunk)+size]
	return t.chunks[t.filling][len(chunk):]
}

// nextChunk begins to fill another chunk, at least half of which is free. The table does not grow
// while most of it holds removed entries.
func (t *table) nextChunk() {
	if len(t.chunks) < t.chunksMax && 2*t.liveBytes >= len(t.chunks)*t.chunkBytes {
		t.filling = len(t.chunks)
		t.chunks = append(t.chunks, make([]byte, 0, t.chunkBytes))
		if len(t.chunks) == t.chunksMax {
			t.reused = t.filling
		}
		return
	}
	t.reused = (t.reused + 1) % len(t.chunks)
	t.filling = t.reused
	old := t.chunks[t.filling]
	t.chunks[t.filling] = old[:0]
	for offset := 0; offset < len(old); {
		e := firstEntry(old[offset:])
		hash := hashOf(e.key())
		if at, ok := t.index[hash]; ok && at == t.positionOf(offset) {
			delete(t.index, hash)
			t.liveBytes -= len(e)
			if e.wasRead() && len(t.chunks[t.filling])+len(e) <= t.chunkBytes/2 {
				e.setRead(false)
				copy(t.add(hash, len(e)), e)
			}
		}
		offset += len(e)
	}
}

// encodedEntry is a header, a key, a value and padding. The header has the lengths of the key and the
// value in two bytes each, and one byte that says whether the entry was read.
type encodedEntry []byte

const headerBytes = 5

func entryBytes(keyBytes, valueBytes int) int {
	return (headerBytes + keyBytes + valueBytes + alignment - 1) / alignment * alignment
}

// firstEntry returns the entry at the start of b.
func firstEntry(b encodedEntry) encodedEntry { return b[:entryBytes(b.keyBytes(), b.valueBytes())] }

func (e encodedEntry) keyBytes() int   { return int(binary.LittleEndian.Uint16(e)) }
func (e encodedEntry) valueBytes() int { return int(binary.LittleEndian.Uint16(e[2:])) }
func (e encodedEntry) wasRead() bool   { return e[4] != 0 }
func (e encodedEntry) key() []byte     { return e[headerBytes:][:e.keyBytes()] }
func (e encodedEntry) value() []byte   { return e[headerBytes+e.keyBytes():][:e.valueBytes()] }

func (e encodedEntry) setRead(read bool) {
	e[4] = 0
	if read {
		e[4] = 1
	}
}

func (e encodedEntry) fill(key, value []byte) {
	binary.LittleEndian.PutUint16(e, uint16(len(key)))
	binary.LittleEndian.PutUint16(e[2:], uint16(len(value)))
	copy(e[headerBytes:], key)
	copy(e[headerBytes+len(key):], value)
}
