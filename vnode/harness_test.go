package vnode_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/vnodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

var (
	self   = ring.MemberID{15: 1}
	other  = ring.MemberID{15: 2}
	third  = ring.MemberID{15: 3}
	fourth = ring.MemberID{15: 4}
	epoch  = ring.Epoch{Generation: 1, Number: 1}
)

const partition = ring.PartitionID(3)

// bench is an executor on a simulated disk. Tests step it.
type bench struct {
	t       *testing.T
	disk    *simstore.Store
	machine *vnode.Executor
	now     time.Time
	actors  uint64
	// open are the batches that were applied, and not reported as durable.
	open       []vnode.BatchID
	notices    []vnode.Notice
	newerState ring.MemberID
	// owners are the owners of each partition. If self is the only one, partition 7 is owned by other.
	owners []ring.MemberID
	leaves uint32 // of each hash tree; 0 is the default
	// config is the configuration of the next restart.
	config vnode.Config
	// reader, if not nil, is read in place of disk.
	reader storage.Reader
}

func testRing(t testing.TB, owners []ring.MemberID) *ring.Ring {
	t.Helper()
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: len(owners)})
	if err != nil {
		t.Fatal(err)
	}
	slots := make([][]ring.MemberID, 8)
	for p := range slots {
		slots[p] = owners
	}
	if len(owners) == 1 {
		slots[7] = []ring.MemberID{other}
	}
	if r, err = r.WithSlots(epoch, slots); err != nil {
		t.Fatal(err)
	}
	return r
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, disk: simstore.New(), now: time.Unix(1_000_000, 0), owners: []ring.MemberID{self}}
	b.start(1, true)
	return b
}

// start starts a new executor on the disk.
func (b *bench) start(count uint64, proven bool) {
	c := vnode.DefaultConfig()
	c.Self, c.Ring, c.StartCount, c.Proven = self, testRing(b.t, b.owners), count, proven
	c.BucketTypes = map[string]replica.BucketType{
		"default":  {N: len(b.owners)},
		"counters": {N: len(b.owners), Data: replica.DataType{Kind: crdt.Counter}},
	}
	c.Random = func() uint64 { b.actors++; return 1000 + b.actors }
	c.InlineBytes, c.Leaves = 64, b.leaves
	c.FetchesMax = 4
	b.config = c
	b.machine, b.open, b.notices = vnode.NewExecutor(c), nil, nil
}

// step handles events and runs their fetches. It returns the answers that wait for nothing else, by the Reply of their request.
func (b *bench) step(events ...vnode.Event) map[string][]replica.Message {
	b.t.Helper()
	out := make(map[string][]replica.Message)
	b.newerState = ring.MemberID{}
	for fx := range vnodetest.Steps(b.machine, b.now, cmp.Or[storage.Reader](b.reader, b.disk), b.noteRead, events...) {
		if fx.Batch != nil {
			if _, err := b.disk.Apply(fx.Batch); err != nil {
				b.t.Fatal(err)
			}
			b.open = append(b.open, fx.ID)
		}
		b.notices = append(b.notices, fx.Notices...)
		b.newerState = cmp.Or(fx.NewerState, b.newerState)
		for _, a := range fx.Answers {
			out[a.Reply.(string)] = append(out[a.Reply.(string)], a.Envelope.Message)
		}
	}
	return out
}

// noteRead fails the test because a step has read the disk, unless the executor has no readers.
func (b *bench) noteRead(err error) {
	if b.config.FetchesMax > 0 {
		b.t.Fatal(err)
	}
}

// sync makes the oldest open batch durable and reports it.
func (b *bench) sync() map[string][]replica.Message {
	b.t.Helper()
	b.disk.Sync()
	id := b.open[0]
	b.open = b.open[1:]
	return b.step(vnode.Synced{Batch: id})
}

func request(name string, m replica.Message) vnode.Request {
	return vnode.Request{Reply: name, Envelope: replica.Envelope{From: self, To: self, Epoch: epoch, Partition: partition, Message: m}}
}

func testKey(k string) replica.Key { return replica.Key{Type: "default", Bucket: "b", Key: k} }

func put(name, key, value string, ctx causal.Vector) vnode.Request {
	w := replica.Write{Key: testKey(key), Value: []byte(value), Context: causal.Context{Seen: ctx}}
	copy(w.Request[:], name)
	return request(name, replica.Coordinate{Write: w})
}

func read(name, key string) vnode.Request {
	return request(name, replica.Read{Key: testKey(key), Full: true})
}

func object(t *testing.T, m replica.Message) causal.Object {
	t.Helper()
	var encoded []byte
	switch m := m.(type) {
	case replica.Prepared:
		encoded = m.Object
	case replica.ReadAnswer:
		encoded = m.Object
	default:
		t.Fatalf("%#v holds no object", m)
	}
	o, err := causal.DecodeObject(encoded)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func values(o causal.Object) string {
	var s []string
	for _, sib := range o.Siblings {
		s = append(s, string(sib.Value))
	}
	return fmt.Sprint(s)
}

func hasNotice(notices []vnode.Notice, kind vnode.NoticeKind) bool {
	for _, n := range notices {
		if n.Kind == kind {
			return true
		}
	}
	return false
}
