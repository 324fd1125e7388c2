package member

import (
	"encoding/binary"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// testCluster is a cluster in this process in which every member owns every partition. Anti-entropy is off, so
// that differences stay until a test repairs them. Besides the default bucket type, there is "lone" with n=1.
type testCluster struct {
	members []*Member
	filters map[*Member]*filter
}

func startCluster(t *testing.T, size int) *testCluster {
	t.Helper()
	a := startMemberWith(t, "a", func(c *Config) { c.Replicas, c.SweepEvery = size, time.Hour })
	c := &testCluster{members: []*Member{a}, filters: make(map[*Member]*filter)}
	c.set(t, func(s *state.Settings) { s.AntiEntropyEvery, s.SloppyAfter = 0, time.Minute })
	c.create(t, replica.NewBucketType("lone", 1))
	for i := 1; i < size; i++ {
		c.members = append(c.members, startMember(t, string(rune('a'+i)), a.Endpoints().GRPC))
	}
	share(t, c.members...)
	commitAll(t, a, nil)
	for _, m := range c.members {
		c.filters[m] = &filter{Handler: m.handler}
		m.peers.Handle(c.filters[m])
	}
	for _, m := range c.members {
		// Only new streams use the filters, and a stream that is being opened survives SetPeers.
		wait.Until(t, "all streams pass the filters", func() bool {
			m.peers.SetPeers(nil)
			connect(t, c.members...)
			return !slices.ContainsFunc(c.members, func(to *Member) bool { return to != m && !c.isFiltered(t, m, to) })
		})
	}
	return c
}

// probes has a message for each stream between two members. The index is the partition to send it to.
var probes = []replica.Message{replica.Read{Key: key("k")}, replica.Read{Key: key("k")}, replica.Heads{}}

// isFiltered reports whether all streams from one member to another pass the receiver's filter.
func (c *testCluster) isFiltered(t *testing.T, from, to *Member) bool {
	defer c.filters[to].clear()
	c.filters[to].set(t, func(env replica.Envelope, back peer.Answerer) bool {
		back.Answer(answerTo(env, refusal(replica.KindPrecondition)))
		return true
	})
	for p, message := range probes {
		if f, ok := ask(t, from, to, ring.PartitionID(p), message).(replica.Failure); !ok || f.Err.Kind != replica.KindPrecondition {
			return false
		}
	}
	return true
}

// share gives every member the newest cluster state that any of them has.
func share(t *testing.T, members ...*Member) {
	t.Helper()
	for _, m := range members {
		adopt(t, m.State(), members...)
	}
}

func adopt(t *testing.T, s *state.State, members ...*Member) {
	t.Helper()
	encoded, err := s.Encode()
	must(t, err)
	for _, m := range members {
		must(t, m.node.Adopt(encoded))
	}
}

// connect waits until the members have the same state, and all streams between them work.
func connect(t *testing.T, members ...*Member) {
	t.Helper()
	share(t, members...)
	for _, from := range members {
		for _, to := range members {
			for p, message := range probes {
				wait.Until(t, "the members are connected", func() bool { return ask(t, from, to, ring.PartitionID(p), message) != nil })
			}
		}
	}
}

// set changes the settings.
func (c *testCluster) set(t *testing.T, change func(*state.Settings)) {
	t.Helper()
	agree(t, func() error {
		return c.members[0].Change(t.Context(), func(s *state.State) (state.Command, error) {
			settings := s.Settings
			change(&settings)
			return state.Command{UpdateSettings: &settings}, nil
		})
	})
	share(t, c.members...)
}

func (c *testCluster) create(t *testing.T, bucketType replica.BucketType) {
	t.Helper()
	agree(t, func() error { return c.members[0].Apply(t.Context(), state.Command{CreateBucketType: &bucketType}) })
	share(t, c.members...)
}

// owner returns the owner of a slot.
func (c *testCluster) owner(p ring.PartitionID, slot int) *Member {
	id := c.members[0].State().Ring.Owners(p)[slot]
	return c.members[slices.IndexFunc(c.members, func(m *Member) bool { return m.dir.ID() == id })]
}

// filter lets a test take messages before a member receives them.
type filter struct {
	peer.Handler
	takes atomic.Pointer[func(replica.Envelope, peer.Answerer) bool]
}

func (f *filter) Receive(env replica.Envelope, back peer.Answerer) {
	if takes := f.takes.Load(); takes == nil || !(*takes)(env, back) {
		f.Handler.Receive(env, back)
	}
}

func (f *filter) set(t *testing.T, takes func(replica.Envelope, peer.Answerer) bool) {
	f.takes.Store(&takes)
	t.Cleanup(f.clear)
}

func (f *filter) clear() { f.takes.Store(nil) }

const always = math.MaxInt32

// refuse makes a filter refuse the first messages of type M. It returns a count of all messages of that type.
func refuse[M replica.Message](t *testing.T, f *filter, kind replica.Kind, first int32) *atomic.Int32 {
	count := new(atomic.Int32)
	f.set(t, func(env replica.Envelope, back peer.Answerer) bool {
		if _, ok := env.Message.(M); !ok || count.Add(1) > first {
			return false
		}
		back.Answer(answerTo(env, refusal(kind)))
		return true
	})
	return count
}

func refusal(kind replica.Kind) replica.Failure {
	return replica.Failure{Err: replica.Errorf(kind, "refused by the test")}
}

// heldMessage is a message that a filter has taken, and that the test may answer.
type heldMessage struct {
	replica.Envelope
	back peer.Answerer
}

func (h heldMessage) answer(m replica.Message) { h.back.Answer(answerTo(h.Envelope, m)) }

// hold makes the filters pass all messages of type M to the test.
func hold[M replica.Message](t *testing.T, filters ...*filter) <-chan heldMessage {
	held := make(chan heldMessage, 1000)
	for _, f := range filters {
		f.set(t, func(env replica.Envelope, back peer.Answerer) bool {
			_, ok := env.Message.(M)
			if ok {
				held <- heldMessage{env, back}
			}
			return ok
		})
	}
	return held
}

// ask sends a message to a vnode, and returns the answer, or nil if the message was lost.
func ask(t *testing.T, from, to *Member, p ring.PartitionID, m replica.Message) replica.Message {
	t.Helper()
	answer := make(chan replica.Message, 1)
	from.maintenance.Do(t.Context(), upkeep.Action{Do: upkeep.Ask{To: to.dir.ID(), Partition: p, Message: m}}, func(d upkeep.Done) { answer <- d.Answer })
	return receive(t, "an answer", answer)
}

// failureOf returns the error in an answer, or nil.
func failureOf(answer replica.Message) error {
	if f, ok := answer.(replica.Failure); ok {
		return f.Err
	}
	return nil
}

func key(name string) replica.Key {
	return replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: name}
}

