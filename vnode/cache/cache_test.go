package cache_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/cache"
)

// engine counts the reads that reach it.
type engine struct {
	*simstore.Store
	reads int
}

func (e *engine) Get(key []byte) ([]byte, error) {
	e.reads++
	return e.Store.Get(key)
}

func apply(t *testing.T, e *engine, b *storage.Batch) {
	t.Helper()
	if _, err := e.Apply(b); err != nil {
		t.Fatal(err)
	}
}

func key(partition, i int) []byte {
	return storage.AppendDataKey(nil, uint32(partition), []byte("t"), []byte("b"), fmt.Appendf(nil, "k%d", i))
}

// TestCacheReadsAsTheEngine writes, deletes and reads at random, more than the cache can keep: each read returns
// what the engine holds.
func TestCacheReadsAsTheEngine(t *testing.T) {
	e := &engine{Store: simstore.New()}
	c := cache.New(4000).Over(e)
	rng := rand.New(rand.NewPCG(1, 2))
	random := func() []byte { return key(rng.IntN(2), rng.IntN(30)) }
	reads := 0
	for i := range 20_000 {
		if rng.IntN(3) > 0 {
			k := random()
			got, err := c.Get(k)
			want, wantErr := e.Store.Get(k)
			if !bytes.Equal(got, want) || !errors.Is(err, wantErr) {
				t.Fatalf("step %d: key %q is %q, %v; the engine has %q, %v", i, k, got, err, want, wantErr)
			}
			reads++
			continue
		}
		b := new(storage.Batch)
		for range 1 + rng.IntN(4) {
			switch n := rng.IntN(100); {
			case n < 70:
				b.Set(random(), bytes.Repeat([]byte{byte(i)}, rng.IntN(100)))
			case n < 75:
				b.Set(random(), make([]byte, 5000))
			case n < 99:
				b.Delete(random())
			default:
				b.DeleteRange(random(), random())
			}
		}
		apply(t, e, b)
		c.Applied(b)
	}
	if hits := reads - e.reads; hits < 1000 {
		t.Errorf("only %d of %d reads were answered from memory", hits, reads)
	}
}

// TestCacheIsBounded writes more than the cache may keep, and then counts the records that are in memory.
func TestCacheIsBounded(t *testing.T) {
	const bytesMax, valueBytes = 10_000, 100
	e := &engine{Store: simstore.New()}
	c := cache.New(bytesMax).Over(e)
	b := new(storage.Batch)
	for i := range 1000 {
		b.Set(key(0, i), make([]byte, valueBytes))
	}
	apply(t, e, b)
	c.Applied(b)
	inMemory := 0
	for i := 999; i >= 0; i-- {
		before := e.reads
		if _, err := c.Get(key(0, i)); err != nil {
			t.Fatal(err)
		}
		if e.reads > before {
			break
		}
		inMemory++
	}
	if inMemory == 0 || inMemory*valueBytes > bytesMax {
		t.Errorf("%d records of %d bytes are in memory, of at most %d bytes", inMemory, valueBytes, bytesMax)
	}
}

// TestForgottenRecordIsReadAgain: the cache must not hide that the engine's copy of a record is damaged.
func TestForgottenRecordIsReadAgain(t *testing.T) {
	e := &engine{Store: simstore.New()}
	c := cache.New(4000).Over(e)
	write := func(value string) *storage.Batch {
		b := new(storage.Batch)
		b.Set(key(3, 1), []byte(value))
		apply(t, e, b)
		return b
	}
	c.Applied(write("whole"))
	write("damaged")
	c.Forget(key(3, 1))
	if got, err := c.Get(key(3, 1)); string(got) != "damaged" {
		t.Errorf("the record is %q, %v, want it as the engine has it", got, err)
	}
}

// TestWhichRecordsStay checks that a record which is read often stays, while others are written, rewritten or too large.
func TestWhichRecordsStay(t *testing.T) {
	e := &engine{Store: simstore.New()}
	c := cache.New(40 << 10).Over(e)
	b := new(storage.Batch) // reused, as the executor does
	write := func(i, size int) {
		b.Reset()
		b.Set(key(0, i), bytes.Repeat([]byte{byte(i)}, size))
		apply(t, e, b)
		c.Applied(b)
	}
	write(0, 2000)
	for i := 1; i < 60; i++ {
		for range 50 {
			write(i, 1000)
		}
		for large := range 3 {
			write(100+large, 16<<10+1)
		}
		if got, _ := c.Get(key(0, 0)); !bytes.Equal(got, make([]byte, 2000)) || e.reads > 0 {
			t.Fatalf("round %d: the record has changed, or was read from the engine (%d reads)", i, e.reads)
		}
	}
}

