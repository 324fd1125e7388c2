package load

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// Dataset describes the keys and values that the store is filled with.
type Dataset struct {
	// Keys is how many keys are loaded, at least 1.
	Keys int
	// ValueMin and ValueMax bound the size of values in bytes. Sizes are distributed uniformly. Both are at
	// least ValueBytesLeast.
	ValueMin, ValueMax int
	// LoadBatch is how many keys Load passes to each call of a BatchStore. Zero means DefaultLoadBatch.
	LoadBatch int
}

// KeysMax bounds Dataset.Keys. Each key takes 16 bytes of memory.
const KeysMax = 100_000_000

// WorkersMax bounds the workers. Each is a goroutine with buffers of its own.
const WorkersMax = 4096

// Generator fills a store and runs operations on it. Except for Progress, only one of its methods
// may run at a time.
type Generator struct {
	store   Store
	data    Dataset
	names   keyNames
	inserts insertTracker
	loaded  int64 // number of keys that Load may have written

	// The operation that is running, for Progress.
	bulkProgress atomic.Pointer[bulkProgress]
	running      atomic.Pointer[activeRun]
}

// New returns a generator for a store, which should not have any of the keys yet.
func New(store Store, data Dataset) (*Generator, error) {
	switch {
	case data.Keys < 1 || data.Keys > KeysMax:
		return nil, fmt.Errorf("can't load %d keys: use 1 to %d", data.Keys, KeysMax)
	case data.ValueMin < ValueBytesLeast || data.ValueMax < data.ValueMin:
		return nil, fmt.Errorf("can't generate values of %d to %d bytes: the range must be ascending, and a value must have at least %d bytes",
			data.ValueMin, data.ValueMax, ValueBytesLeast)
	}
	g := &Generator{store: store, data: data, names: newKeyNames(data.Keys)}
	g.inserts.begin(int64(data.Keys))
	return g, nil
}

// DefaultLoadBatch is a batch size that works for any BatchStore.
const DefaultLoadBatch = 100

// Load limits its concurrent calls to a BatchStore, so that all finish within one call's timeout:
//   - A call carries Dataset.LoadBatch keys, or fewer if their values would exceed loadBytes.
//   - At most loadCalls calls run at once. For batches larger than DefaultLoadBatch, that limit
//     shrinks in proportion, but not below two.
const (
	loadBytes = 1 << 20
	loadCalls = 8
)

// attemptsMax is how often Load and Clean try a failing call before they give up.
const attemptsMax = 8

// retryBackoff is the pause between attempts. The pauses add up to 13 s, in which an overloaded store can catch up.
var retryBackoff = clock.Backoff{Min: 100 * time.Millisecond, Max: 6400 * time.Millisecond}

// Load writes all keys, with the given number of workers. It returns an error if a key can't be written.
func (g *Generator) Load(ctx context.Context, workers int) error {
	batch := 1
	many, _ := g.store.(BatchStore)
	if many != nil {
		batch = min(cmp.Or(g.data.LoadBatch, DefaultLoadBatch), max(1, loadBytes/g.data.ValueMax))
		workers = min(workers, loadCalls, max(2, loadCalls*DefaultLoadBatch/batch))
	}
	var err error
	g.loaded, err = g.each(ctx, workers, int64(g.data.Keys), int64(batch),
		func(ctx context.Context, w *valueGenerator, numbers []int64) ([]int64, error) {
			if many == nil {
				key := g.names.at(numbers[0])
				return numbers, g.store.Put(ctx, key, w.value(0, key))
			}
			keys, values := w.keys[:0], w.values[:0]
			for i, n := range numbers {
				keys = append(keys, g.names.at(n))
				values = append(values, w.value(i, keys[i]))
			}
			var failed error
			left := numbers[:0]
			for i, err := range many.PutBatch(ctx, keys, values) {
				if err != nil {
					failed = err
					left = append(left, numbers[i])
				}
			}
			return left, failed
		})
	return err
}

