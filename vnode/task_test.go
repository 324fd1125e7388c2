package vnode_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/vnodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// arriving has move 5 begin to bring a slot from other. Even small messages are ingested.
func (b *bench) arriving() *bench {
	b.withTables(1)
	b.plan(replica.Move{Number: 5, From: other, To: self})
	b.do(sentBy{other, replica.BeginMove{Move: 5}})
	return b
}

// park sends requests that have to wait for a single task, and returns its Fetch.
func (b *bench) park(messages ...replica.Message) *vnode.Fetch {
	b.t.Helper()
	var events []vnode.Event
	for _, m := range messages {
		events = append(events, b.address(m))
	}
	fx := b.machine.Step(b.now, events, b.disk)
	for len(fx.Fetches) == 1 && !fx.Fetches[0].IsBackground && fx.Batch == nil && len(fx.Answers) == 0 {
		fx.Fetches[0].Run(b.disk)
		fx = b.machine.Step(b.now, []vnode.Event{fx.Fetches[0]}, b.disk)
	}
	if len(fx.Fetches) != 1 || !fx.Fetches[0].IsBackground || fx.Batch != nil || len(fx.Answers) > 0 {
		b.t.Fatalf("the step does more than to begin a task: %+v", fx)
	}
	return fx.Fetches[0]
}

// finish runs a Fetch on engine, and those that follow from it. It returns the answers once everything is durable.
func (b *bench) finish(f *vnode.Fetch, engine storage.Reader) []replica.Message {
	f.Run(engine)
	return b.resume(f)
}

// resume is finish for a Fetch that has run.
func (b *bench) resume(f *vnode.Fetch) (answers []replica.Message) {
	fx := b.machine.Step(b.now, []vnode.Event{f}, b.disk)
	b.notices = append(b.notices, fx.Notices...)
	for _, a := range fx.Answers {
		answers = append(answers, a.Envelope.Message)
	}
	if fx.Batch != nil {
		if _, err := b.disk.Apply(fx.Batch); err != nil {
			b.t.Fatal(err)
		}
		b.open = append(b.open, fx.ID)
	}
	for len(b.open) > 0 {
		answers = append(answers, b.sync()["r"]...)
	}
	for _, next := range fx.Fetches {
		answers = append(answers, b.finish(next, b.disk)...)
	}
	return answers
}

// held returns the partition's objects, values and index entries as text.
func (b *bench) held() (records []string) {
	for _, r := range storage.HeldRanges(uint32(partition)) {
		if err := b.disk.Scan(r.Lower, r.Upper, func(key, value []byte) bool {
			records = append(records, fmt.Sprintf("%q=%q\n", key, value))
			return true
		}); err != nil {
			b.t.Fatal(err)
		}
	}
	return records
}

// everyKind returns an object of each kind, in the order of their keys.
func everyKind() []replica.Store {
	encoded := func(key string, context causal.Vector, siblings ...causal.Sibling) replica.Store {
		for i := range siblings {
			siblings[i].ValueSize = len(siblings[i].Value)
		}
		return replica.Store{Key: keyNamed(key), Object: causal.AppendObject(nil, causal.Object{Context: context, Siblings: siblings})}
	}
	large, ballot := []byte(largeValue), causal.Ballot(1<<20)
	strict := func(key string, value []byte) replica.Store {
		state := causal.Sibling{Dot: ballot.Dot(3), Value: value, State: &causal.State{Version: ballot, Voted: true}}
		return encoded(key, causal.Ballots{Accepted: ballot, Promised: ballot}.Vector(3), state)
	}
	return []replica.Store{
		replicated("a plain value", "v", foreign(1)),
		replicated("b large value", largeValue, foreign(2)),
		replicated("c tombstone", "", foreign(3), foreign(1)),
		encoded("d no siblings", covering(foreign(4))),
		encoded("e nothing", nil),
		encoded("f expiry", covering(foreign(5)), causal.Sibling{Dot: foreign(5), Value: large, Expiry: 12345}),
		encoded("g siblings", covering(foreign(6), foreign(7), foreign(8)), causal.Sibling{Dot: foreign(6), Value: append([]byte("x"), large...)},
			causal.Sibling{Dot: foreign(7), Value: []byte("v")}, causal.Sibling{Dot: foreign(8), Value: large}),
		strict("h strict", []byte("v")),
		strict("h strict and large", large),
		encoded("i promise", causal.Ballots{Promised: ballot}.Vector(3)),
		replicated("pair/j other class", "v", foreign(9)),
	}
}

