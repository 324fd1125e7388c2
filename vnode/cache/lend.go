package cache

import "bytes"

// Has reports whether the cache has the record under key. It does not count as a read.
func (c *Cache) Has(key []byte) bool {
	e := c.records.find(hashOf(key))
	return e != nil && bytes.Equal(e.key(), key)
}

// Lend sets aside n bytes of the cache's memory limit for use outside the cache, and evicts records
// as needed. Each call replaces the previous amount. However large n is, the cache keeps its index
// and one chunk of records. These take about a sixth of a large limit, and up to three eighths of a
// tiny one.
func (c *Cache) Lend(n int) { c.records.lend(n) }

// Resize changes the cache's memory limit, evicts records as needed, and undoes Lend. The index never
// shrinks, so the cache starts empty if its limit falls below half of the largest that it has had.
func (c *Cache) Resize(bytesMax int) {
	resized := newTable(bytesMax)
	c.peakCapacity = max(c.peakCapacity, c.records.capacity)
	if resized.chunkBytes != c.records.chunkBytes || resized.capacity < c.peakCapacity/2 {
		c.records = resized
		c.peakCapacity = 0
		return
	}
	c.records.capacity = resized.capacity
	c.records.lend(0)
}

// spareBytes returns the size of the chunks that the table may still allocate.
func (t *table) spareBytes() int { return (t.chunksMax - len(t.chunks)) * t.chunkBytes }

func (t *table) lend(n int) {
	if t.chunkBytes == 0 {
		return
	}
	t.chunksMax = max(1, (t.capacity-n)/t.chunkBytes)
	for last := len(t.chunks) - 1; last >= t.chunksMax; last-- {
		t.filling = last
		for offset := 0; offset < len(t.chunks[last]); {
			e := firstEntry(t.chunks[last][offset:])
			if hash := hashOf(e.key()); t.index[hash] == t.positionOf(offset) {
				t.remove(hash)
			}
			offset += len(e)
		}
		t.chunks[last] = nil
		t.chunks = t.chunks[:last]
		t.filling = last - 1
	}
}
