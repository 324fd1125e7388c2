package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// patience bounds every wait. An owner that has missed a write gets it with its next exchange.
const patience = 2 * time.Minute

// world is a cluster of three members with a client.
type world struct {
	*devcluster.Cluster
	c *client.Client
}

func TestFeeds(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	cluster := clustertest.Start(t, devcluster.Config{
		Members: devcluster.Alike(3), Partitions: 8,
		Configure: func(c *ringd.Config) { c.SweepEvery = time.Second },
	})
	c, err := client.Dial(ctx, cluster.Addresses()...)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	w := world{cluster, c}
	bucketTypes := []*ringdv1.BucketType{
		{Name: "plain"},
		{Name: "strict", Strict: true},
		{Name: "single", N: 1},
		{Name: "everywhere", Everywhere: true},
		{Name: "whole"},
		{Name: "history", N: 1, Separator: "::"},
		{Name: "tags", Separator: "/", Data: ringdv1.DataKind_DATA_KIND_SET},
		{Name: "switched"},
	}
	for name, d := range dataTypes {
		bucketTypes = append(bucketTypes, &ringdv1.BucketType{Name: name, N: 1, Data: d.kind})
	}
	for _, bucketType := range bucketTypes {
		bucketType.FeedRetention = durationpb.New(time.Hour)
		retry(t, func(ctx context.Context) error {
			_, err := c.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: bucketType})
			if errors.Is(err, client.ErrPrecondition) && strings.Contains(err.Error(), "exists already") {
				return nil // an earlier attempt has created it
			}
			return err
		})
	}

	t.Run("all members run", func(t *testing.T) {
		tests := map[string]func(*testing.T){
			"start, now and position": w.testBeginnings, "siblings": w.testSiblings, "same names": w.testSameNames,
			"whole type": w.testWholeType, "refusals": w.testRefusals, "switched off": w.testSwitchedOff,
			"collection": w.testCollection, "collection of sets": w.testCollectionOfSets,
		}
		for _, name := range []string{"plain", "strict", "single", "everywhere"} {
			tests["kinds of events, "+name] = func(t *testing.T) { w.testKinds(t, name) }
		}
		for name := range dataTypes {
			tests[name] = func(t *testing.T) { w.testDataType(t, name) }
		}
		var all sync.WaitGroup // they mostly wait, so more of them may run at once than t.Parallel allows
		for name, test := range tests {
			all.Go(func() { t.Run(name, test) })
		}
		all.Wait()
	})
	// These run alone. Under load, readers lose their seats and fail to store their positions, and changes are repeated.
	t.Run("group shares", w.testGroupShares)
	t.Run("group keeps its positions", w.testGroupKeepsPositions)
	t.Run("many readers of one client", w.testManyReadersOfOneClient)
	t.Run("limit of readers", w.testReaderLimit)
	t.Run("a member stops", w.testMemberStops)
}

// retry calls do until it succeeds. It makes several attempts even if a slow one has used up the patience.
func retry(t *testing.T, do func(context.Context) error) {
	t.Helper()
	wait.Limits{Within: patience, Attempt: patience, AttemptsMin: 4}.For(t, "an attempt to succeed", do)
}

// atOwners keeps a write from being acknowledged while only a fallback has it. Readers get changes from owners alone.
var atOwners = client.Sloppy(false)

// bucket returns a bucket, or all buckets of the type if name is empty.
func (w world) bucket(bucketType, name string) *client.Bucket {
	if name == "" {
		return w.c.BucketType(bucketType).AllBuckets()
	}
	return w.c.BucketType(bucketType).Bucket(name)
}

// put replaces the values of a key. It does so exactly once, so that no late attempt undoes a later write.
func put(t *testing.T, b *client.Bucket, key, value string, opts ...client.PutOption) {
	t.Helper()
	opts = append(opts, atOwners, client.Overwrite(), client.Deliver(client.ExactlyOnce), client.WithRequestID(client.NewRequestID()))
	retry(t, func(ctx context.Context) error {
		_, err := b.Put(ctx, key, []byte(value), opts...)
		return err
	})
}

// putMany writes a value to the keys "0" to "23", and returns the states that a reader should see.
func putMany(t *testing.T, b *client.Bucket, value string) states {
	t.Helper()
	want := make(states)
	for i := range 24 {
		put(t, b, fmt.Sprint(i), value)
		want[b.Name()+"/"+fmt.Sprint(i)] = "written " + value
	}
	return want
}

// states has the last event of each key as text, by "bucket/key".
type states map[string]string

// follower is a loop over Client.Changes.
type follower struct {
	stop func() // ends the loop, and waits for it

	mu       sync.Mutex
	states   states
	history  map[string][]string // the values of each key, as they came
	last     map[string]client.Event
	position client.Position
	caughtUp bool
	ended    bool
	err      error
}

