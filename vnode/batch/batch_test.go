package batch_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/batch"
)

type bench struct {
	*batch.Batcher[string]
	t      *testing.T
	engine *simstore.Store
}

func newBench(t *testing.T) *bench {
	b := &bench{Batcher: batch.New[string](), t: t, engine: simstore.New()}
	b.Begin(b.engine)
	return b
}

// next ends the step, applies its batch and begins another step. It returns a copy of the step's answers.
func (b *bench) next() (batch.ID, []string) {
	b.t.Helper()
	made, id, answers := b.End()
	if made != nil {
		if _, err := b.engine.Apply(made); err != nil {
			b.t.Fatal(err)
		}
	}
	answers = slices.Clone(answers)
	b.Begin(b.engine)
	return id, answers
}

func (b *bench) want(answers []string, want ...string) {
	b.t.Helper()
	if !slices.Equal(answers, want) {
		b.t.Errorf("answers are %q, want %q", answers, want)
	}
}

// TestReadsSeeTheOpenBatch compares all reads with a map to which the same changes were made.
func TestReadsSeeTheOpenBatch(t *testing.T) {
	b := newBench(t)
	rng := rand.New(rand.NewPCG(1, 2))
	key := func() string { return fmt.Sprintf("k%02d", rng.IntN(40)) }
	want := make(map[string]string)
	for i := range 5000 {
		lower, upper := key(), key()
		switch n := rng.IntN(100); {
		case n < 40:
			want[lower] = fmt.Sprint(i)
			b.Set([]byte(lower), []byte(want[lower]))
		case n < 45:
			want[lower] = ""
			b.Set([]byte(lower), nil)
		case n < 60:
			delete(want, lower)
			b.Delete([]byte(lower))
		case n < 63:
			maps.DeleteFunc(want, func(k, _ string) bool { return k >= lower && k < upper })
			b.DeleteRange([]byte(lower), []byte(upper))
		case n < 75:
			value, err := b.Get([]byte(lower))
			if expected, ok := want[lower]; string(value) != expected || errors.Is(err, storage.ErrNotFound) == ok {
				t.Fatalf("step %d: %s is %q, %v; want %q, %v", i, lower, value, err, expected, ok)
			}
		case n < 90:
			most := 1 + rng.IntN(30)
			var got, expected []string
			scan, order := b.Scan, slices.Sorted(maps.Keys(want))
			if n%2 == 0 {
				scan = func(lower, upper []byte, yield func(key, value []byte) bool) error {
					return b.ScanReverse(b.engine, lower, upper, yield)
				}
				slices.Reverse(order)
			}
			if err := scan([]byte(lower), []byte(upper), func(key, value []byte) bool {
				got = append(got, string(key)+"="+string(value))
				return len(got) < most
			}); err != nil {
				t.Fatal(err)
			}
			for _, k := range order {
				if k >= lower && k < upper && len(expected) < most {
					expected = append(expected, k+"="+want[k])
				}
			}
			if !slices.Equal(got, expected) {
				t.Fatalf("step %d: %s to %s has %q, want %q", i, lower, upper, got, expected)
			}
		default:
			if id, _ := b.next(); rng.IntN(2) == 0 {
				b.Synced(id)
			}
		}
	}
}

func TestAnswersWaitForTheirBatch(t *testing.T) {
	b := newBench(t)
	write := func(key string) {
		b.Set([]byte(key), []byte("v"))
		b.Touch([]byte(key))
	}
	write("a")
	b.AnswerAfter([]byte("a"), "a is stored")
	b.AnswerAfter([]byte("b"), "b is not there")
	b.Answer("at once")
	first, answers := b.next()
	b.want(answers, "b is not there", "at once")

	write("b")
	b.AnswerAfterAll("all is stored")
	b.AnswerAfter([]byte("a"), "a is read")
	second, answers := b.next()
	b.want(answers)

	b.Synced(first)
	b.AnswerAfter([]byte("a"), "a is read again")
	_, answers = b.next()
	b.want(answers, "a is stored", "a is read", "a is read again")

	b.AnswerAfter([]byte("b"), "b is read")
	b.Synced(second)
	b.Synced(first) // reported late: changes nothing
	_, answers = b.next()
	b.want(answers, "all is stored", "b is read")
	if id, answers := b.next(); id != 0 || len(answers) > 0 {
		t.Errorf("a step in which nothing was done made batch %d and answered %q", id, answers)
	}
}

