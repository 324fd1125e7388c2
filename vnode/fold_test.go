package vnode_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode"
)

// window is the default of Installed.OnceWindow.
var window = vnode.DefaultConfig().OnceWindow

// ask sends a request, makes everything durable, and returns the last answer.
func (b *bench) ask(r vnode.Request) replica.Message {
	b.t.Helper()
	name := r.Reply.(string)
	answers := b.step(r)[name]
	for len(b.open) > 0 {
		answers = append(answers, b.sync()[name]...)
	}
	if len(answers) == 0 {
		b.t.Fatalf("%s was not answered", name)
	}
	return answers[len(answers)-1]
}

func counterPart(p crdt.Part) replica.Key {
	return replica.Key{Type: "counters", Bucket: "b", Key: p.Name("n")}
}

// count adds one to the counter, exactly once, with a request that was drawn at the given time.
func (b *bench) count(requestTime time.Time) replica.Message {
	b.t.Helper()
	id := causal.NewRequestID(requestTime, [10]byte{})
	return b.ask(request("count", replica.Coordinate{Write: replica.Write{
		Key: counterPart(crdt.Record(id)), Change: crdt.Assign, Value: crdt.AppendDelta(nil, 1), Request: id, Once: true,
	}}))
}

// counted returns the value of the counter, how many increments have a record of their own, whether there is a sum of
// folded ones, and the context of all of them.
func (b *bench) counted() (value int64, records int, folded bool, all causal.Vector) {
	b.t.Helper()
	a, sum := b.counterParts(replica.Parts{})
	for i, name := range a.Names {
		o, err := causal.DecodeObject(a.Objects[i])
		if err != nil {
			b.t.Fatal(err)
		}
		all = all.Join(o.Context)
		if name == counterPart(crdt.Folded()).Key {
			folded = true
		} else {
			records++
		}
	}
	// A read of the latest increment must give the same, whatever has happened since the vnode cached the subtotal.
	latest, abridged := b.counterParts(replica.Parts{Latest: true, Limit: 1})
	if abridged.Subtotal() != sum.Subtotal() || abridged.Value() != sum.Value() || len(latest.Names) > 3 {
		b.t.Fatalf("the latest increment gives %+v in %d parts, and all give %+v", abridged, len(latest.Names), sum)
	}
	return sum.Value(), records, folded, all
}