func follow(t *testing.T, c *client.Client, b *client.Bucket, opts ...client.ChangesOption) *follower {
	ctx, cancel := context.WithCancel(t.Context())
	f := &follower{states: make(states), history: make(map[string][]string), last: make(map[string]client.Event)}
	var running sync.WaitGroup
	f.stop = func() { cancel(); running.Wait() }
	t.Cleanup(f.stop)
	running.Go(func() {
		var last error
		for events, err := range c.Changes(ctx, b, opts...) {
			if last = err; err == nil {
				f.take(events)
			}
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.ended, f.err = true, last
	})
	return f
}

func (f *follower) take(events client.Events) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.position, f.caughtUp = events.Position, events.CaughtUp
	for _, e := range events.Events {
		var values []string
		for _, s := range e.Siblings {
			values = append(values, string(s.Value))
		}
		slices.Sort(values)
		name := e.Bucket + "/" + e.Key
		f.states[name] = strings.Join(append([]string{e.Kind.String()}, slices.Compact(values)...), " ")
		f.history[name], f.last[name] = append(f.history[name], values...), e
	}
}

// await waits until check, which is called with the lock held, returns true.
func (f *follower) await(t *testing.T, what any, check func() bool) {
	t.Helper()
	retry(t, func(context.Context) error {
		t.Helper()
		f.mu.Lock()
		defer f.mu.Unlock()
		if check() {
			return nil
		}
		if f.ended {
			t.Fatalf("the loop has ended with %v; want %v", f.err, what)
		}
		return fmt.Errorf("the reader has %v; want %v", f.states, what)
	})
}

// sees waits until the reader has caught up and has the given states, and returns its position. It may have other keys too.
func (f *follower) sees(t *testing.T, want states) (at client.Position) {
	t.Helper()
	f.await(t, want, func() bool {
		at = f.position
		return f.caughtUp && includes(f.states, want)
	})
	return at
}

func includes(got, want states) bool {
	for name, state := range want {
		if got[name] != state {
			return false
		}
	}
	return true
}

func (f *follower) has() states {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.states)
}

// versionOf returns the version in the last event of "bucket/key".
func (f *follower) versionOf(name string) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last[name].Version
}

func (f *follower) endsWith(t *testing.T, want error, words string) {
	t.Helper()
	f.await(t, want, func() bool { return f.ended })
	if !errors.Is(f.err, want) || !strings.Contains(f.err.Error(), words) {
		t.Errorf("the loop ends with %v; want %v with %q", f.err, want, words)
	}
}

// The type has one owner for each key, so that the reader can't change its source and get repetitions.
func (w world) testBeginnings(t *testing.T) {
	b := w.bucket("single", "beginnings")
	old := putMany(t, b, "old")
	start, now := follow(t, w.c, b), follow(t, w.Member("m2").Client(), b, client.FromNow())
	at, err := client.ParsePosition(start.sees(t, old).String())
	must(t, err)
	now.sees(t, nil)
	put(t, b, "new", "v")
	want := states{"beginnings/new": "written v"}
	start.sees(t, want)
	for _, f := range []*follower{now, follow(t, w.Member("m3").Client(), b, client.From(at))} {
		if f.sees(t, want); len(f.has()) > 1 {
			t.Errorf("the reader gets earlier changes: %v", f.has())
		}
	}
}

func (w world) testKinds(t *testing.T, bucketType string) {
	b := w.bucket(bucketType, "kinds")
	f := follow(t, w.c, b)
	put(t, b, "stays", "v")
	put(t, b, "deleted", "v")
	put(t, b, "expires", "v", client.WithTTL(time.Second))
	at := f.sees(t, states{"kinds/stays": "written v", "kinds/deleted": "written v"})
	written := f.versionOf("kinds/deleted")
	remove := func() {
		retry(t, func(ctx context.Context) error {
			_, err := b.Delete(ctx, "deleted", atOwners)
			return err
		})
	}
	remove()
	want := states{"kinds/deleted": "deleted", "kinds/expires": "expired"}
	f.sees(t, want)
	if bucketType == "strict" {
		deleted := f.versionOf("kinds/deleted")
		put(t, b, "deleted", "again")
		f.sees(t, states{"kinds/deleted": "written again"})
		if again := f.versionOf("kinds/deleted"); deleted <= written || again <= deleted || f.versionOf("kinds/expires") == 0 {
			t.Errorf("a write, its deletion and the next write have the versions %d, %d and %d, and an expiry has %d",
				written, deleted, again, f.versionOf("kinds/expires"))
		}
		remove()
	}
	follow(t, w.c, b).sees(t, want)
	follow(t, w.c, b, client.From(at)).sees(t, states{"kinds/deleted": "deleted"})
}