func TestSyncCoversEarlierBatches(t *testing.T) {
	b := newBench(t)
	for _, key := range []string{"a", "b"} {
		b.Set([]byte(key), nil)
		b.Touch([]byte(key))
		b.AnswerAfter([]byte(key), key)
		b.next()
	}
	b.Synced(2)
	_, answers := b.next()
	b.want(answers, "a", "b")
}

func TestTakeHeld(t *testing.T) {
	b := newBench(t)
	b.Set([]byte("a"), nil)
	b.AnswerAfterAll("stored")
	id, _ := b.next()
	b.want(b.TakeHeld(), "stored")
	b.Synced(id)
	_, answers := b.next()
	b.want(answers)
}

// TestKeyChangedInTwoBatches: that the first batch is durable says nothing of the second.
func TestKeyChangedInTwoBatches(t *testing.T) {
	b := newBench(t)
	k := []byte("k")
	change := func(value string) batch.ID {
		b.Set(k, []byte(value))
		b.Touch(k)
		id, _ := b.next()
		return id
	}
	first, second := change("1"), change("2")
	b.Synced(first)
	b.AnswerAfter(k, "2")
	if _, answers := b.next(); len(answers) > 0 {
		t.Fatalf("answers %q before the second change is durable", answers)
	}
	b.Synced(second)
	_, answers := b.next()
	b.want(answers, "2")
}

// TestLargeBatchIsForgotten checks that reads go to the engine after a step of any size, and report its errors.
func TestLargeBatchIsForgotten(t *testing.T) {
	b, errDisk := newBench(t), errors.New("input/output error")
	for i := range 5000 {
		b.Set(fmt.Append(nil, i), nil)
	}
	b.next()
	b.engine.FailReads(func([]byte) bool { return true }, errDisk)
	b.Set([]byte("1"), nil)
	_, getErr := b.Get([]byte("0"))
	scanErr := b.Scan([]byte("0"), []byte("9"), func(_, _ []byte) bool { return true })
	if !errors.Is(getErr, errDisk) || !errors.Is(scanErr, errDisk) {
		t.Errorf("Get returns %v, and Scan %v", getErr, scanErr)
	}
}

// TestBatchIsReusedOnlyAfterItsSync keeps up to three batches unsynced. Each still has its one write.
func TestBatchIsReusedOnlyAfterItsSync(t *testing.T) {
	b := newBench(t)
	for i := range 9 {
		b.Set([]byte("k"), nil)
		made, id, _ := b.End()
		if made.Len() != 1 {
			t.Fatalf("batch %d has %d writes", id, made.Len())
		}
		if b.Begin(b.engine); i%3 == 2 {
			b.Synced(id)
		}
	}
}

// One sync of a busy disk ends many batches.
func TestBatchesOfOneSyncAreReused(t *testing.T) {
	b, seen := newBench(t), make(map[*storage.Batch]bool)
	const batchesPerSync = 40
	for i := range 3 * batchesPerSync {
		b.Set([]byte("k"), nil)
		made, id, _ := b.End()
		seen[made] = true
		if b.Begin(b.engine); (i+1)%batchesPerSync == 0 {
			b.Synced(id)
		}
	}
	if len(seen) != batchesPerSync {
		t.Errorf("%d batches were made, want %d", len(seen), batchesPerSync)
	}
}
