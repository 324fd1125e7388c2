package parttest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/batch"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/readset"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// Class is the replication class of the test bucket type "t". Its keys have three replicas, one on each of the Owners.
const Class = 3

// Owners are the owners of every partition. The first is the vnode's own member.
var Owners = []ring.MemberID{{15: 1}, {15: 2}, {15: 3}}

// Vnode is a test fixture with what the components of a vnode depend on: a disk, a view, a batch and a history.
type Vnode struct {
	testing.TB
	Disk    *simstore.Store
	View    *view.View
	Batch   *records.Batch
	History *history.History
	// Events counts, by kind, the events that the components under test have reported.
	Events map[records.EventKind]int

	batcher        *batch.Batcher[struct{}]
	histories      *history.ExecutorState
	starts, random uint64
}

// New returns a vnode on an empty disk. Its view has one bucket type, "t".
func New(t testing.TB) *Vnode {
	v := &Vnode{TB: t, Disk: simstore.New(), Events: make(map[records.EventKind]int)}
	r, err := ring.New(ring.Config{Partitions: 8, Replicas: len(Owners)})
	v.Must(err)
	r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slices.Repeat([][]ring.MemberID{Owners}, 8))
	v.Must(err)
	now := time.Unix(1_000_000, 0)
	v.View = &view.View{
		Self:        Owners[0],
		Ring:        r,
		Types:       map[string]view.BucketType{"t": {Class: Class}},
		Now:         now,
		TimeOfDay:   now,
		TimeReached: now,
	}
	v.Restart()
	return v
}

// Commit applies the open batch to the disk, as the executor does at the end of a step.
func (v *Vnode) Commit() {
	v.histories.SaveActors()
	if b, _, _ := v.batcher.End(); b != nil {
		_, err := v.Disk.Apply(b)
		v.Must(err)
	}
}

// Restart discards the open batch, and loads a new History. It reports whether a record of the history was corrupt.
func (v *Vnode) Restart() (hasLoss bool) {
	v.batcher = batch.New[struct{}]()
	v.starts++
	v.batcher.Begin(v.Disk)
	v.Batch = &records.Batch{
		Writer:     &v.batcher.Writer,
		Reads:      &readset.Reader{Engine: v.Disk},
		ID:         1,
		EntriesMax: 4,
		BytesMax:   1 << 20,
		Report:     func(e records.Event) { v.Events[e.Kind]++ },
	}
	random := func() uint64 {
		v.random++
		return v.random
	}
	v.histories = history.NewExecutorState(v.View, history.Config{StartCount: v.starts, Proven: true, Random: random})
	v.History = v.histories.New(v.Batch)
	for _, as := range history.VnodeRoles {
		lostSeen, seenErr := v.History.LoadSeen(as)
		lostActor, actorErr := v.History.LoadActor(as, Class)
		v.Must(errors.Join(seenErr, actorErr))
		hasLoss = hasLoss || lostSeen || lostActor
	}
	v.Must(errors.Join(v.History.LoadImported(), v.History.LoadClosed()))
	return hasLoss
}

// Put stores an object with one value under Key(name), and returns it. The value has a dot of another member.
func (v *Vnode) Put(name, value string) causal.Object {
	v.random++
	s := causal.Sibling{
		Dot:       causal.Dot{Actor: replica.NewActor(v.random, Class), Counter: 1},
		Value:     []byte(value),
		ValueSize: len(value),
	}
	o := causal.Write(causal.Object{}, causal.Context{}, s)
	v.Batch.Set(v.Batch.DiskKey(Key(name)), causal.AppendObject(nil, o))
	return o
}

// Key returns a key of the bucket type "t".
func Key(name string) replica.Key { return replica.Key{Type: "t", Bucket: "b", Key: name} }

// Must ends the test if err is not nil.
func (v *Vnode) Must(err error) {
	v.Helper()
	if err != nil {
		v.Fatal(err)
	}
}

// Equal fails the test unless got and want print the same.
func (v *Vnode) Equal(what string, got, want any) {
	v.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		v.Errorf("%s: got %v, want %v", what, got, want)
	}
}