// serial makes keys, dots and request ids unique.
var serial atomic.Uint64

// keyIn returns a new key of a partition. Later keys sort after earlier ones.
func keyIn(m *Member, bucketType string, p ring.PartitionID) replica.Key {
	for {
		k := replica.Key{Type: bucketType, Bucket: "b", Key: fmt.Sprintf("%09d", serial.Add(1))}
		if m.State().Partition(k) == p {
			return k
		}
	}
}

// allOwners makes a request wait for all owners, however busy the machine is.
var allOwners = replica.Options{R: replica.All, W: replica.All, Sloppy: replica.Off, Timeout: time.Minute}

func writeOf(k replica.Key, value string) replica.Write {
	w := replica.Write{Key: k, Value: []byte(value), Options: allOwners}
	binary.BigEndian.PutUint64(w.Request[:], serial.Add(1))
	return w
}

func put(t *testing.T, m *Member, k replica.Key, value string) {
	t.Helper()
	must(t, errOf(m.Write(t.Context(), writeOf(k, value))))
}

func get(t *testing.T, m *Member, k replica.Key) causal.Object {
	t.Helper()
	r, err := m.Get(t.Context(), replica.Get{Key: k, Options: allOwners})
	must(t, err)
	return r.Object
}

func values(t *testing.T, m *Member, k replica.Key) (all []string) {
	t.Helper()
	for _, s := range get(t, m, k).Siblings {
		if !s.Tombstone {
			all = append(all, string(s.Value))
		}
	}
	return all
}

// object returns an encoded object of a new actor, with a value of the given size.
func object(size int) []byte {
	dot := causal.Dot{Actor: replica.NewActor(serial.Add(1)<<8, 1), Counter: 1}
	return causal.AppendObject(nil, causal.Object{
		Context: causal.Vector{causal.Entry(dot)}, Siblings: []causal.Sibling{{Dot: dot, Value: make([]byte, size), ValueSize: size}},
	})
}

// storeAt stores a new object at a single owner.
func storeAt(t *testing.T, m *Member, k replica.Key) {
	t.Helper()
	must(t, failureOf(ask(t, m, m, m.State().Partition(k), replica.Store{Key: k, Object: object(1)})))
}

// holds reports whether the store of m has a record for k.
func holds(m *Member, k replica.Key) bool {
	return errOf(m.data.Engine().Get(dataKey(m.State().Partition(k), k))) == nil
}

func dataKey(p ring.PartitionID, k replica.Key) []byte {
	return storage.AppendDataKey(nil, uint32(p), []byte(k.Type), []byte(k.Bucket), []byte(k.Key))
}

// setRecord writes to a store without the knowledge of any vnode.
func setRecord(t *testing.T, store storage.Engine, key, value []byte) {
	t.Helper()
	b := new(storage.Batch)
	b.Set(key, value)
	must(t, errOf(store.Apply(b)))
}

func openStoreIn(t *testing.T, dir string) *pebblestore.Store {
	t.Helper()
	o := pebblestore.DefaultOptions()
	o.Logger = discard
	store, err := pebblestore.Open(dir, o)
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return store
}

// occupy returns an address that is in use until the test ends, and at which no member answers.
func occupy(t *testing.T) string {
	s := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}