// TestFillingStoresWhatMergingDoes sends the same objects to a vnode that ingests them, and to one that does not.
func TestFillingStoresWhatMergingDoes(t *testing.T) {
	merged := newOutsider(t).arriving().withTables(0)
	want := merged.do(sentBy{other, transferOf(5, everyKind()...)})

	b := newOutsider(t).arriving()
	b.statusForOther() // has the sums loaded, so that they must follow
	b.equal("answers", b.finish(b.park(sentBy{other, transferOf(5, everyKind()...)}), b.disk), []replica.Message{want})
	b.equal("records", b.held(), merged.held())
	b.equal("sums", b.statusForOther().Roots, merged.statusForOther().Roots)
}

// statusForOther returns the status of a vnode to which other moves a slot.
func (b *bench) statusForOther() replica.StatusAnswer {
	return b.do(sentBy{other, replica.Status{}}).(replica.StatusAnswer)
}

// TestVnodeChangesDuringFilling checks that a message is judged by the vnode as it is when the task has run.
func TestVnodeChangesDuringFilling(t *testing.T) {
	message := sentBy{other, transferOf(5, replicated("a", "1", foreign(1)), replicated("c", "1", foreign(2)))}
	for name, c := range map[string]struct {
		meanwhile func(*bench)
		want      string // the number of siblings of each record
	}{
		"nothing":        {func(*bench) {}, "[1 1]"},
		"an object came": {func(b *bench) { b.do(sentBy{other, transferOf(0, replicated("c", "2", foreign(3)))}) }, "[1 2]"},
		"a write was seen": {func(b *bench) {
			b.do(sentBy{other, replica.AddSeen{From: other, Incarnation: b.statusForOther().Incarnation, Seen: covering(foreign(1))}})
		}, "[1]"},
		"the move was cancelled": {func(b *bench) { b.plan(replica.Move{}) }, "[]"},
		"the disk filled up":     {func(b *bench) { b.step(vnode.Room{Level: vnode.RoomReserve}) }, "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOutsider(t).arriving()
			f := b.park(message)
			f.Run(b.disk)
			c.meanwhile(b)
			_, isAcknowledged := b.resume(f)[0].(replica.TransferAnswer)
			var siblings []int
			keys, _ := b.records(storage.DataRange(uint32(partition)))
			for _, key := range keys {
				record, _ := b.disk.Get(key)
				siblings = append(siblings, len(object(t, replica.ReadAnswer{Object: record}).Siblings))
			}
			b.equal("siblings", siblings, c.want)
			b.equal("acknowledged", isAcknowledged, len(keys) > 0)
		})
	}
}

// stager is an engine that stages a table for every run.
type stager struct{ storage.Reader }

func (stager) Stage(runs ...[]storage.Op) (tables []storage.Table) {
	for _, sets := range runs {
		tables = append(tables, storage.Table{Sets: sets})
	}
	return tables
}

