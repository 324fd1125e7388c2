package feed

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Most tests of this package are about time or faults, so they run on a fake clock and on the fake store of this file.
// Those in tests/integration have members.

var (
	testSource  = Source{Type: "t", Feed: replica.Feed{ID: 1, Retention: 24 * time.Hour}, Partitions: 64}
	smallSource = Source{Type: "t", Bucket: "shop", Feed: testSource.Feed, Partitions: 8}
)

// lookEvery is how often a test looks at a reader.
const lookEvery = 200 * time.Millisecond

// liveActor is the actor that makes the changes.
const liveActor = 1 << 62

// likeShop is a bucket with the same hashedTag as "shop".
const likeShop = "x0363458IaFgvQLm"

// store has the strict keys of groups, and a feed in which each change is of a new key. Position.Last counts the changes.
// All buckets of the types "t" and "u" have the same changes.
type store struct {
	mu      sync.Mutex
	agreed  *state.State
	values  map[replica.Key][]byte // nil for a deleted key
	version map[replica.Key]uint64
	written []uint64 // by partition
	pages   int      // how many were asked for
	// atOwner holds the requests of the readers' members, which members counts.
	atOwner *ChangeWaiter
	members int
	// pageSize bounds the keys in a page of List or Scan. Deleted keys count, as they do at an owner.
	pageSize int
	// object is that of every change.
	object causal.Object
	// crashed has the actors that have ended. If it is set, the positions of pages have vectors: these entries, and one of liveActor.
	crashed causal.Vector
	// onWrite, if set, is called with the lock held for each write that takes effect.
	onWrite func(replica.Write)
}

func noLimit() *memory.Limit { return memory.Unpooled(math.MaxInt64)[memory.FeedPositions] }

func newStore() *store      { return newStoreFor(testSource) }
func newSmallStore() *store { return newStoreFor(smallSource) }

func newStoreFor(source Source) *store {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: source.Partitions, Replicas: 1})
	if err != nil {
		panic(err)
	}
	s := &store{
		agreed: &state.State{Ring: r, Settings: state.DefaultSettings(), BucketTypes: map[string]replica.BucketType{
			state.FeedGroupsType: replica.NewStrictBucketType(state.FeedGroupsType, 1),
		}},
		values: make(map[replica.Key][]byte), version: make(map[replica.Key]uint64), written: make([]uint64, source.Partitions), pageSize: 2,
		atOwner: NewChangeWaiter(nil, noLimit()),
	}
	s.setFeed("t", source.Feed)
	s.setFeed("u", source.Feed)
	return s
}

func (s *store) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *store) changeState(change func(*state.State)) {
	s.locked(func() {
		s.agreed = &state.State{
			Ring: s.agreed.Ring, Settings: s.agreed.Settings, Members: s.agreed.Members,
			BucketTypes: maps.Clone(s.agreed.BucketTypes), DeletedTypes: maps.Clone(s.agreed.DeletedTypes),
		}
		change(s.agreed)
	})
}

func (s *store) setFeed(bucketType string, feed replica.Feed) {
	t := replica.NewBucketType(bucketType, 1)
	t.Feed = feed
	s.changeState(func(agreed *state.State) { agreed.BucketTypes[bucketType] = t })
}

func (s *store) TimeOfDay() clock.Span { return clock.Exactly(time.Now()) }

func (s *store) State() (agreed *state.State) {
	s.locked(func() { agreed = s.agreed })
	return agreed
}

// change makes n changes in each partition.
func (s *store) change(n uint64) {
	s.locked(func() {
		for p := range s.written {
			s.written[p] += n
		}
	})
	var touched []replica.Touched
	for p := range ring.PartitionID(len(s.written)) {
		for _, bucket := range []string{"shop", likeShop} {
			touched = append(touched, replica.Touched{Partition: p, Type: "t", Bucket: bucket}, replica.Touched{Partition: p, Type: "u", Bucket: bucket})
		}
	}
	s.atOwner.Note(touched)
}

func (s *store) pagesAsked() (n int) {
	s.locked(func() { n = s.pages })
	return n
}

// keys returns the keys that have a value, apart from the registries.
func (s *store) keys() (keys []replica.Key) {
	s.locked(func() {
		for k, value := range s.values {
			if value != nil && strings.Contains(k.Key, "/") {
				keys = append(keys, k)
			}
		}
	})
	return keys
}

func (s *store) set(k replica.Key, value []byte) {
	s.locked(func() { s.values[k], s.version[k] = value, s.version[k]+1 })
}

// groups returns the groups as a member without faults sees them.
func (s *store) groups() GroupManager { return (&streamOf{store: s}).groups() }

