package vnode_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// newCluster returns a bench whose partitions have the given three owners. The bucket types "default" and "counters"
// have n=3, and "pair" has n=2.
func newCluster(t *testing.T, owners ...ring.MemberID) *bench {
	b := newBench(t)
	b.owners, b.leaves = owners, 4
	b.start(1, true)
	b.addType("pair", 2)
	b.crash()
	return b
}

// addType adds a bucket type to b.config.
func (b *bench) addType(name string, class int) {
	b.config.BucketTypes[name] = replica.BucketType{N: class, Everywhere: class == replica.CopyClass(3)}
}

// newOwner returns the bench of the first of three owners.
func newOwner(t *testing.T) *bench { return newCluster(t, self, other, third) }

// newOutsider returns the bench of a member that owns nothing.
func newOutsider(t *testing.T) *bench { return newCluster(t, other, third, fourth) }

// crash restarts the executor with b.config, on the durable part of its disk.
func (b *bench) crash() {
	b.disk = b.disk.Crash(0)
	b.config.StartCount++
	b.machine, b.open, b.notices = vnode.NewExecutor(b.config), nil, nil
}

// restart stops the executor cleanly, and starts it with b.config.
func (b *bench) restart() {
	b.step(vnode.Stop{})
	b.disk.Sync()
	b.crash()
}

// install installs the cluster state of b.config.
func (b *bench) install() { b.step(b.config.Installed) }

// hinted is a message for a fallback, and sentBy one from another member.
type (
	hinted struct{ replica.Message }
	sentBy struct {
		from ring.MemberID
		replica.Message
	}
)

// address returns a request with the bench's present ring. Its Reply is "r".
func (b *bench) address(m replica.Message) vnode.Request {
	r := request("r", m)
	r.Envelope.Epoch = b.config.Ring.Epoch()
	switch m := m.(type) {
	case hinted:
		r.Envelope.Fallback, r.Envelope.Message = true, m.Message
	case sentBy:
		r.Envelope.From, r.Envelope.Message = m.from, m.Message
	}
	return r
}

// send makes everything durable after a request, and returns the first answer. It checks that a request which writes is
// not acknowledged before its sync.
func (b *bench) send(m replica.Message) replica.Message {
	b.t.Helper()
	open := len(b.open)
	answers := b.step(b.address(m))["r"]
	for _, a := range answers {
		switch a.(type) {
		case replica.Prepared, replica.Campaign, replica.Proposed, replica.Failure:
		default:
			if len(b.open) > open {
				b.t.Errorf("%T left before its batch was durable", a)
			}
		}
	}
	for len(b.open) > 0 {
		answers = append(answers, b.sync()["r"]...)
	}
	if len(answers) == 0 {
		b.t.Fatalf("%#v was not answered", m)
	}
	var rest []replica.Message
	switch answers[0].(type) {
	case replica.Prepared, replica.Campaign, replica.Proposed:
		rest = append(rest, replica.Committed{})
	}
	if !slices.Equal(answers[1:], rest) {
		b.t.Errorf("%T is followed by %#v", answers[0], answers[1:])
	}
	return answers[0]
}

// do sends a request that has to succeed.
func (b *bench) do(m replica.Message) replica.Message {
	b.t.Helper()
	a := b.send(m)
	if f, failed := a.(replica.Failure); failed {
		b.t.Fatalf("%T failed: %v", b.address(m).Envelope.Message, f.Err)
	}
	return a
}

// refuses sends requests that have to fail with an error of the given kind.
func (b *bench) refuses(kind replica.Kind, messages ...replica.Message) {
	b.t.Helper()
	for i, m := range messages {
		a := b.send(m)
		if f, failed := a.(replica.Failure); !failed || f.Err.Kind != kind || f.Err.MaybeApplied {
			b.t.Errorf("request %d is answered %T %v, want %v", i, a, f.Err, kind)
		}
	}
}