// TestStagedTablesGoBackToTheEngine checks that tables are used, and that those of a refused message are not forgotten.
func TestStagedTablesGoBackToTheEngine(t *testing.T) {
	for _, isCancelled := range []bool{false, true} {
		b := newOutsider(t).arriving()
		f := b.park(sentBy{other, transferOf(5, everyKind()...)})
		f.Run(stager{b.disk})
		if isCancelled {
			b.plan(replica.Move{})
		}
		batch := b.machine.Step(b.now, []vnode.Event{f}, b.disk).Batch
		if batch == nil || len(batch.Offered()) != 2 {
			t.Fatalf("cancelled=%v: the batch does not offer the tables of records and values", isCancelled)
		}
		var want [][]storage.Op
		if !isCancelled {
			want = [][]storage.Op{batch.Offered()[0].Sets, batch.Offered()[1].Sets}
		}
		filled, _ := batch.Split(0)
		b.equal("filled ranges", filled, want)
	}
}

func TestMessagesOfAMoveKeepTheirOrder(t *testing.T) {
	b := newOutsider(t).arriving()
	f := b.park(
		sentBy{other, transferOf(5, replicated("a", "v", foreign(1)), replicated("b", "v", foreign(2)))},
		sentBy{other, transferOf(5, replicated("c", "v", foreign(3)))},
	)
	b.equal("answers", b.finish(f, b.disk), []replica.TransferAnswer{{Changed: 2}, {Changed: 1}})
	keys, _ := b.records(storage.DataRange(uint32(partition)))
	b.equal("records", keys, [][]byte{diskKey(testKey("a")), diskKey(testKey("b")), diskKey(testKey("c"))})
}

// TestBadMessageFillsNothing checks that a damaged object is refused, and that keys out of order get no table.
func TestBadMessageFillsNothing(t *testing.T) {
	good, damaged := replicated("b", "v", foreign(1)), replicated("c", largeValue, foreign(2))
	damaged.Object[len(damaged.Object)/2]++
	for name, second := range map[string]replica.Store{"damaged": damaged, "out of order": replicated("a", "v", foreign(2)), "twice": good} {
		b := newOutsider(t).arriving()
		var fx vnode.Effects
		message := b.address(sentBy{other, transferOf(5, good, second)})
		for fx = range vnodetest.Steps(b.machine, b.now, stager{b.disk}, b.noteRead, message) {
			if fx.Batch != nil {
				break
			}
		}
		filled, rest := fx.Batch.Split(0)
		b.equal(name+": tables and filled ranges", len(fx.Batch.Offered())+len(filled), 0)
		isStored := slices.ContainsFunc(rest, func(op storage.Op) bool { return slices.Equal(op.Key, diskKey(second.Key)) })
		b.equal(name+": stored", isStored, name != "damaged")
		b.equal(name+": refused", len(fx.Answers) == 1, name == "damaged")
	}
}

// afterScan is an engine that calls a function after its first scan.
type afterScan struct {
	storage.Reader
	then func()
}

func (r *afterScan) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	err := r.Reader.Scan(lower, upper, yield)
	if then := r.then; then != nil {
		r.then = nil
		then()
	}
	return err
}

// TestValuesChangeDuringScan removes and damages values after a page's records were read. Only damage is reported.
func TestValuesChangeDuringScan(t *testing.T) {
	b := newOwner(t)
	siblings, kept := everyKind()[6], replicated("z", largeValue, foreign(4))
	newer := replicated("a", "newer", foreign(5), foreign(1))
	b.do(transferOf(0, replicated("a", largeValue, foreign(1)), replicated("b", largeValue, foreign(2)), siblings, kept))
	values, _ := b.records(storage.ValueRange(uint32(partition), []byte("default"), []byte("b"), []byte("b")))
	b.status()
	answers := b.finish(b.park(replica.ScanObjects{}), &afterScan{b.disk, func() {
		b.do(transferOf(0, newer))
		b.corrupt(values[0])
	}})
	b.equal("answer", answers, []replica.ScanObjectsAnswer{{Items: transferOf(0, newer, siblings, kept).Items, Last: kept.Key, Done: true, Keys: 4}})
	b.noticed(vnode.NoticeDamaged, 1)
}
