package quorum_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// peers are members that are all up, but for those in down.
type peers struct {
	down string
	p95  time.Duration
	slow string // their reads take an hour
}

func has(names string, id ring.MemberID) bool { return slices.Contains([]byte(names), id[15]) }

func (p peers) Up(id ring.MemberID) bool { return !has(p.down, id) }
func (p peers) Latency(_ time.Time, id ring.MemberID) (mean, p95 time.Duration) {
	if has(p.slow, id) {
		return time.Hour, time.Hour
	}
	return time.Millisecond, p.p95
}

// agreedState has a partition that the members a, b and c own. The members d, e and f are no owners, l is
// leaving, x is permanently lost, and g is a gateway.
func agreedState(t *testing.T) *state.State {
	r, err := ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
	owned := make([][]ring.MemberID, r.Partitions())
	for p := range owned {
		owned[p] = []ring.MemberID{idOf("a"), idOf("b"), idOf("c")}
	}
	if r, err = r.WithSlots(ring.Epoch{Generation: 1, Number: 2}, owned); err != nil {
		t.Fatal(err)
	}
	clusterState := &state.State{Ring: r, Settings: state.DefaultSettings(), Members: make(map[ring.MemberID]state.Member)}
	clusterState.BucketTypes = map[string]replica.BucketType{testKey.Type: replica.NewBucketType(testKey.Type, 3)}
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "l", "x", "g"} {
		m := state.Member{ID: idOf(name), Name: name, Role: state.RoleStorage, Leaving: name == "l", Gone: name == "x"}
		if name == "g" {
			m.Role = state.RoleGateway
		}
		clusterState.Members[m.ID] = m
	}
	return clusterState
}

func names(ids []ring.MemberID) string {
	var b []byte
	for _, id := range ids {
		b = append(b, id[15])
	}
	slices.Sort(b)
	return string(b)
}

func ids(of []quorum.Candidate, accept func(quorum.Candidate) bool) []ring.MemberID {
	var out []ring.MemberID
	for _, c := range of {
		if accept(c) {
			out = append(out, c.ID)
		}
	}
	return out
}

func up(c quorum.Candidate) bool { return c.Up }

