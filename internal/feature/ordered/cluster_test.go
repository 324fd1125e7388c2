package ordered_test

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/testing/vnodetest"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

var now = time.Unix(1_000_000, 0)

// cluster has two members that own all partitions, and one bucket type, whose reads need both.
type cluster struct {
	t         interface{ Fatal(...any) }
	of        replica.BucketType
	state     *state.State
	disks     [2]*simstore.Store
	stored    [2]storage.Batch
	executors [2][]*vnode.Executor
}

func newCluster(t interface{ Fatal(...any) }, of replica.BucketType, partitions int) *cluster {
	c := &cluster{t: t, of: of}
	r, err := ring.New(ring.Config{Seed: 1, Partitions: partitions, Replicas: 2})
	c.check(err)
	r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slices.Repeat([][]ring.MemberID{{{1}, {2}}}, partitions))
	c.check(err)
	c.state = &state.State{Ring: r, Settings: state.DefaultSettings(), BucketTypes: map[string]replica.BucketType{of.Name: of}}
	return c
}

func (c *cluster) check(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
}

// store gives each member its record of a key, unless that is empty. Call it before start.
func (c *cluster) store(key string, replicas ...causal.Object) {
	id := c.state.Partition(replica.Key{Type: c.of.Name, Bucket: "b", Key: key})
	diskKey := storage.AppendDataKey(nil, uint32(id), []byte(c.of.Name), []byte("b"), []byte(key))
	for member, o := range replicas {
		if len(o.Context) > 0 {
			c.stored[member].Set(diskKey, causal.AppendObject(nil, o))
		}
	}
}

// start starts the members, with config.Of executors each. They build the indexes of the chosen partitions.
func (c *cluster) start(config vnode.Config, isBuilt func() bool) {
	config.Ring, config.BucketTypes, config.Random = c.state.Ring, c.state.BucketTypes, rand.Uint64
	for member := range c.disks {
		c.disks[member] = simstore.New()
		_, err := c.disks[member].Apply(&c.stored[member])
		c.check(err)
		config.Self = ring.MemberID{byte(member + 1)}
		for config.Index = range config.Of {
			c.executors[member] = append(c.executors[member], vnode.NewExecutor(config))
		}
		for id := range ring.PartitionID(c.state.Ring.Partitions()) {
			build := replica.Envelope{To: config.Self, Partition: id, Message: replica.BuildIndexes{}}
			for isDue := isBuilt(); isDue; {
				isDue = !c.submit(build).(replica.WorkAnswer).Done
			}
		}
	}
}

// submit returns an executor's answer.
func (c *cluster) submit(env replica.Envelope) (answer replica.Message) {
	disk, all := c.disks[env.To[0]-1], c.executors[env.To[0]-1]
	env.From, env.Epoch = env.To, c.state.Ring.Epoch()
	for events := []vnode.Event{vnode.Request{Envelope: env}}; len(events) > 0; events = events[1:] {
		for fx := range vnodetest.Steps(all[int(env.Partition)%len(all)], now, disk, c.check, events[0]) {
			if fx.Batch != nil {
				_, err := disk.Apply(fx.Batch)
				c.check(err)
				events = append(events, vnode.Synced{Batch: fx.ID})
			}
			for _, a := range fx.Answers {
				answer = a.Envelope.Message
			}
		}
	}
	return answer
}

// receive returns a member's answer.
func (c *cluster) receive(s replica.Send) replica.Message {
	fanout, asks := ordered.NewFanout(replica.Envelope{To: s.To, Message: s.Message}, len(c.executors[0]))
	for {
		more, whole := fanout.Take(asks[0].Index, c.submit(asks[0].Envelope))
		if whole != nil {
			return whole
		}
		asks = append(asks[1:], more...)
	}
}

// round reads one round of l, and returns its keys.
func (c *cluster) round(l *ordered.Listing, wanted int) (entries []ordered.Entry) {
	v, err := quorum.NewView(quorum.ViewConfig{Self: ring.MemberID{1}, Agreed: c.state, Type: c.of, Peers: c, Now: now}, replica.Options{})
	c.check(err)
	op := quorum.NewScan(v, l.Ask(wanted, now.UnixMilli()))
	fx := op.Step(now, replica.Begin{})
	for sends := fx.Sends; fx.Result == nil; sends = append(sends[1:], fx.Sends...) {
		fx = op.Step(now, replica.Answer{Seq: sends[0].Seq, Message: c.receive(sends[0])})
	}
	if fx.Result.Err != nil {
		c.t.Fatal(fx.Result.Err)
	}
	l.Add(fx.Result.Parts)
	for e, ok := l.Next(now.UnixMilli()); ok; e, ok = l.Next(now.UnixMilli()) {
		entries = append(entries, e)
	}
	return entries
}

func (c *cluster) listing(q ordered.Query, position string) *ordered.Listing {
	q.Type, q.Bucket = c.of, "b"
	return ordered.NewListing(q, ordered.Partitions(c.state.Ring, q), position)
}

// The following methods implement quorum.Peers.

func (*cluster) Up(ring.MemberID) bool                                      { return true }
func (*cluster) Latency(time.Time, ring.MemberID) (mean, p95 time.Duration) { return 0, 0 }

// write returns the object that a key's n-th write leaves.
func (c *cluster) write(n uint64, s causal.Sibling) causal.Object {
	context := causal.Vector{{Actor: 0x102, Counter: n}}
	if c.of.Linearizable {
		context = causal.Ballots{Accepted: causal.Ballot(n)}.Vector(2)
		s.State = &causal.State{Version: causal.Ballot(n), Voted: true}
	}
	s.Dot, s.ValueSize = causal.Dot{Actor: context[0].Actor, Counter: n}, len(s.Value)
	return causal.Object{Context: context, Siblings: []causal.Sibling{s}}
}
