package versions_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/internal/versions"
)

// rig is tables over a disk.
type rig struct {
	*versions.Tables
	t    *testing.T
	disk *simstore.Store
	now  time.Time
	dots uint64
}

func newRig(t *testing.T, bytesMax, bits int) *rig {
	r := &rig{Tables: versions.New(bytesMax, bits), t: t, disk: simstore.New(), now: time.Unix(1000, 0)}
	beginStep(r.Tables, r.now, r.disk)
	return r
}

func key(partition, i int) []byte {
	return storage.AppendDataKey(nil, uint32(partition), []byte("t"), []byte("b"), fmt.Appendf(nil, "%06d", i))
}

// record returns a new object.
func (r *rig) record(isTombstone bool) []byte {
	r.dots++
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: r.dots}, Tombstone: isTombstone}
	return causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, s))
}

// step ends a step with the batch that change makes, and begins the next.
func (r *rig) step(change func(b *storage.Batch)) {
	b := new(storage.Batch)
	change(b)
	r.Applied(b)
	if _, err := r.disk.Apply(b); err != nil {
		r.t.Fatal(err)
	}
	beginStep(r.Tables, r.now, r.disk)
}

// write sets the keys from one number up to another.
func (r *rig) write(partition, from, to int) {
	r.step(func(b *storage.Batch) {
		for i := from; i < to; i++ {
			b.Set(key(partition, i), r.record(false))
		}
	})
}

// build looks a missing key up until the table knows that it is missing, and returns how many lookups failed before. It
// returns -1 if the table never does.
func (r *rig) build(partition int) int {
	for i := range 1000 {
		if r.IsAbsent(key(partition, -1)) {
			return i
		}
		beginStep(r.Tables, r.now, r.disk)
	}
	return -1
}

func (r *rig) check() {
	r.t.Helper()
	if err := r.Check(r.disk); err != nil {
		r.t.Fatal(err)
	}
}

// Whatever batches do, also while tables are built and with keys that share slots, a table never denies a record, and
// never gives a key the digest of any object but its present one.
func TestTablesAgreeWithTheEngine(t *testing.T) {
	for _, bits := range []int{6, 10, 0} {
		r, rng := newRig(t, 1<<20, bits), rand.New(rand.NewPCG(1, uint64(bits)))
		r.write(0, 0, 600)
		random := func() []byte { return key(rng.IntN(2), rng.IntN(700)) }
		found, digests := 0, make(map[uint64]bool)
		for i := range 2000 {
			r.step(func(b *storage.Batch) {
				switch n, k := rng.IntN(200), random(); {
				case n < 120:
					record := r.record(n < 20)
					summary, _ := causal.Peek(record)
					digests[summary.Digest] = true
					if _, err := r.disk.Get(k); err != nil && n%2 == 0 {
						b.Fill(storage.Range{Lower: k, Upper: storage.Successor(k)})
					}
					b.Set(k, record)
				case n < 130:
					b.Set(k, []byte("corrupt"))
				case n < 199:
					b.Delete(k)
				default:
					b.DeleteRange(k, append(k[:len(k)-2:len(k)-2], 0xff))
				}
			})
			for range 4 {
				k := random()
				record, wantErr := r.disk.Get(k)
				if _, err := r.Get(k); !errors.Is(err, wantErr) {
					t.Fatalf("%d bits, step %d: reading %q gives %v, and from the engine %v", bits, i, k, err, wantErr)
				}
				want, _ := causal.Peek(record)
				if got, ok := r.Find(k); ok && got == want {
					found++
				} else if ok && (digests[got.Digest] || got.Digest == want.Digest) {
					t.Fatalf("%d bits, step %d: key %q has %+v, and in the engine %+v", bits, i, k, got, want)
				}
			}
			if i%20 == 0 {
				r.check()
			}
		}
		if found < 100 || (bits != 6 && r.Usage().Absent < 100) {
			t.Errorf("%d bits: only %d versions were found, and %d keys known to be absent", bits, found, r.Usage().Absent)
		}
	}
}

func TestReadsPayForTheTable(t *testing.T) {
	const keys = 10_000
	r := newRig(t, 1<<20, 0)
	r.write(0, 0, keys)
	if u := r.Usage(); u != (versions.Usage{}) {
		t.Fatalf("without reads, the usage is %+v", u)
	}
	if reads := r.build(0); reads < keys/64 || reads > keys/16 {
		t.Errorf("the table took %d reads", reads)
	}
	if u := r.Usage(); u.Complete != 1 || u.Bytes > 19*keys {
		t.Errorf("the usage is %+v", u)
	}
	r.check()
}

func TestTableWithoutRoomIsDropped(t *testing.T) {
	r := newRig(t, 20_000, 0)
	r.build(0)
	r.build(1)
	r.write(0, 0, 500)
	r.write(1, 0, 1000)
	r.check()
	if r.build(0) != 0 || r.build(1) != -1 {
		t.Fatalf("want a table of partition 0 only: %+v", r.Usage())
	}
	r.step(func(b *storage.Batch) { b.DeleteRange(storage.DataRange(0)) })
	r.now = r.now.Add(time.Hour)
	if r.build(1) < 0 {
		t.Errorf("there is room again, but no table: %+v", r.Usage())
	}
	r.check()
}

func TestDeletedKeysGiveTheirRoomBack(t *testing.T) {
	r := newRig(t, 1<<20, 0)
	for from := 0; from < 10_000; from += 100 {
		r.build(0)
		r.write(0, from, from+100)
		r.step(func(b *storage.Batch) {
			for i := range 100 {
				b.Delete(key(0, from+i-500))
			}
		})
		if n := r.Usage().Bytes; n > 20_000 {
			t.Fatalf("%d bytes for 500 keys, after %d were deleted", n, from-400)
		}
	}
}

func TestFailedScanLeavesNoTable(t *testing.T) {
	r := newRig(t, 1<<20, 0)
	r.write(0, 0, 10)
	r.disk.FailReads(func(k []byte) bool { return string(k) == string(key(0, 5)) }, errors.New("bad sector"))
	if r.build(0) != -1 || r.Usage().Pages != 1 {
		t.Errorf("want no table, after one attempt: %+v", r.Usage())
	}
}

// beginStep begins a step, and scans the page that reads have paid for.
func beginStep(tables *versions.Tables, now time.Time, engine storage.Reader) {
	tables.Begin(now, engine)
	if partition, isDue := tables.Due(); isDue {
		_ = tables.ScanPage(partition) // the engine is read directly
	}
}