// Clean deletes all keys that Load and Run have written, with the given number of workers. It
// returns an error if a key can't be deleted.
func (g *Generator) Clean(ctx context.Context, workers int) error {
	written := g.loaded
	if written == int64(g.data.Keys) {
		written = g.inserts.next.Load()
	}
	_, err := g.each(ctx, workers, written, 1, func(
		ctx context.Context, _ *valueGenerator, numbers []int64,
	) ([]int64, error) {
		return numbers, g.store.Delete(ctx, g.names.at(numbers[0]))
	})
	return err
}

// each calls the given function for batches of the key numbers from 0 to n-1. If the function
// fails, it is retried with the numbers that it returns. The result is an exclusive upper bound on
// the numbers that were processed.
func (g *Generator) each(
	ctx context.Context,
	workers int,
	n, batch int64,
	do func(context.Context, *valueGenerator, []int64) (left []int64, _ error),
) (int64, error) {
	var (
		wg    sync.WaitGroup
		taken atomic.Int64
		s     = &bulkProgress{total: n}
	)
	g.bulkProgress.Store(s)
	defer g.bulkProgress.Store(nil)
	bound, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	calls := context.WithoutCancel(ctx)
	for range min(max(workers, 1), WorkersMax) {
		wg.Go(func() {
			w := newValueGenerator(g.data, int(batch))
			for bound.Err() == nil {
				to := taken.Add(batch)
				from := to - batch
				if from >= n {
					return
				}
				numbers := w.numbers[:0]
				for i := from; i < min(to, n); i++ {
					numbers = append(numbers, i)
				}
				for try := 0; len(numbers) > 0; try++ {
					left, err := do(calls, w, numbers)
					if err == nil {
						left = nil
					}
					s.done.Add(int64(len(numbers) - len(left)))
					if len(left) < len(numbers) {
						try = 0 // some keys succeeded, so the store is slow but not down
					}
					numbers = left
					if err != nil && (try == attemptsMax-1 || !clock.Sleep(bound, retryBackoff.Doubled(try))) {
						cancel(err)
						return
					}
				}
			}
		})
	}
	wg.Wait()
	return min(taken.Load(), n), context.Cause(bound)
}

// bulkProgress is the progress of Load or Clean.
type bulkProgress struct {
	done  atomic.Int64
	total int64
}

// valueGenerator generates values in reusable buffers, so that a write needs no allocation.
type valueGenerator struct {
	data    Dataset
	source  *rand.PCG
	random  *rand.Rand
	buffers [][]byte
	numbers []int64
	keys    []string
	values  [][]byte
}

func newValueGenerator(data Dataset, batch int) *valueGenerator {
	w := &valueGenerator{data: data, source: rand.NewPCG(rand.Uint64(), rand.Uint64()), buffers: make([][]byte, batch)}
	w.random = rand.New(w.source)
	w.numbers = make([]int64, 0, batch)
	w.keys = make([]string, 0, batch)
	w.values = make([][]byte, 0, batch)
	for i := range w.buffers {
		w.buffers[i] = make([]byte, data.ValueMax)
	}
	return w
}

// value generates a new value for key, in the i-th buffer.
func (w *valueGenerator) value(i int, key string) []byte {
	b := w.buffers[i][:w.data.ValueMin+w.random.IntN(w.data.ValueMax-w.data.ValueMin+1)]
	fillValue(b, key, w.source)
	return b
}

// insertTracker gives out numbers for new keys, and knows which of them can be read.
type insertTracker struct {
	next  atomic.Int64 // the number of the next key
	below atomic.Int64 // all inserts with lower numbers have ended
	mu    struct {
		sync.Mutex
		ended  map[int64]bool // inserts that ended out of order
		failed map[int64]bool // inserts that failed, whose keys may have no value
	}
}

func (s *insertTracker) begin(at int64) {
	s.next.Store(at)
	s.below.Store(at)
	s.mu.ended = make(map[int64]bool)
	s.mu.failed = make(map[int64]bool)
}

func (s *insertTracker) end(number int64, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failed {
		s.mu.failed[number] = true
	}
	s.mu.ended[number] = true
	below := s.below.Load()
	for s.mu.ended[below] {
		delete(s.mu.ended, below)
		below++
	}
	s.below.Store(below)
}

// mayMiss reports whether the key with the given number may be missing, because its insert failed.
func (s *insertTracker) mayMiss(number int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.failed[number]
}
