package cache

import (
	"errors"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/readset"
)

// Cache reads from an engine and keeps records in memory. Its caller is the only writer of these
// records, and reports each batch to Applied, so that no record in the cache is outdated.
type Cache struct {
	storage.Reader // the engine
	records        table
	hits, misses   uint64
	// peakCapacity is the largest capacity that records had before a call of Resize.
	peakCapacity int
}

// Usage holds the statistics of a cache.
type Usage struct {
	// Hits and Misses count the reads of records that the cache has answered, and those that went to the engine.
	Hits, Misses uint64
	// Bytes is the size of the records that the cache holds.
	Bytes int
	// SpareBytes is the part of the cache's memory limit that is not allocated yet. It excludes the
	// memory reserved for the index or by Cache.Lend.
	SpareBytes int
}

// Usage returns the cache's counts since it was made, and its present size.
func (c *Cache) Usage() Usage {
	return Usage{Hits: c.hits, Misses: c.misses, Bytes: c.records.liveBytes, SpareBytes: c.records.spareBytes()}
}

// New returns a cache that uses up to bytesMax bytes. It keeps nothing if bytesMax is 0.
func New(bytesMax int) *Cache { return &Cache{records: newTable(bytesMax)} }

// Over makes the cache read from engine, and returns the cache.
func (c *Cache) Over(engine storage.Reader) *Cache {
	c.Reader = engine
	return c
}

// Get implements storage.Reader.
func (c *Cache) Get(key []byte) ([]byte, error) {
	if !storage.IsDataKey(key) {
		return c.Reader.Get(key)
	}
	if value, ok := c.Append([]byte{}, key); ok {
		return value, nil
	}
	value, err := c.Reader.Get(key)
	if !errors.Is(err, readset.ErrFetching) { // otherwise the read will be repeated
		c.misses++
	}
	if err == nil {
		c.records.set(key, value)
	}
	return value, err
}

// Append appends the record under key to dst, if the cache has it. It does not ask the engine.
func (c *Cache) Append(dst, key []byte) (_ []byte, ok bool) {
	value, ok := c.records.get(key)
	if ok {
		c.hits++
	}
	return append(dst, value...), ok
}

// Applied updates the cache with the changes of a batch. The caller applies the batch to the engine
// before the next read. Records in bulk-loaded ranges (see storage.Batch.Fill) are not kept: they
// arrive through moves, rebuilds and restores, and would evict the records that clients use.
func (c *Cache) Applied(b *storage.Batch) {
	for _, op := range b.Ops() {
		switch {
		case op.Kind == storage.OpDeleteRange:
			if storage.HasDataKeys(op.Key, op.Value) {
				c.records.clear()
			}
		case !storage.IsDataKey(op.Key):
		case op.Kind == storage.OpSet && !b.IsFilled(op.Key):
			c.records.set(op.Key, op.Value)
		default:
			c.Forget(op.Key)
		}
	}
}

// Forget drops a record from the cache. Call it when the engine's copy is corrupt: the copy in
// memory would hide the corruption, and nobody would repair the record.
func (c *Cache) Forget(key []byte) { c.records.remove(hashOf(key)) }

// Clear drops all records. Call it when the engine has lost records, and it is not known which.
func (c *Cache) Clear() { c.records.clear() }