// counterParts asks for the parts of the counter, and adds up its exactly-once increments.
func (b *bench) counterParts(m replica.Parts) (a replica.PartsAnswer, sum crdt.Records) {
	b.t.Helper()
	m.Key = counterPart(crdt.Part{})
	answer := b.ask(request("read", m))
	a, ok := answer.(replica.PartsAnswer)
	if !ok || !a.Done {
		b.t.Fatalf("the counter's parts: %+v", answer)
	}
	for i, name := range a.Names {
		o, err := causal.DecodeObject(a.Objects[i])
		isInSubtotal := a.Subtotal != nil && name != counterPart(crdt.Folded()).Key
		if err == nil && name != m.Key.Key && !isInSubtotal {
			err = sum.Add(name[len(m.Key.Key):], o.Siblings)
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
	if a.Subtotal != nil {
		sum.AddSubtotal(*a.Subtotal)
	}
	return a, sum
}

// compared has the other owner compare itself with this vnode. It has seen the given writes, and closed the given time.
func (b *bench) compared(seen causal.Vector, closed time.Time) {
	b.t.Helper()
	from := func(m replica.Message) vnode.Request {
		r := request("compare", m)
		r.Envelope.From = other
		return r
	}
	captured := b.ask(from(replica.BeginSession{})).(replica.StatusAnswer)
	if a, ok := b.ask(from(replica.AddSeen{From: other, Incarnation: captured.Incarnation, Seen: seen, Complete: true, Closed: closed.UnixMilli()})).(replica.AddSeenAnswer); !ok {
		b.t.Fatalf("the comparison counts for nothing: %+v", a)
	}
	b.ask(from(replica.EndSession{}))
}

// TestRecordsAreSummedUp: increments are folded once every owner has closed their time. Each counts once, and their
// records stay until every owner has the sum.
func TestRecordsAreSummedUp(t *testing.T) {
	b := newBench(t)
	b.owners = append(b.owners, other)
	b.start(1, true)
	check := func(when string, value int64, records int, folded bool) causal.Vector {
		t.Helper()
		b.reap()
		gotValue, gotRecords, gotFolded, all := b.counted()
		if gotValue != value || gotRecords != records || gotFolded != folded {
			t.Fatalf("%s: the counter is %d, of %d records, summed up: %v; want %d of %d, %v", when, gotValue, gotRecords, gotFolded, value, records, folded)
		}
		return all
	}
	for range 2 {
		b.now = b.now.Add(time.Second)
		b.count(b.now)
	}
	b.now = b.now.Add(2 * window)
	check("the other owner may still take more of that time", 2, 2, false)
	b.compared(nil, b.now.Add(-window))
	check("the other owner has closed it, and lacks the sum", 2, 2, true)
	b.count(b.now)
	b.now = b.now.Add(2 * window)
	b.compared(nil, b.now.Add(-window))
	all := check("one more is folded, beside those that were folded before", 3, 3, true)
	b.compared(all, b.now.Add(-window))
	check("the other owner has the sum", 3, 0, true)
}

// A sum would replace the increments that the vnode has lost.
func TestIncompleteVnodeFoldsNoIncrements(t *testing.T) {
	for _, isComplete := range []bool{true, false} {
		b := newOwner(t)
		b.count(b.now)
		b.now = b.now.Add(2 * window)
		b.do(replicated("k", "v", foreign(1)))
		seen := b.status().Seen
		if !isComplete {
			b.loseRanges(fromKToM()) // the suspect k keeps the vnode incomplete
		}
		b.exchanged(seen, other, third)
		counter := replica.Key{Type: "counters", Bucket: "b", Key: string(crdt.AppendObject(nil, "n"))}
		b.reap()
		b.do(replica.FoldCounter{Counter: counter})
		_, err := b.disk.Get(diskKey(counterPart(crdt.Folded())))
		b.equal("a sum", err == nil, isComplete)
	}
}

// TestClosedTimesOutlastACrash: after a restart, the vnode still refuses requests of a time that it closed. Other owners
// may have folded the increments of that time.
func TestClosedTimesOutlastACrash(t *testing.T) {
	b := newBench(t)
	b.owners = append(b.owners, other)
	b.start(1, true)
	requestTime := b.now.Add(time.Second)
	b.now = b.now.Add(2 * window)
	b.compared(nil, time.Time{})
	b.start(2, false)
	if f, ok := b.count(requestTime).(replica.Failure); !ok || f.Err.Kind != replica.KindInvalid {
		t.Errorf("a request that has expired is answered %+v", f)
	}
}

// TestFoldingInSmallSteps folds increments, two of each millisecond, with a limit that ends between two such increments.
// Only the first owner folds. The value never changes, and folded increments make room for new ones.
func TestFoldingInSmallSteps(t *testing.T) {
	for slot, b := range []*bench{newOwner(t), newCluster(t, other, self, third)} {
		b.config.FoldedPerStep, b.config.OnceRecordsMax = 1, 8
		began := b.now
		increment := func(i int) replica.Message {
			id := causal.NewRequestID(began.Add(time.Duration(i/2)*time.Millisecond), [10]byte{byte(i)})
			return replica.Coordinate{Write: replica.Write{
				Key: counterPart(crdt.Record(id)), Change: crdt.Assign, Value: crdt.AppendDelta(nil, 1<<i), Request: id, Once: true,
			}}
		}
		for i := range 8 {
			if i == 4 {
				b.crash()
			}
			b.do(increment(i))
			b.do(increment(i))
		}
		b.refuses(replica.KindOverloaded, increment(8))
		b.now = began.Add(window + 2*time.Millisecond) // closes the times of the first six
		for range 4 {
			b.exchanged(b.status().Seen, other, third)
			b.reap()
			b.equal("value", b.total(), 255)
			b.checkIndexes()
		}
		_, records, _, _ := b.counted()
		b.equal("records", records, []int{2, 8}[slot])
		if slot == 0 {
			b.do(increment(8))
			b.equal("value", b.total(), 511)
		}
	}
}

// TestFoldingAwaitsOtherSitesAfterAStart: until the links have caught up beyond a start, only a large counter is folded.
func TestFoldingAwaitsOtherSitesAfterAStart(t *testing.T) {
	for _, c := range []struct {
		heardAfterStart time.Duration
		increments      int
		isFolded        bool
	}{{-time.Second, 2, false}, {time.Second, 2, true}, {-time.Second, 3, true}} {
		b := newOwner(t)
		b.config.OnceRecordsMax, b.config.HeardUpTo = 30, map[string]time.Time{"counters": b.now.Add(c.heardAfterStart)}
		b.restart()
		for i := range c.increments {
			b.count(b.now.Add(time.Duration(i) * time.Millisecond))
		}
		b.now = b.now.Add(2 * window)
		b.exchanged(b.status().Seen, other, third)
		b.reap()
		if value, _, isFolded, _ := b.counted(); value != int64(c.increments) || isFolded != c.isFolded {
			t.Errorf("%+v: the counter has the value %d, and is folded: %v", c, value, isFolded)
		}
	}
}

// TestClearBesideFolding: a clear has read two increments, and they are folded before its write arrives. Nothing of the
// counter is left in the end, but not before the other owners have seen the removal.
func TestClearBesideFolding(t *testing.T) {
	b := newOwner(t)
	var removals []replica.Write
	for range 2 {
		b.now = b.now.Add(time.Second)
		b.count(b.now)
		part := crdt.Record(causal.NewRequestID(b.now, [10]byte{}))
		o := object(t, b.do(replica.Read{Key: counterPart(part), Full: true}))
		meta, err := crdt.RemovalMeta(string(part.Append(nil)), o.Siblings)
		b.equal("error", err, nil)
		removals = append(removals, replica.Write{Key: counterPart(part), Delete: true, Context: causal.Context{Seen: o.Context}, Meta: meta})
	}
	b.now = b.now.Add(2 * window)
	check := func(value int64, records int, folded bool) {
		t.Helper()
		b.reap()
		b.checkIndexes()
		gotValue, gotRecords, gotFolded, _ := b.counted()
		b.equal("value, records, sum", []any{gotValue, gotRecords, gotFolded}, []any{value, records, folded})
	}
	session := func() { b.exchanged(b.status().Seen, other, third) }
	session()
	check(2, 2, true)
	session()
	check(2, 0, true)
	for i, w := range removals {
		b.do(replica.Coordinate{Write: w})
		check(int64(1-i), i+1, true)
	}
	check(0, 2, true)
	session()
	check(0, 0, true)
	check(0, 0, false)
}

// Another owner may have removed the tombstone just before the new increment. That must not look like a loss.
func TestOnlyEarlierIncrementsKeepAClearedSum(t *testing.T) {
	for _, hasEarlier := range []bool{false, true} {
		b := newOwner(t)
		sessionAndReap := func() {
			b.exchanged(b.status().Seen, other, third)
			b.reap()
		}
		b.count(b.now)
		b.now = b.now.Add(2 * window)
		sessionAndReap()
		if !hasEarlier {
			sessionAndReap()
		}
		sum := object(t, b.do(replica.Read{Key: counterPart(crdt.Folded()), Full: true}))
		meta, err := crdt.RemovalMeta(string(crdt.Folded().Append(nil)), sum.Siblings)
		b.equal("error", err, nil)
		b.do(replica.Coordinate{Write: replica.Write{
			Key: counterPart(crdt.Folded()), Delete: true, Context: causal.Context{Seen: sum.Context}, Meta: meta,
		}})
		b.now = b.now.Add(time.Second)
		b.count(b.now)
		sessionAndReap()
		value, _, hasSum, _ := b.counted()
		b.equal("value, sum", []any{value, hasSum}, []any{1, hasEarlier})
	}
}

// TestHomeKeepsIncrementsUntilAllHaveTheSum: another site lacks an increment that it knows, because it has the sum.
func TestHomeKeepsIncrementsUntilAllHaveTheSum(t *testing.T) {
	b := newOwner(t)
	counters := b.config.BucketTypes["counters"]
	counters.Name, counters.Sharing.ID = "counters", 1
	for counters.Partition(b.config.Ring, "b", "n") != partition {
		counters.Sharing.Seed++
	}
	b.config.BucketTypes["counters"] = counters
	b.install()
	b.count(b.now)
	record := counterPart(crdt.Record(causal.NewRequestID(b.now, [10]byte{})))
	page := replica.Import{
		Cell:  replica.Cell{Type: "counters", Index: int(partition), Count: 8},
		Items: []replica.Item{{Key: record}}, Known: replica.CellVectors{b.status().Seen},
	}
	check := func(when string, isKept bool) {
		t.Helper()
		b.do(page)
		b.equal(when, []any{b.total(), object(t, b.do(replica.Read{Key: record, Full: true})).Live()}, []any{1, isKept})
	}
	check("without a sum", true)
	b.now = b.now.Add(2 * window)
	b.exchanged(b.status().Seen, other, third)
	b.reap()
	b.exchanged(b.status().Seen, other)
	check("one owner lacks the sum", true)
	b.exchanged(b.status().Seen, third)
	check("all have the sum", false)

	b.count(b.now)
	page.Items[0].Key = counterPart(crdt.Record(causal.NewRequestID(b.now, [10]byte{})))
	b.corrupt(diskKey(counterPart(crdt.Folded())))
	b.refuses(replica.KindCorrupt, page)
}
