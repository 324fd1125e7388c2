package executor_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/executor"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

// TestCloseAnswersEverything: all accepted requests are answered, and the next start goes on with the actors.
func TestCloseAnswersEverything(t *testing.T) {
	mem := vfs.NewMem()
	var actors [2]causal.Actor
	for incarnation := range 2 {
		store := open(t, mem)
		pool, err := executor.Open(config(t, uint64(incarnation+1)), store)
		if err != nil {
			t.Fatal(err)
		}
		var answers sync.WaitGroup
		var last causal.Dot
		for i := range 500 {
			_, m := put(i + 1000*incarnation)
			first := true
			answers.Add(1)
			err := pool.Submit(replica.Envelope{From: self, To: self, Epoch: epoch, Partition: 3, Message: m}, func(a replica.Envelope) {
				if prepared, ok := a.Message.(replica.Prepared); ok && first {
					last = decode(t, prepared.Object).Siblings[0].Dot
					first = false
					return
				}
				answers.Done()
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := pool.Close(); err != nil {
			t.Fatal(err)
		}
		answers.Wait()
		if err := pool.Submit(replica.Envelope{}, nil); !errors.Is(err, executor.ErrClosed) {
			t.Fatalf("after Close: %v", err)
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		actors[incarnation] = last.Actor
		if last.Counter != uint64(500*(incarnation+1)) {
			t.Fatalf("incarnation %d ended at dot %v", incarnation, last)
		}
	}
	if actors[0] != actors[1] {
		t.Fatal("the second incarnation has another actor")
	}
}

// gated is an engine whose batches become durable once the gate is open.
type gated struct {
	*simstore.Store
	gate chan struct{}
	// beforeApply, if it is set, may hold up Apply.
	beforeApply atomic.Pointer[func()]
}

func newGated() *gated { return &gated{Store: simstore.New(), gate: make(chan struct{})} }

type gatedCommit struct {
	storage.Commit
	gate chan struct{}
}

func (g *gated) Apply(b *storage.Batch) (storage.Commit, error) {
	if wait := g.beforeApply.Load(); wait != nil {
		(*wait)()
	}
	c, err := g.Store.Apply(b)
	return gatedCommit{c, g.gate}, err
}

func (c gatedCommit) Wait() error {
	<-c.gate
	return c.Commit.Wait()
}

// TestFullMailboxRefusesAtOnce: while the disk is stuck, requests fill the mailbox, and further ones are refused. All
// accepted requests are answered once the disk works again.
func TestFullMailboxRefusesAtOnce(t *testing.T) {
	engine := newGated()
	c := config(t, 1)
	c.MailboxMax, c.SyncsMax, c.Executors = 4, 2, 1
	pool, err := executor.Open(c, engine)
	if err != nil {
		t.Fatal(err)
	}
	var answers sync.WaitGroup
	taken := 0
	for i := 0; ; i++ {
		if i > 10000 {
			t.Fatal("nothing is ever refused")
		}
		_, m := put(i)
		answers.Add(1)
		err := pool.Submit(replica.Envelope{From: self, To: self, Epoch: epoch, Partition: ring.PartitionID(i % partitions), Message: m}, func(a replica.Envelope) {
			switch a.Message.(type) {
			case replica.Prepared:
			case replica.Committed:
				answers.Done()
			default:
				t.Errorf("%#v", a.Message)
				answers.Done()
			}
		})
		if errors.Is(err, executor.ErrFull) {
			answers.Done()
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		taken++
	}
	close(engine.gate)
	answers.Wait()
	if err := pool.Close(); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d requests were taken before one was refused", taken)
}

// TestHintsOfAllExecutorsAreBounded: hint_bytes_max is the member's, however many executors it has, and also after a
// newer cluster state was installed.
func TestHintsOfAllExecutorsAreBounded(t *testing.T) {
	const limit, valueBytes = 40 << 10, 1 << 10
	c := config(t, 1)
	r, err := ring.New(ring.Config{Seed: 1, Partitions: partitions, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}
	if r, err = r.WithSlots(epoch, slices.Repeat([][]ring.MemberID{{{15: 2}}}, partitions)); err != nil { // another member's
		t.Fatal(err)
	}
	c.Vnode.Ring, c.Vnode.HintBytesMax = r, limit
	store := simstore.New()
	defer store.Close()
	pool, err := executor.Open(c, store)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	value, kept := make([]byte, valueBytes), 0
	fill := func() {
		for i := range 2 * limit / valueBytes {
			o := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{
				Dot: causal.Dot{Actor: 9, Counter: uint64(kept + i + 1)}, Value: value, ValueSize: valueBytes,
			})
			answer := make(chan replica.Message, 1)
			env := replica.Envelope{
				From: self, To: self, Epoch: epoch, Partition: ring.PartitionID(i % partitions), Fallback: true,
				Message: replica.Store{Key: replica.Key{Type: "default", Bucket: "b", Key: fmt.Sprint(kept, i)}, Object: causal.AppendObject(nil, o)},
			}
			if err := pool.Submit(env, func(a replica.Envelope) { answer <- a.Message }); err != nil {
				t.Fatal(err)
			}
			if _, ok := (<-answer).(replica.StoreAnswer); ok {
				kept++
			}
		}
	}
	fill()
	if kept*valueBytes < limit*3/4 || kept*valueBytes > limit {
		t.Fatalf("%d hints of %d bytes are kept, with a limit of %d", kept, valueBytes, limit)
	}
	pool.Install(c.Vnode.Installed)
	fill()
	if kept*valueBytes > limit {
		t.Errorf("%d hints of %d bytes are kept after a change of settings, with a limit of %d", kept, valueBytes, limit)
	}
}