func (w world) testSiblings(t *testing.T) {
	b := w.bucket("plain", "siblings")
	f := follow(t, w.c, b)
	write := func(value string, opts ...client.PutOption) {
		opts = append(opts, client.Deliver(client.ExactlyOnce), client.WithRequestID(client.NewRequestID()))
		retry(t, func(ctx context.Context) error {
			_, err := b.Put(ctx, "k", []byte(value), opts...)
			return err
		})
	}
	write("a")
	write("b")
	f.sees(t, states{"siblings/k": "written a b"})
	retry(t, func(context.Context) error { // an event may follow that has the context of a repeated attempt
		f.mu.Lock()
		last := f.last["siblings/k"]
		f.mu.Unlock()
		if len(last.Siblings) == 1 {
			return nil
		}
		write("c", client.Replaces(last.Context))
		f.await(t, "the value c", func() bool { return strings.HasSuffix(f.states["siblings/k"], " c") })
		return fmt.Errorf("the event's context has not replaced the siblings: %v", f.has())
	})
}

func (w world) testWholeType(t *testing.T) {
	put(t, w.bucket("whole", "a"), "old", "v")
	put(t, w.bucket("whole", "ab"), "old", "v")
	all, one := follow(t, w.c, w.bucket("whole", "")), follow(t, w.c, w.bucket("whole", "a"))
	all.sees(t, nil)
	one.sees(t, nil)
	put(t, w.bucket("whole", "ab"), "new", "v")
	put(t, w.bucket("whole", "a"), "new", "v")
	all.sees(t, states{"a/old": "written v", "a/new": "written v", "ab/old": "written v", "ab/new": "written v"})
	if one.sees(t, states{"a/old": "written v", "a/new": "written v"}); len(one.has()) != 2 {
		t.Errorf("the reader of one bucket has %v", one.has())
	}
}

func (w world) testRefusals(t *testing.T) {
	b := w.bucket("plain", "refusals")
	first := follow(t, w.c, b)
	at := first.sees(t, nil)
	first.stop()
	follow(t, w.c, w.c.Bucket("b")).endsWith(t, client.ErrPrecondition, "keeps no change feed")
	follow(t, w.c, w.c.Bucket("b"), client.InGroup("g")).endsWith(t, client.ErrPrecondition, "keeps no change feed")
	follow(t, w.c, b, client.InGroup("")).endsWith(t, client.ErrInvalid, "group")
	follow(t, w.c, b, client.InGroup("g"), client.From(at)).endsWith(t, client.ErrInvalid, "exclude each other")
	for _, other := range []*client.Bucket{w.bucket("plain", "other"), w.bucket("plain", ""), w.bucket("strict", "refusals")} {
		follow(t, w.c, other, client.From(at)).endsWith(t, client.ErrPrecondition, "another bucket")
	}

	// receive returns the first response of a stream.
	receive := func(ctx context.Context, from ...*ringdv1.FeedPosition) (*ringdv1.ChangesResponse, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		r := &ringdv1.ChangesRequest{BucketType: "plain", Bucket: []byte("refusals"), Positions: from, FromNow: true}
		stream, err := ringdv1.NewFeedsClient(w.c.Conn()).Changes(ctx, r)
		if err != nil {
			return nil, err
		}
		return stream.Recv()
	}
	var present *ringdv1.ChangesResponse
	retry(t, func(ctx context.Context) (err error) {
		present, err = receive(ctx)
		return err
	})
	for name, damage := range map[string]func(*ringdv1.FeedPosition){
		"a changed byte":    func(p *ringdv1.FeedPosition) { p.Token[1]++ },
		"a short token":     func(p *ringdv1.FeedPosition) { p.Token = p.Token[:3] },
		"another partition": func(p *ringdv1.FeedPosition) { p.Partition++ },
	} {
		p := proto.CloneOf(present.Positions[0])
		damage(p)
		retry(t, func(ctx context.Context) error {
			_, err := receive(ctx, p)
			if err == nil {
				t.Fatalf("a position with %s is accepted", name)
			}
			if status.Code(err) == codes.FailedPrecondition {
				return nil
			}
			return err
		})
	}
}

// One member does everything, because the others may hear of a change of the type later.
func (w world) testSwitchedOff(t *testing.T) {
	c := w.Member("m1").Client()
	b := c.BucketType("switched").Bucket("b")
	setRetention := func(d time.Duration) {
		retry(t, func(ctx context.Context) error {
			_, err := c.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "switched", FeedRetention: durationpb.New(d)}})
			return err
		})
	}
	alone, inGroup := follow(t, c, b), follow(t, c, b, client.InGroup("g"))
	at := alone.sees(t, nil)
	inGroup.sees(t, nil)
	setRetention(0)
	alone.endsWith(t, client.ErrPrecondition, "change feed")
	inGroup.endsWith(t, client.ErrPrecondition, "change feed")
	put(t, b, "meanwhile", "v")
	setRetention(time.Hour)
	follow(t, c, b, client.From(at)).endsWith(t, client.ErrPrecondition, "switched off")
	follow(t, c, b, client.InGroup("g"), client.FromNow()).endsWith(t, client.ErrPrecondition, "its feed was switched off")
	setRetention(0)
	retry(t, func(ctx context.Context) error {
		_, err := c.DeleteGroup(ctx, b, "g")
		return err
	})
	setRetention(time.Hour)
	follow(t, c, b, client.InGroup("g")).sees(t, states{"b/meanwhile": "written v"})
}

