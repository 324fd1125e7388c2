package vnode_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

func TestEpochsAndOwners(t *testing.T) {
	b := newBench(t)
	r := read("r", "k")
	r.Envelope.Epoch = ring.Epoch{}
	if f := b.step(r)["r"][0].(replica.Failure); f.Err.Kind != replica.KindStaleRing {
		t.Errorf("an older ring: %v", f.Err)
	}
	r = read("r", "k")
	r.Envelope.Partition = 7
	if f := b.step(r)["r"][0].(replica.Failure); f.Err.Kind != replica.KindNotOwner {
		t.Errorf("another's partition: %v", f.Err)
	}
	r = read("r", "k")
	r.Envelope.Partition, r.Envelope.Epoch = 1000, ring.Epoch{}
	if f := b.step(r)["r"][0].(replica.Failure); f.Err.Kind != replica.KindNotOwner {
		t.Errorf("a partition that is none: %v", f.Err)
	}
	r = read("newer", "k")
	r.Envelope.From, r.Envelope.Epoch = other, ring.Epoch{Generation: 1, Number: 2}
	if got := b.step(r); len(got) != 0 || b.newerState != other {
		t.Fatalf("a newer ring: answered %v, newer state at %v", got, b.newerState)
	}
	next := testRing(t, b.owners)
	slots := make([][]ring.MemberID, 8)
	for p := range slots {
		slots[p] = []ring.MemberID{self}
	}
	next, err := next.WithSlots(ring.Epoch{Generation: 1, Number: 2}, slots)
	if err != nil {
		t.Fatal(err)
	}
	if got := b.step(vnode.Installed{Ring: next}); len(got["newer"]) != 1 {
		t.Fatalf("with the newer ring: %v", got)
	}
}

func TestBucketTypesAfterARecovery(t *testing.T) {
	b := newBench(t)
	b.owners = []ring.MemberID{self, other}
	b.start(2, true) // knows "default" and "counters"
	install := func(classes map[string]int) {
		types := make(map[string]replica.BucketType)
		for name, class := range classes {
			types[name] = replica.BucketType{N: class, Everywhere: class == replica.CopyClass(3)}
		}
		b.step(vnode.Installed{Ring: testRing(t, b.owners), BucketTypes: types, HintBytesMax: 1 << 20})
	}
	writes := byte(0)
	write := func(bucketType string) {
		t.Helper()
		writes++
		w := replica.Write{Key: replica.Key{Type: bucketType, Bucket: "b", Key: "k"}, Value: []byte("v"), Request: causal.RequestID{writes}}
		if got := b.step(request("w", replica.Coordinate{Write: w}))["w"]; len(got) != 1 {
			t.Fatalf("a write of type %q was answered by %v", bucketType, got)
		}
		b.sync()
	}
	classes := func() (classes []int) {
		for _, r := range b.step(request("c", replica.BeginSession{}))["c"][0].(replica.StatusAnswer).Roots {
			classes = append(classes, r.Class)
		}
		return classes
	}
	install(map[string]int{"default": 2}) // the recovery's
	install(map[string]int{"default": 2, "new": 2})
	write("new")
	if got := classes(); !slices.Equal(got, []int{2}) {
		t.Fatalf("classes %v", got)
	}
	install(map[string]int{"default": 2, "new": 2, "counters": 1})
	write("counters")
	if got := classes(); !slices.Equal(got, []int{1, 2}) {
		t.Errorf("a type that was made again with another n: classes %v", got)
	}
	install(map[string]int{"default": 2}) // another one's
	write("new")
}

func TestLateRequestsAreDropped(t *testing.T) {
	b := newBench(t)
	r := put("w", "k", "v", nil)
	r.Envelope.Deadline = b.now.Add(-time.Millisecond)
	if f, ok := b.step(r)["w"][0].(replica.Failure); !ok || f.Err.Kind != replica.KindUnknown || f.Err.MaybeApplied {
		t.Fatalf("%#v", f)
	}
	if len(b.open) != 0 {
		t.Fatal("it was written all the same")
	}
}

// TestWaitingRequestsAreBounded fills the queue of requests that wait for a newer state.
func TestWaitingRequestsAreBounded(t *testing.T) {
	b := newOwner(t)
	b.config.HeldMax = 2
	b.crash()
	patient, hurried := request("patient", set("new/k", "v")), request("hurried", set("new/k", "v"))
	hurried.Envelope.Deadline = b.now
	b.equal("answers", len(b.step(patient, hurried)), 0)
	b.refuses(replica.KindOverloaded, set("new/k", "v"))
	b.now = b.now.Add(1)
	b.equal("the late request", b.step(patient)["hurried"][0].(replica.Failure).Err.Kind, replica.KindUnknown)
	b.equal("refused at the stop", len(b.step(vnode.Stop{})["patient"]), 2)
	b.refuses(replica.KindUnavailable, get("k"), set("k", "v"))
}

// TestOlderRings checks that an older ring is refused only for partitions whose owners changed, and is never installed.
func TestOlderRings(t *testing.T) {
	b := newOwner(t)
	old := b.config.Installed
	b.assign(1, fourth, 1)
	b.step(old)
	r := read("r", "k")
	b.equal("changed owners", b.ask(r).(replica.Failure).Err.Kind, replica.KindStaleRing)
	r.Envelope.ID, r.Envelope.From, r.Envelope.Partition, r.Envelope.Message = 7, other, 2, replica.EndSession{}
	want := replica.Envelope{ID: 7, From: self, To: other, Epoch: b.config.Ring.Epoch(), Partition: 2, Message: replica.EndSessionAnswer{}}
	b.ask(r) // loads the vnode
	b.equal("same owners", b.machine.Step(b.now, []vnode.Event{r}, b.disk).Answers[0].Envelope, want)
	r.Envelope.Partition = 8
	b.equal("beyond the last partition", b.ask(r).(replica.Failure).Err.Kind, replica.KindNotOwner)
}