// keysOf returns the own keys of the first group of the type "t" that has a name.
func (s *store) keysOf(t *testing.T, group string) groupStore {
	r, err := s.groups().loadRegistry(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	e := r.Groups[slices.IndexFunc(r.Groups, func(e registryEntry) bool { return e.Name == group })]
	return groupStore{s.groups().Backend, e.ownKeys("t")}
}

// streamOf is a reader with a member of its own. It implements Backend, Cluster and Sink.
type streamOf struct {
	*store
	waits     *ChangeWaiter // nil gives each stream a member of its own
	user      User
	resumes   bool
	from      map[ring.PartitionID]replica.Position
	perChange time.Duration // how long the reader takes
	// fate, if set, decides what becomes of each request. It is called with the store's lock held.
	fate func(request string) injectedFault
	// onBatch, if set, is called with the store's lock held for each batch that the reader has handled.
	onBatch func(Batch)
	stop    context.CancelFunc
	ended   chan error

	// The store's mutex guards these.
	isCut      bool                       // the member reaches no other
	failure    map[ring.PartitionID]error // of the requests for pages
	unreadable replica.Key                // can't be read, if it is set
	denial     error                      // what Check returns
	got        map[string]int
	batches    []int // how many changes each had
	caughtUp   bool
}

// injectedFault is what becomes of a request. The zero value lets it succeed at once.
type injectedFault struct {
	delay time.Duration
	// err is what the sender gets instead of the outcome. If isApplied is set, the request has had its effect.
	err       error
	isApplied bool
}

// follow starts a reader. It is in a group unless group is empty. Prepare may change the reader first.
func (s *store) follow(t *testing.T, source Source, group string, prepare func(*streamOf)) *streamOf {
	r := &streamOf{store: s, ended: make(chan error, 1), got: make(map[string]int)}
	if prepare != nil {
		prepare(r)
	}
	ctx, stop := context.WithCancel(t.Context())
	r.stop = stop
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if group == "" {
			r.ended <- Follow(ctx, r, source, r.from, r)
		} else {
			r.ended <- r.groups().Follow(ctx, Join{Source: source, Group: group, User: r.user, Resumes: r.resumes}, r)
		}
	})
	synctest.Wait()
	return r
}

func (r *streamOf) groups() GroupManager { return GroupManager{Backend: r, Cluster: r} }

func (r *streamOf) FeedWaits() *ChangeWaiter {
	if r.waits != nil {
		return r.waits
	}
	_, waits := r.newMember()
	return waits
}

var errCut = replica.Errorf(replica.KindUnavailable, "cut off")

func (r *streamOf) cut() { r.locked(func() { r.isCut = true }) }

// request calls do with the lock held, unless the request is lost.
func (r *streamOf) request(ctx context.Context, name string, do func() error) (err error) {
	var f injectedFault
	if r.fate != nil {
		r.locked(func() { f = r.fate(name) })
	}
	if f.delay > 0 {
		clock.Sleep(ctx, f.delay)
	}
	r.locked(func() {
		switch {
		case ctx.Err() != nil:
			err = replica.Errorf(replica.KindUnavailable, "%v", ctx.Err())
		case r.isCut:
			err = errCut
		case f.err == nil:
			err = do()
		default:
			if err = f.err; f.isApplied {
				_ = do()
			}
		}
	})
	return err
}

// shortName leaves the random parts out of a key.
func shortName(k replica.Key) string { return k.Bucket + "/" + k.Key[strings.LastIndex(k.Key, "/")+1:] }

// Change calls change with the leader's state, and applies nothing.
func (r *streamOf) Change(ctx context.Context, change func(*state.State) (state.Command, error)) error {
	return r.request(ctx, "ask the leader", func() error {
		_, err := change(r.agreed)
		return err
	})
}

func (r *streamOf) FeedType(_ context.Context, name string) (replica.BucketType, error) {
	return r.State().BucketTypes[name], nil
}

func (r *streamOf) Changes(ctx context.Context, p ring.PartitionID, ask replica.Changes) (page quorum.Changes, _ error) {
	err := r.request(ctx, fmt.Sprint("changes ", p), func() error {
		r.pages++
		feed := r.agreed.BucketTypes[ask.Type].Feed
		if feed.ID != ask.Feed || !feed.IsOn() {
			return replica.Errorf(replica.KindUnavailable, "another feed")
		}
		if ask.From.HasExpired(time.Now(), feed.Retention) {
			return replica.Errorf(replica.KindPrecondition, "the position has expired")
		}
		at := ask.From.Last.Counter
		if ask.Now {
			at = r.written[p]
		}
		keysMax := min(cmp.Or(ask.KeysMax, replica.ChangesKeysMax), replica.ChangesKeysMax)
		if size := replica.SizeOf(r.object).Bytes; size > 0 && ask.BytesMax > 0 {
			keysMax = min(keysMax, ask.BytesMax/size+1)
		}
		for ; at < r.written[p] && len(page.Changes) < keysMax; at++ {
			page.Changes = append(page.Changes, replica.Change{Key: replica.Key{Bucket: ask.Bucket, Key: fmt.Sprint(p, "/", at)}, Object: r.object})
		}
		page.Next = replica.Position{Owner: owner, At: time.Now().UnixMilli(), Until: time.Now().Add(feed.Retention).UnixMilli(), Last: causal.Dot{Counter: at}}
		if at < r.written[p] {
			page.Next.Pass.Began = page.Next.At
		}
		if r.crashed != nil {
			page.Next.Told = ask.From.Told
			page.Next.Pass.Goal = r.crashed.With(causal.Dot{Actor: liveActor, Counter: 1 + r.written[p]})
			if at == r.written[p] {
				page.Next.Told = page.Next.Told.Join(page.Next.Pass.Goal)
				page.Next.Pass.Goal = nil
			}
		}
		return r.failure[p]
	})
	return page, err
}