func (w world) testGroupShares(t *testing.T) {
	b := w.bucket("plain", "shared")
	first, second := follow(t, w.c, b, client.InGroup("g")), follow(t, w.Member("m2").Client(), b, client.InGroup("g"))
	round := 0
	retry(t, func(context.Context) error {
		first.sees(t, nil)
		second.sees(t, nil)
		round++
		want := putMany(t, b, fmt.Sprint(round))
		var ofFirst, ofSecond int
		retry(t, func(context.Context) error {
			one, two := first.has(), second.has()
			ofFirst, ofSecond = 0, 0
			for name, state := range want {
				if one[name] == state {
					ofFirst++
				}
				if two[name] == state {
					ofSecond++
				} else if one[name] != state {
					return fmt.Errorf("no reader has the last value of %s", name)
				}
			}
			return nil
		})
		if ofFirst == 0 || ofSecond == 0 || ofFirst+ofSecond != len(want) {
			return fmt.Errorf("the readers have got %d and %d of %d changes", ofFirst, ofSecond, len(want))
		}
		return nil
	})
	first.stop()
	second.sees(t, putMany(t, b, "last"))
}

func (w world) testGroupKeepsPositions(t *testing.T) {
	b := w.bucket("single", "kept")
	old := putMany(t, b, "old")
	// readUntil reads in a group until a key has a value, and returns the keys. It writes that value once it has caught up,
	// and breaks out of the loop without handling it.
	readUntil := func(group, key, value string) (keys []string) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		write := sync.OnceFunc(func() { put(t, b, key, value) })
		var last error
		for events, err := range w.c.Changes(ctx, b, client.InGroup(group)) {
			last = err
			for _, e := range events.Events {
				if keys = append(keys, e.Key); e.Key == key && string(e.Siblings[0].Value) == value {
					return keys
				}
			}
			if events.CaughtUp {
				write()
			}
		}
		t.Fatalf("the loop has ended with %v", last)
		return nil
	}
	// A member gives up storing positions after two seconds, and the next reader then gets changes again. So the test may
	// need several attempts. Each has a group of its own, because a write that was given up may still take effect.
	var group string
	attempt := 0
	retry(t, func(context.Context) error {
		attempt++
		group = fmt.Sprint("g", attempt)
		if keys := readUntil(group, "unhandled", group); len(keys) <= len(old) {
			t.Errorf("the first reader gets %v", keys)
		}
		f := follow(t, w.c, b, client.InGroup(group))
		f.sees(t, states{"kept/unhandled": "written " + group})
		if f.stop(); len(f.has()) > len(old)/2 {
			t.Logf("the next reader gets %d keys again", len(f.has()))
			return errors.New("the group keeps no positions")
		}
		return nil
	})

	retry(t, func(ctx context.Context) error {
		_, err := w.c.DeleteGroup(ctx, b, group)
		return err
	})
	follow(t, w.c, b, client.InGroup(group)).sees(t, old)
}

// The readers are connected to the member that stops. Each key gets ever higher numbers, which must come in order.
func (w world) testMemberStops(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := client.Dial(ctx, w.Addresses()...) // streams go to the first address
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	strict, plain := w.bucket("strict", "stop"), w.bucket("plain", "stop")
	ofStrict := follow(t, c, strict)
	ofPlain := []*follower{follow(t, c, plain), follow(t, c, plain, client.InGroup("g"))}
	for round := range 3 {
		value := fmt.Sprint(round)
		wantStrict, wantPlain := putMany(t, strict, value), putMany(t, plain, value)
		if round == 1 {
			must(t, w.Stop("m1"))
			continue
		}
		ofStrict.sees(t, wantStrict)
		for _, f := range ofPlain {
			f.await(t, wantPlain, func() bool { // an attempt that was under way may have left a sibling
				return !slices.ContainsFunc(slices.Collect(maps.Keys(wantPlain)), func(name string) bool { return !strings.HasSuffix(f.states[name], " "+value) })
			})
		}
	}
	ofStrict.stop()
	for name, values := range ofStrict.history {
		if !slices.IsSorted(values) {
			t.Errorf("the values of %s come as %v", name, values)
		}
	}
}