// equal compares two values as they are printed.
func (b *bench) equal(what string, got, want any) {
	b.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		b.t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// answers checks the answer to a request.
func (b *bench) answers(m, want replica.Message) {
	b.t.Helper()
	b.equal(fmt.Sprintf("%T", want), b.do(m), want)
}

// noticed checks how many notices of a kind came since the start.
func (b *bench) noticed(kind vnode.NoticeKind, want int) {
	b.t.Helper()
	others := func(n vnode.Notice) bool { return n.Kind != kind || n.Partition != partition }
	b.equal(fmt.Sprint("notices of kind ", kind), len(slices.DeleteFunc(slices.Clone(b.notices), others)), want)
}

func (b *bench) status() replica.StatusAnswer {
	b.t.Helper()
	return b.do(replica.Status{}).(replica.StatusAnswer)
}

// dot returns the dot that a write gets.
func (b *bench) dot(m replica.Message) causal.Dot {
	b.t.Helper()
	return b.do(m).(replica.Prepared).Dot
}

// shows checks the values in the answer to a read or a write. "none" stands for no record.
func (b *bench) shows(m replica.Message, want string) {
	b.t.Helper()
	a, got := b.do(m), "none"
	if r, isRead := a.(replica.ReadAnswer); !isRead || len(r.Object) > 0 {
		got = values(object(b.t, a))
	}
	b.equal("values", got, want)
}

// exchanged ends sessions with complete owners that have seen the given writes.
func (b *bench) exchanged(seen causal.Vector, with ...ring.MemberID) {
	b.t.Helper()
	for _, id := range with {
		b.do(replica.AddSeen{From: id, Incarnation: b.status().Incarnation, Seen: seen, Complete: true, Closed: b.now.Add(-window).UnixMilli()})
	}
}

// tamper changes the disk without the executor's knowledge.
func (b *bench) tamper(change func(*storage.Batch)) {
	changes := new(storage.Batch)
	change(changes)
	if _, err := b.disk.Apply(changes); err != nil {
		b.t.Fatal(err)
	}
	b.disk.Sync()
}

// corrupt changes the first byte of a record.
func (b *bench) corrupt(key []byte) {
	b.t.Helper()
	value, err := b.disk.Get(key)
	if err != nil {
		b.t.Fatal(err)
	}
	b.tamper(func(changes *storage.Batch) { changes.Set(key, append([]byte{^value[0]}, value[1:]...)) })
}

// records returns the keys in a range of the disk, and the size of their records.
func (b *bench) records(lower, upper []byte) (keys [][]byte, size int) {
	if err := b.disk.Scan(lower, upper, func(k, v []byte) bool {
		keys, size = append(keys, bytes.Clone(k)), size+len(k)+len(v)
		return true
	}); err != nil {
		b.t.Fatal(err)
	}
	return keys, size
}

func diskKey(k replica.Key) []byte {
	return storage.AppendDataKey(nil, uint32(partition), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

func metaKey(name string) []byte { return storage.AppendPartitionMetaKey(nil, uint32(partition), name) }

// largeValue is stored apart from its object.
var largeValue = strings.Repeat("v", 100)

// keyNamed returns the key "name" of the default type, or the key "type/name".
func keyNamed(name string) replica.Key {
	k := testKey(name)
	if bucketType, rest, ok := strings.Cut(name, "/"); ok {
		k.Type, k.Key = bucketType, rest
	}
	return k
}

func covering(dots ...causal.Dot) (v causal.Vector) {
	for _, d := range dots {
		v = v.With(d)
	}
	return v
}

func get(key string) replica.Read { return replica.Read{Key: keyNamed(key), Full: true} }

// set returns a write that replaces the given dots. An empty value makes it a deletion.
func set(key, value string, replaces ...causal.Dot) replica.Coordinate {
	w := replica.Write{Key: keyNamed(key), Value: []byte(value), Delete: value == "", Context: causal.Context{Seen: covering(replaces...)}}
	return replica.Coordinate{Write: w, Slots: 3}
}

// setBoth returns a write of two parts.
func setBoth(first, second replica.Coordinate) replica.Coordinate {
	first.Write.Also = []replica.Write{second.Write}
	return first
}

// setOnce returns m as an exactly-once request.
func setOnce(m replica.Coordinate, requestTime time.Time) replica.Coordinate {
	m.Write.Once, m.Write.Request = true, causal.NewRequestID(requestTime, [10]byte{})
	return m
}

// foreign returns the first dot of another member's actor.
func foreign(actor causal.Actor) causal.Dot { return causal.Dot{Actor: actor, Counter: 1} }

// replicated returns a write that another member coordinated. An empty value makes it a deletion.
func replicated(key, value string, d causal.Dot, replaces ...causal.Dot) replica.Store {
	s := causal.Sibling{Dot: d, Value: []byte(value), ValueSize: len(value), Tombstone: value == ""}
	o := causal.Write(causal.Object{}, causal.Context{Seen: covering(replaces...)}, s)
	return replica.Store{Key: keyNamed(key), Object: causal.AppendObject(nil, o)}
}

func transferOf(move uint64, stores ...replica.Store) replica.Transfer {
	m := replica.Transfer{Move: move}
	for _, s := range stores {
		m.Items = append(m.Items, replica.Item{Key: s.Key, Object: s.Object})
	}
	return m
}

func storeBoth(first, second replica.Store) replica.Store {
	first.Also = transferOf(0, second).Items
	return first
}
