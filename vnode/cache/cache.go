package cache

import (
	"bytes"

	"github.com/ringd/ringd/storage"
)

// Cache reads from an engine and keeps records in memory. Its caller is the only writer of these records, and
// reports each batch to Applied, so that no record in the cache is outdated.
//
// Records are in one of two generations. When the young generation is full, it becomes the old one, and the
// records of the old one are dropped. A record that is read moves to the young generation.
type Cache struct {
	storage.Reader     // the engine
	generationMax  int // bytes of a generation
	young, old     map[string][]byte
	youngBytes     int
}

const (
	// entryBytes is roughly what an entry takes besides its key and value.
	entryBytes = 64
	// recordMax bounds the records that are kept, in bytes. A larger one would take the place of many.
	recordMax = 16 << 10
)

// New returns a cache for records of up to bytesMax bytes in total. It keeps nothing if bytesMax is 0.
func New(bytesMax int) *Cache {
	return &Cache{generationMax: bytesMax / 2, young: make(map[string][]byte)}
}

// Over makes the cache read from engine, and returns the cache.
func (c *Cache) Over(engine storage.Reader) *Cache {
	c.Reader = engine
	return c
}

// Get implements storage.Reader, but the caller must not change the value.
func (c *Cache) Get(key []byte) ([]byte, error) {
	if !storage.IsDataKey(key) {
		return c.Reader.Get(key)
	}
	if value, ok := c.young[string(key)]; ok {
		return value, nil
	}
	value, ok := c.old[string(key)]
	if !ok {
		var err error
		if value, err = c.Reader.Get(key); err != nil {
			return nil, err
		}
	}
	if c.hasRoom(key, value) {
		c.keep(string(key), value)
	}
	return value, nil
}

// hasRoom reports whether a record is small enough to be kept.
func (c *Cache) hasRoom(key, value []byte) bool {
	return len(value) <= recordMax && len(key)+len(value)+entryBytes <= c.generationMax
}

func (c *Cache) keep(key string, value []byte) {
	size := len(key) + len(value) + entryBytes
	if c.youngBytes+size > c.generationMax {
		c.old, c.young, c.youngBytes = c.young, make(map[string][]byte, len(c.young)), 0
	}
	c.young[key] = value
	c.youngBytes += size
}

// Applied updates the cache with the changes of a batch. The caller applies the batch to the engine before the next
// read.
func (c *Cache) Applied(b *storage.Batch) {
	for _, op := range b.Ops() {
		if op.Kind == storage.OpDeleteRange {
			clear(c.young)
			c.old, c.youngBytes = nil, 0
			continue
		}
		if !storage.IsDataKey(op.Key) {
			continue
		}
		c.Forget(op.Key)
		if op.Kind == storage.OpSet && c.hasRoom(op.Key, op.Value) {
			c.keep(string(op.Key), bytes.Clone(op.Value))
		}
	}
}

// Forget drops a record from the cache. Call it when the engine's copy is damaged: the copy in memory would hide
// the damage, and nobody would repair the record.
func (c *Cache) Forget(key []byte) {
	if value, ok := c.young[string(key)]; ok {
		c.youngBytes -= len(key) + len(value) + entryBytes
		delete(c.young, string(key))
	}
	delete(c.old, string(key))
}