func viewFrom(t *testing.T, self string, p peers, change func(*quorum.ViewConfig), o replica.Options) quorum.View {
	t.Helper()
	c := quorum.ViewConfig{Self: idOf(self), Agreed: agreedState(t), Type: replica.NewBucketType("default", 3), Partition: 5, Peers: p, Now: start}
	if change != nil {
		change(&c)
	}
	c.Fallbacks = quorum.Fallbacks(c.Agreed, c.Partition, c.Type.N)
	v, err := quorum.NewView(c, o)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestViewNamesMembers(t *testing.T) {
	v := viewFrom(t, "d", peers{down: "abde"}, nil, replica.Options{})
	all := func(quorum.Candidate) bool { return true }
	if v.Owners[0].ID != idOf("a") || names(ids(v.Owners, all)) != "abc" || names(ids(v.Owners, up)) != "c" {
		t.Errorf("owners %+v, want a, b and c, of which c is up", v.Owners)
	}
	if names(ids(v.Fallbacks, all)) != "def" || names(ids(v.Fallbacks, up)) != "df" {
		t.Errorf("fallbacks %+v, want d, e and f, of which f and the member itself are up", v.Fallbacks)
	}
	if len(v.Copies) > 0 || v.Partition != 5 || v.Epoch != (ring.Epoch{Generation: 1, Number: 2}) {
		t.Errorf("copies %v, partition %d, epoch %v", v.Copies, v.Partition, v.Epoch)
	}
	if own := viewFrom(t, "a", peers{down: "a"}, nil, replica.Options{}).Owners[0]; !own.Up {
		t.Errorf("an owner does not count itself as up")
	}
}

// TestViewOfFewerOwners: a bucket type with a smaller n has further fallbacks.
func TestViewOfFewerOwners(t *testing.T) {
	v := viewFrom(t, "a", peers{}, func(c *quorum.ViewConfig) { c.Type = replica.NewBucketType("two", 2) }, replica.Options{})
	if len(v.Owners) != 2 || names(ids(v.Fallbacks, up)) != "cdef" {
		t.Errorf("owners %+v, fallbacks %+v", v.Owners, v.Fallbacks)
	}
}

func TestViewOfCopies(t *testing.T) {
	v := viewFrom(t, "a", peers{}, func(c *quorum.ViewConfig) { c.Type = replica.NewBucketTypeEverywhere("all", 3) }, replica.Options{})
	if names(v.Copies) != "def" {
		t.Errorf("copies at %v, want all members that store data and are no owners", v.Copies)
	}
}

func TestViewDeadline(t *testing.T) {
	client := start.Add(2 * time.Second)
	until := func(c *quorum.ViewConfig) { c.Deadline = client }
	for _, c := range []struct {
		timeout time.Duration
		change  func(*quorum.ViewConfig)
		want    time.Time
	}{
		{0, nil, start.Add(replica.DefaultTimeout)},
		{0, until, client},
		{time.Second, until, start.Add(time.Second)},
	} {
		if v := viewFrom(t, "a", peers{}, c.change, replica.Options{Timeout: c.timeout}); !v.Deadline.Equal(c.want) {
			t.Errorf("timeout %v: deadline %v, want %v", c.timeout, v.Deadline, c.want)
		}
	}
}

func TestViewHedges(t *testing.T) {
	for p95, want := range map[time.Duration]time.Duration{0: 0, time.Microsecond: time.Millisecond, time.Second: 2 * time.Second} {
		if v := viewFrom(t, "a", peers{p95: p95}, nil, replica.Options{}); v.HedgeAfter != want {
			t.Errorf("reads take %v: hedged after %v, want %v", p95, v.HedgeAfter, want)
		}
	}
}

func TestHedgeDelayFollowsTheOwnersThatAreNeeded(t *testing.T) {
	for _, self := range []string{"a", "g"} {
		for slow, want := range map[string]time.Duration{"b": 2 * time.Second, "bc": 2 * time.Hour} {
			v := viewFrom(t, self, peers{p95: time.Second, slow: slow}, nil, replica.Options{})
			wantSame(t, "at "+self+", with slow "+slow, v.HedgeAfter, want)
		}
	}
}

// Each setting reaches its own field of the view, and options that the bucket type does not allow are refused.
func TestViewHasTheSettings(t *testing.T) {
	v := viewFrom(t, "a", peers{}, func(c *quorum.ViewConfig) {
		c.Agreed.Settings = state.Settings{ReadAfter: 1, SloppyAfter: 2, SiblingsMax: 3, ObjectBytesMax: 4, ValueBytesMax: 5}
		c.ClockBehind = 6
		if _, err := quorum.NewView(*c, replica.Options{Timeout: -1}); replica.KindOf(err) != replica.KindInvalid {
			t.Errorf("a negative timeout: %v", err)
		}
	}, replica.Options{})
	wantSame(t, "the view", []any{v.ReadAfter, v.SloppyAfter, v.SiblingsMax, v.ObjectBytesMax, v.ValueBytesMax, v.ClockBehind, v.Owners[1].Latency}, "[1ns 2ns 3 4 5 6ns 1ms]")
}

// A partition with one owner waits for two more.
func TestViewDuringARaise(t *testing.T) {
	r, _ := ring.New(ring.Config{Partitions: 8, Replicas: 1})
	r, _ = r.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slices.Repeat([][]ring.MemberID{{idOf("a")}}, 8))
	r, _ = r.WithReplicas(ring.Epoch{Generation: 1, Number: 2}, 3)
	var config *quorum.ViewConfig
	raised := func(c *quorum.ViewConfig) { c.Agreed.Ring, config = r, c }
	v := viewFrom(t, "d", peers{}, raised, replica.Options{W: replica.All})
	if q := v.Quorums; q.R != 1 || q.W != 1 || v.Class != 1 {
		t.Errorf("class %d, %+v", v.Class, q)
	}
	for count, want := range map[replica.Count]replica.Kind{2: replica.KindUnavailable, 4: replica.KindInvalid} {
		if _, err := quorum.NewView(*config, replica.Options{R: count}); replica.KindOf(err) != want {
			t.Errorf("r=%v: got %v, want %v", count, err, want)
		}
	}
}

func TestViewOfALargeClusterHasTheFirstFallbacks(t *testing.T) {
	c := quorum.ViewConfig{Self: idOf("a"), Agreed: agreedState(t), Type: replica.NewBucketType("default", 3), Peers: peers{down: "ABD"}, Now: start}
	for name := 'A'; name <= 'Z'; name++ {
		c.Fallbacks = append(c.Fallbacks, idOf(string(name)))
	}
	v, err := quorum.NewView(c, replica.Options{})
	if got := names(ids(v.Fallbacks, up)); err != nil || got != "CEFGHIJK" {
		t.Errorf("got %s, %v", got, err)
	}
}