// TestKeysWithTheSameHash uses so many keys that some twenty pairs of them have the same hash of 32 bits.
func TestKeysWithTheSameHash(t *testing.T) {
	const keys = 400_000
	e := new(mirror)
	c := cache.New(64 << 20).Over(e)
	for range 2 {
		for i := range keys {
			if got, _ := c.Get(key(0, i)); !bytes.Equal(got, key(0, i)) {
				t.Fatalf("key %q has the value of %q", key(0, i), got)
			}
		}
	}
	if again := e.reads - keys; again == 0 || again > 100 {
		t.Errorf("%d keys were read twice, want those few that share a hash", again)
	}
}

// mirror is an engine in which the value of each key is the key.
type mirror struct {
	storage.Reader
	reads int
}

func (m *mirror) Get(key []byte) ([]byte, error) {
	m.reads++
	return bytes.Clone(key), nil
}

// TestMemoryOfACache compares the heap before and after a cache is used.
func TestMemoryOfACache(t *testing.T) {
	const bytesMax = 8 << 20
	for name, c := range map[string]struct{ kept, most int }{
		"records that stay":        {kept: 1 << 30, most: bytesMax},
		"records that are deleted": {kept: 100, most: bytesMax / 10},
	} {
		before := heapBytes()
		records, b := cache.New(bytesMax), new(storage.Batch)
		for i := range 200_000 {
			b.Reset()
			b.Set(key(0, i), make([]byte, 80))
			b.Delete(key(0, i-c.kept))
			records.Applied(b)
		}
		if used := heapBytes() - before; used > c.most {
			t.Errorf("%s: %d bytes, want at most %d", name, used, c.most)
		}
		runtime.KeepAlive(records)
	}
}

func heapBytes() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// TestResultsAreCopies: objects that were decoded from a record refer to its bytes, and outlive the next write.
func TestResultsAreCopies(t *testing.T) {
	c := cache.New(4000)
	write := func(value string) {
		b := new(storage.Batch)
		b.Set(key(0, 0), []byte(value))
		c.Applied(b)
	}
	write("old")
	got, _ := c.Get(key(0, 0))
	write("new")
	if string(got) != "old" {
		t.Errorf("a write changed the result of an earlier read to %q", got)
	}
}

func TestUsage(t *testing.T) {
	e := &engine{Store: simstore.New()}
	b := new(storage.Batch)
	b.Set(key(0, 1), make([]byte, 100))
	apply(t, e, b)
	c := cache.New(4000).Over(e)
	for range 3 {
		if _, err := c.Get(key(0, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if u := c.Usage(); u.Hits != 2 || u.Misses != 1 || u.Bytes < 100 || u.Bytes > 200 {
		t.Errorf("after three reads of a record of 100 bytes: %+v", u)
	}
}

// TestRangeDeletions checks that trimming a change log leaves the records in memory, and that a range with records does not.
func TestRangeDeletions(t *testing.T) {
	logsFrom, logsTo := storage.ChangeLogsRange(0)
	for name, r := range map[string]struct {
		lower, upper []byte
		keeps        bool
	}{
		"change logs": {logsFrom, logsTo, true},
		"records":     {key(0, 1), key(0, 2), false},
		"everything":  {[]byte{0}, []byte{0xff}, false},
	} {
		e := &engine{Store: simstore.New()}
		c := cache.New(4000).Over(e)
		written, deleted := new(storage.Batch), new(storage.Batch)
		written.Set(key(0, 1), []byte("value"))
		deleted.DeleteRange(r.lower, r.upper)
		for _, b := range []*storage.Batch{written, deleted} {
			apply(t, e, b)
			c.Applied(b)
		}
		if _, err := c.Get(key(0, 1)); (err == nil) != r.keeps || (e.reads == 0) != r.keeps {
			t.Errorf("after a deletion of %s: %v, and %d reads of the engine", name, err, e.reads)
		}
	}
}