func (r *streamOf) Get(ctx context.Context, g replica.Get) (result quorum.Result, _ error) {
	err := r.request(ctx, "get "+shortName(g.Key), func() error {
		if g.Key == r.unreadable {
			return errCut
		}
		if value := r.values[g.Key]; value != nil {
			result.Object.Siblings = []causal.Sibling{{Value: value}}
			result.Context.Seen = causal.Vector{{Actor: 1, Counter: r.version[g.Key]}}
		}
		return nil
	})
	return result, err
}

func (r *streamOf) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	return quorum.Result{}, r.request(ctx, "write "+shortName(w.Key), func() error {
		if w.IfAbsent && r.values[w.Key] != nil || w.IfMatch && w.Context.Seen.Get(1) != r.version[w.Key] {
			return replica.Errorf(replica.KindPrecondition, "changed")
		}
		if r.onWrite != nil {
			r.onWrite(w)
		}
		r.values[w.Key] = w.Value
		r.version[w.Key]++
		return nil
	})
}

// pageOf returns the next names that nameOf gives the keys of a partition, each with its value if it has one.
func (s *store) pageOf(p ring.PartitionID, after string, nameOf func(replica.Key) string) (page quorum.Parts) {
	values := make(map[string][]byte)
	for k, value := range s.values {
		// Only the first and the last partition have keys, so that they have many.
		if name := nameOf(k); name > after && values[name] == nil && int(p) == int(k.Key[len(k.Key)-1])%2*(len(s.written)-1) {
			values[name] = value
		}
	}
	names := slices.Sorted(maps.Keys(values))
	page.Done = len(names) < s.pageSize // after a page that is exactly full, an empty one follows
	for _, name := range names[:min(len(names), s.pageSize)] {
		if page.Through = name; values[name] != nil {
			page.Parts = append(page.Parts, quorum.Part{Name: name, Object: causal.Object{Siblings: []causal.Sibling{{Value: values[name]}}}})
		}
	}
	return page
}

func (r *streamOf) List(ctx context.Context, p ring.PartitionID, ask replica.List, _ replica.Options) (list quorum.List, _ error) {
	err := r.request(ctx, fmt.Sprint("list ", p), func() error {
		if !ask.Started {
			ask.After = ""
		}
		page := r.pageOf(p, ask.After, func(k replica.Key) string { return k.Bucket })
		list = quorum.List{Through: page.Through, Done: page.Done}
		for _, part := range page.Parts {
			list.Names = append(list.Names, part.Name)
		}
		return nil
	})
	return list, err
}

func (r *streamOf) Scan(ctx context.Context, p ring.PartitionID, ask replica.Parts, _ replica.Options) (page quorum.Parts, _ error) {
	err := r.request(ctx, fmt.Sprint("scan ", p), func() error {
		page = r.pageOf(p, ask.After, func(k replica.Key) string {
			if k.Bucket != ask.Key.Bucket {
				return ""
			}
			return k.Key
		})
		return nil
	})
	return page, err
}

func (r *streamOf) Check() (err error) {
	r.locked(func() { err = r.denial })
	return err
}

func (r *streamOf) Send(ctx context.Context, b Batch) error {
	if !clock.Sleep(ctx, time.Duration(len(b.Changes))*r.perChange) {
		return context.Cause(ctx)
	}
	r.locked(func() {
		for _, c := range b.Changes {
			r.got[c.Key.Key]++
		}
		if r.batches, r.caughtUp = append(r.batches, len(b.Changes)), b.CaughtUp; r.onBatch != nil {
			r.onBatch(b)
		}
	})
	return nil
}

func (r *streamOf) hasCaughtUp() (has bool) {
	r.locked(func() { has = r.caughtUp })
	return has
}

// finish lets the reader run until it has caught up, and ends it. It returns the error with which the reader has ended
// by itself before that.
func (r *streamOf) finish(t *testing.T) error {
	t.Helper()
	for began := time.Now(); !r.hasCaughtUp(); time.Sleep(lookEvery) {
		if len(r.ended) > 0 {
			return <-r.ended
		}
		if time.Since(began) > time.Hour {
			t.Fatal("the reader does not catch up")
		}
	}
	r.stop()
	<-r.ended
	return nil
}

// handled returns how many changes the readers have handled, and how many of them were repetitions.
func handled(readers ...*streamOf) (all, repeated int) {
	distinct := make(map[string]bool)
	readers[0].locked(func() {
		for _, r := range readers {
			for key, n := range r.got {
				all, distinct[key] = all+n, true
			}
		}
	})
	return all, all - len(distinct)
}

func wantHandledOnce(t *testing.T, want int, readers ...*streamOf) {
	t.Helper()
	if all, repeated := handled(readers...); all != want || repeated > 0 {
		t.Errorf("%d changes were handled, %d of them again; want %d", all, repeated, want)
	}
}
