package lifecycle_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// lostDisk is a cluster with a bucket type "data", in which one member's disk gets writes that no other has.
type lostDisk struct {
	t         *testing.T
	a, b, old *membertest.Member
	data      replica.DataType
	// stored has what the cluster had of each key before the loss, and lost what only the disk has.
	stored, lost map[replica.Key]causal.Object
	renewed      *membertest.Member
}

func newLostDisk(t *testing.T, data replica.DataType) *lostDisk {
	d := &lostDisk{t: t, data: data, stored: make(map[replica.Key]causal.Object), lost: make(map[replica.Key]causal.Object)}
	d.a, d.b, d.old = startThree(t)
	cluster := &membertest.Cluster{Members: []*membertest.Member{d.a, d.b, d.old}}
	cluster.Set(t, func(s *state.Settings) { s.AntiEntropyEvery = time.Second })
	bucketType := replica.NewBucketType("data", 3)
	bucketType.Data = data
	cluster.Create(t, bucketType)
	return d
}

func partOf(object string, p crdt.Part) replica.Key {
	return replica.Key{Type: "data", Bucket: "b", Key: p.Name(object)}
}

func (d *lostDisk) write(k replica.Key, change crdt.Change, value []byte, meta ...causal.Meta) {
	w := membertest.WriteOf(k, string(value))
	w.Change = change
	w.Meta = meta
	expect.NoError(d.t, expect.ErrOf(d.a.Write(d.t.Context(), w)))
	d.stored[k] = membertest.Get(d.t, d.a, k)
}

func unseenDot() causal.Dot {
	return causal.Dot{Actor: replica.NewActor(membertest.Serial.Add(1)<<8, 3), Counter: 1}
}

// writeLost replaces the stored siblings of k with s, but only on the disk.
func (d *lostDisk) writeLost(k replica.Key, s causal.Sibling) {
	o := d.stored[k]
	s.ValueSize = len(s.Value)
	s.Time = causal.HLC(0).Next(time.Now())
	d.lost[k] = causal.Write(o, causal.Context{Seen: o.Context}, s)
}

func (d *lostDisk) incrementLost(k replica.Key, delta int64) {
	dot := unseenDot()
	sum := expect.Got(crdt.SumOf(d.stored[k].Siblings))(d.t).Add(dot, delta)
	d.writeLost(k, causal.Sibling{Dot: dot, Value: sum.Append(nil)})
}

// replace gives the member a new disk, and waits until that has all partitions.
func (d *lostDisk) replace() {
	t := d.t
	membertest.Stop(t, d.old)
	disk := membertest.OpenStoreIn(t, d.old.Path("store"))
	for k, o := range d.lost {
		membertest.SetRecord(t, disk, membertest.DataKey(d.a.State().Partition(k), k), causal.AppendObject(nil, o))
	}
	expect.NoError(t, disk.Close())
	wait.For(t, "replace-disk", func(ctx context.Context) error {
		return stageAt(ctx, d.a, "c", ringdv1.MemberChange_REPLACE_DISK)
	})
	d.renewed = membertest.Start(t, "c", d.a.Endpoints().GRPC)
	for k := range d.lost {
		wait.For(t, "the new disk has the partition", func(ctx context.Context) error {
			return expect.ErrOf(d.a.Get(ctx, replica.Get{Key: k, Options: membertest.AllOwners}))
		})
	}
}

// clear deletes the keys, and waits until their tombstones are gone.
func (d *lostDisk) clear(keys ...replica.Key) {
	for _, k := range keys {
		wait.For(d.t, "the clear", func(ctx context.Context) error {
			w := replica.Write{Key: k, Delete: true, Change: d.data.Removal(k), Context: causal.Context{Seen: d.stored[k].Context}}
			return expect.ErrOf(d.a.Write(ctx, w))
		})
	}
	for _, k := range keys {
		wait.Until(d.t, "the tombstones are gone", func() bool {
			return !membertest.Holds(d.a, k) && !membertest.Holds(d.b, k) && !membertest.Holds(d.renewed, k)
		})
	}
}

