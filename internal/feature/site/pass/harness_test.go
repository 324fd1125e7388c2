package pass_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/internal/testing/vnodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

const retention = time.Hour

var (
	self   = ring.MemberID{1}
	shared = replica.BucketType{
		Name: "t", N: 1, Separator: "/", Feed: replica.Feed{ID: 1, Retention: retention}, Sharing: replica.Sharing{ID: 1, Seed: 1},
	}
)

// world has sites of one member each, with real vnodes. Nothing happens between them outside of run.
type world struct {
	t     *testing.T
	now   time.Time
	ends  []*end
	queue []func()
}

type site struct {
	*world
	name   string
	ring   *ring.Ring
	disk   *simstore.Store
	vnodes *vnode.Executor
	// ahead is how far the clock of its vnodes is ahead.
	ahead time.Duration
	// second, if not nil, stands in for a second owner of all partitions.
	second *site
}

// end is one end of a line.
type end struct {
	*pass.Session
	site  *site
	other *end
	isCut bool
	// holds, if not nil, chooses messages that wait in held instead of being sent.
	holds func(replica.Message) bool
	held  []func()
	// requests has all that this end has sent.
	requests []replica.Message
}

func newWorld(t *testing.T) *world { return &world{t: t, now: time.Unix(1_000_000_000, 0)} }

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) site(name string, partitions int) *site {
	r, err := ring.New(ring.Config{Partitions: partitions, Replicas: 1})
	w.must(err)
	epoch := r.Epoch()
	epoch.Number++
	r, err = r.WithSlots(epoch, slices.Repeat([][]ring.MemberID{{self}}, partitions))
	w.must(err)
	s := &site{world: w, name: name, ring: r}
	s.start(simstore.New())
	return s
}

func (s *site) start(disk *simstore.Store) {
	c := vnode.DefaultConfig()
	c.Self, c.Ring, c.Random, c.BucketTypes = self, s.ring, rand.Uint64, map[string]replica.BucketType{shared.Name: shared}
	c.FetchesMax = 4
	s.disk, s.vnodes = disk, vnode.NewExecutor(c)
}

func (s *site) Owners(p ring.PartitionID) []ring.MemberID {
	if s.second != nil {
		return []ring.MemberID{self, {2}}
	}
	return s.ring.Owners(p)
}

func (s *site) Up(ring.MemberID) bool { return true }

// ask returns a vnode's last answer.
func (s *site) ask(p ring.PartitionID, m replica.Message) (answer replica.Message) {
	events := []vnode.Event{vnode.Request{Envelope: replica.Envelope{From: self, Epoch: s.ring.Epoch(), Partition: p, Message: m}}}
	for len(events) > 0 {
		fx := s.vnodes.Step(s.now.Add(s.ahead), events, vnodetest.NoReads{Reader: s.disk, Report: s.must})
		if events = nil; fx.Batch != nil {
			_, err := s.disk.Apply(fx.Batch)
			s.must(err)
			events = append(events, vnode.Synced{Batch: fx.ID})
		}
		for _, f := range fx.Fetches {
			f.Run(s.disk)
			events = append(events, f)
		}
		for _, a := range fx.Answers {
			answer = a.Envelope.Message
		}
		for _, e := range s.ends {
			if e.site == s && len(fx.Touched) > 0 {
				s.queue = append(s.queue, func() { e.step(pass.Changed{Partition: p}) })
			}
		}
	}
	return answer
}

func key(name string) replica.Key { return replica.Key{Type: shared.Name, Bucket: "b", Key: name} }

func (s *site) partition(name string) ring.PartitionID { return shared.Partition(s.ring, "b", name) }

func (s *site) read(name string) (o causal.Object) {
	if encoded := s.ask(s.partition(name), replica.Read{Key: key(name), Full: true}).(replica.ReadAnswer).Object; len(encoded) > 0 {
		var err error
		o, err = causal.DecodeObject(encoded)
		s.must(err)
	}
	return o
}