func (d *lostDisk) salvage(inDoubt bool) (last reports.SalvageProgress) {
	scope := reports.SalvageScope{Directory: d.old.Config.DataDir, InDoubt: inDoubt}
	expect.NoError(d.t, d.a.Salvage(d.t.Context(), scope, func(p reports.SalvageProgress) { last = p }))
	expect.Equal(d.t, "objects that are left but not in doubt", last.ObjectsLeft-last.ObjectsInDoubt, 0)
	return last
}

// counts returns the value of each counter, whose only exactly-once increment may be that of the record once.
func (d *lostDisk) counts(once crdt.Part, objects ...string) (counts []int64) {
	for _, object := range objects {
		var records crdt.Records
		for _, p := range []crdt.Part{crdt.Folded(), once} {
			expect.NoError(d.t, records.Add(string(p.Append(nil)), membertest.Get(d.t, d.a, partOf(object, p)).Siblings))
		}
		sum := expect.Got(crdt.SumOf(membertest.Get(d.t, d.a, partOf(object, crdt.Part{})).Siblings))(d.t)
		counts = append(counts, sum.Value()+records.Value())
	}
	return counts
}

func newRecord() crdt.Part { return crdt.Record(causal.NewRequestID(time.Now(), [10]byte{1})) }

// Two counters are at 5, and each has an increment of 3 that only a lost disk has. One is cleared afterwards.
func TestSalvageBringsNoClearedCountBack(t *testing.T) {
	t.Parallel()
	d := newLostDisk(t, replica.DataType{Kind: crdt.Counter})
	kept, cleared := partOf("kept", crdt.Part{}), partOf("cleared", crdt.Part{})
	for _, k := range []replica.Key{kept, cleared} {
		d.write(k, crdt.Increment, crdt.AppendDelta(nil, 5))
		d.incrementLost(k, 3)
	}
	d.replace()
	d.clear(cleared)

	got := d.salvage(false)
	expect.Equal(t, "counts", d.counts(newRecord(), "kept", "cleared"), []int64{8, 0})
	expect.Equal(t, "objects in doubt", got.ObjectsInDoubt, 1)
	expect.Says(t, got.LastError, `the counter "cleared"`)

	d.salvage(true)
	expect.Equal(t, "counts on request", d.counts(newRecord(), "kept", "cleared"), []int64{8, 8})
}

// Two counters have an exactly-once increment of 5, which a lost disk has folded. One is cleared afterwards.
func TestSalvageBringsNoClearedFoldedSumBack(t *testing.T) {
	t.Parallel()
	d := newLostDisk(t, replica.DataType{Kind: crdt.Counter})
	once := newRecord()
	for _, object := range []string{"kept", "cleared"} {
		record := partOf(object, once)
		d.write(record, crdt.Assign, crdt.AppendDelta(nil, 5))
		folding := expect.Got(crdt.NewFolding(nil, d.stored[record].Context, time.Now(), 1))(t)
		expect.NoError(t, expect.ErrOf(folding.Add(string(once.Append(nil)), d.stored[record].Siblings)))
		sum, _ := folding.Result()
		if object == "kept" { // the cluster has folded it too
			d.write(partOf(object, crdt.Folded()), crdt.Assign, sum.Value, sum.Meta...)
		}
		sum.Dot = unseenDot()
		d.writeLost(partOf(object, crdt.Folded()), sum)
	}
	d.replace()
	d.clear(partOf("cleared", once))

	got := d.salvage(false)
	expect.Equal(t, "counts", d.counts(once, "kept", "cleared"), []int64{5, 0})
	expect.Equal(t, "objects in doubt", got.ObjectsInDoubt, 1)
}