// add writes a value beside those that a key has.
func (s *site) add(name, value string) {
	s.ask(s.partition(name), replica.Coordinate{Write: replica.Write{Key: key(name), Value: []byte(value)}})
}

// erase deletes a key, and waits until the site has forgotten that.
func (s *site) erase(name string) {
	s.t.Helper()
	s.ask(s.partition(name), replica.Coordinate{Write: replica.Write{Key: key(name), Delete: true, Context: causal.Context{Seen: s.read(name).Context}}})
	s.now = s.now.Add(3 * retention)
	if answer := s.ask(s.partition(name), replica.Reap{Limit: 100}); answer.(replica.ReapAnswer).Reaped != 1 {
		s.t.Fatalf("site %s keeps the tombstone of %s: %+v", s.name, name, answer)
	}
}

// shows checks the values of a key, which want has in order and with blanks between them.
func (s *site) shows(name, want string) {
	s.t.Helper()
	var values []string
	for _, sibling := range s.read(name).WithoutTombstones().Siblings {
		values = append(values, string(sibling.Value))
	}
	if slices.Sort(values); strings.Join(values, " ") != want {
		s.t.Errorf("site %s has %q under %s, want %q", s.name, values, name, want)
	}
}

// link opens a line for both directions, and returns this site's end. Change may alter each end's configuration.
func (s *site) link(to *site, change ...func(*pass.Config)) *end {
	pair := []*end{{site: s}, {site: to}}
	for i, e := range pair {
		c := pass.DefaultConfig()
		c.Self, c.Cluster, c.ClusterID, c.Partitions = self, e.site, e.site.name, e.site.ring.Partitions()
		c.Type, c.CellCount = shared.Name, max(s.ring.Partitions(), to.ring.Partitions())
		c.Sends, c.Receives, c.Retention, c.PageKeys = true, true, retention, 4
		for index := range c.CellCount {
			c.Cells = append(c.Cells, index)
		}
		for _, do := range change {
			do(&c)
		}
		e.Session, e.other = pass.NewSession(s.now, c), pair[1-i]
	}
	s.ends = append(s.ends, pair...)
	return pair[0]
}

// onlyFrom makes a line go one way.
func onlyFrom(s *site) func(*pass.Config) {
	return func(c *pass.Config) { c.Sends, c.Receives = c.ClusterID == s.name, c.ClusterID != s.name }
}

func (e *end) cut() { e.isCut, e.other.isCut = true, true }

func (e *end) release() { e.site.queue, e.held, e.holds = append(e.site.queue, e.held...), nil, nil }

func (e *end) step(events ...pass.Event) {
	if e.isCut {
		return
	}
	s := e.site
	fx := e.Step(s.now, events...)
	for _, a := range fx.Asks {
		owner := s
		if a.To != self {
			owner = s.second
		}
		s.queue = append(s.queue, func() { e.step(pass.Answered{ID: a.ID, Message: owner.ask(a.Partition, a.Message)}) })
	}
	for _, m := range fx.Sends {
		into := &s.queue
		if e.holds != nil && e.holds(m.Body) {
			into = &e.held
		}
		*into = append(*into, func() { e.other.step(m) })
		if !m.IsAnswer {
			e.requests = append(e.requests, m.Body)
		}
	}
}

// run lets a minute pass.
func (w *world) run() {
	for range 12 {
		for _, e := range w.ends {
			e.step()
		}
		for len(w.queue) > 0 {
			next := w.queue[0]
			w.queue = w.queue[1:]
			next()
		}
		w.now = w.now.Add(5 * time.Second)
	}
}

// meet links two sites for a minute.
func (s *site) meet(other *site) {
	line := s.link(other)
	s.run()
	line.cut()
}

func is[T replica.Message](m replica.Message) bool {
	_, ok := m.(T)
	return ok
}