// Only a lost disk and a backup have some increments, and the backup is restored first.
func TestSalvageDoesNotCountARestoredIncrementAgain(t *testing.T) {
	t.Parallel()
	d := newLostDisk(t, replica.DataType{Kind: crdt.Counter})
	once := newRecord()
	restore := func(object string, count int64) {
		record := &ringdv1.Record{
			Key:   &ringdv1.Key{BucketType: "data", Bucket: []byte("b"), Key: []byte(object)},
			Entry: &ringdv1.Entry{Value: &ringdv1.Entry_Counter{Counter: count}},
		}
		request := &ringdv1.RestoreRequest{BucketType: "data", Records: []*ringdv1.Record{record}, Overwrite: true}
		records := ringdv1.NewRecordsClient(membertest.Dial(t, d.a, ""))
		wait.For(t, "the restore", func(ctx context.Context) error {
			if _, err := records.Restore(ctx, request); err != nil || d.counts(once, object)[0] == count {
				return err
			}
			return errors.New("the counter has another value")
		})
	}
	restore("imported", 20) // before the loss, so the lost increment has built on it
	d.write(partOf("imported", crdt.Part{}), crdt.Increment, crdt.AppendDelta(nil, 0))
	d.write(partOf("overwritten", crdt.Part{}), crdt.Increment, crdt.AppendDelta(nil, 100))
	for _, object := range []string{"plain", "overwritten", "imported", "control"} {
		d.incrementLost(partOf(object, crdt.Part{}), 50)
	}
	for _, object := range []string{"once", "imported", "control"} {
		d.writeLost(partOf(object, once), causal.Sibling{Dot: unseenDot(), Value: crdt.AppendDelta(nil, 7)})
	}
	d.replace()
	restore("plain", 50)
	restore("overwritten", 150)
	restore("once", 7)

	all := []string{"plain", "overwritten", "once", "imported", "control"}
	got := d.salvage(false)
	expect.Equal(t, "counts", d.counts(once, all...), []int64{50, 150, 7, 77, 57})
	expect.Equal(t, "objects in doubt", got.ObjectsInDoubt, 3)
	expect.Says(t, got.LastError, "restore")

	d.salvage(true)
	expect.Equal(t, "counts on request", d.counts(once, all...), []int64{100, 200, 14, 77, 57})
	expect.Equal(t, "objects in doubt once they are written", d.salvage(false).ObjectsInDoubt, 0)
}

// HyperLogLogs have two elements, and a third that only a lost disk has. Some are cleared afterwards.
func TestSalvageBringsNoClearedElementsBack(t *testing.T) {
	t.Parallel()
	d := newLostDisk(t, replica.DataType{Kind: crdt.HyperLogLog, Precision: crdt.PrecisionDefault})
	sketchOf := func(elements string) []byte {
		return expect.Got(crdt.Sketch(crdt.PrecisionDefault, bytes.Fields([]byte(elements))))(t)
	}
	kept, cleared, reused := partOf("kept", crdt.Part{}), partOf("cleared", crdt.Part{}), partOf("reused", crdt.Part{})
	for _, k := range []replica.Key{kept, cleared, reused} {
		d.write(k, crdt.Observe, sketchOf("a b"))
		d.writeLost(k, causal.Sibling{Dot: unseenDot(), Value: sketchOf("a b c"), Meta: d.stored[k].Since()})
	}
	whollyLost := partOf("wholly lost", crdt.Part{})
	d.writeLost(whollyLost, causal.Sibling{Dot: unseenDot(), Value: sketchOf("a")})
	d.stored[whollyLost] = d.lost[whollyLost]
	d.writeLost(whollyLost, causal.Sibling{Dot: unseenDot(), Value: sketchOf("a b"), Meta: d.stored[whollyLost].Since()})
	d.replace()
	d.clear(cleared, reused)
	d.write(reused, crdt.Observe, sketchOf("x"))
	d.write(kept, crdt.Observe, sketchOf("x"))
	sizes := func() (sizes []uint64) {
		for _, k := range []replica.Key{kept, whollyLost, cleared, reused} {
			sizes = append(sizes, expect.Got(crdt.Cardinality(membertest.Get(t, d.a, k).Siblings))(t))
		}
		return sizes
	}

	got := d.salvage(false)
	expect.Equal(t, "sizes", sizes(), []uint64{4, 2, 0, 1})
	expect.Equal(t, "objects in doubt", got.ObjectsInDoubt, 2)

	d.salvage(true)
	expect.Equal(t, "sizes on request", sizes(), []uint64{4, 2, 3, 4})
}
