package grpc

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// pages is a member that returns the given pages of parts in order, whatever it is asked for. After the last one
// it fails.
type pages struct {
	sets
	kind  crdt.Kind
	pages []quorum.Parts
	// folded is the sum of a counter's records as it is by now.
	folded causal.Object
	writes int
}

func (m *pages) State() *state.State {
	return &state.State{Settings: state.DefaultSettings(), Ring: ownedRing}
}

func (m *pages) BucketType(context.Context, string) (replica.BucketType, error) {
	t := replica.NewBucketType("t", 3)
	t.Data.Kind = m.kind
	return t, nil
}

func (m *pages) Parts(_ context.Context, ask replica.Parts, _ replica.Options) (quorum.Parts, error) {
	if ask.Latest {
		return quorum.Parts{}, nil // as if an owner ran release 0.8, so that all pages are read
	}
	if len(m.pages) == 0 || ask.Limit <= 0 {
		return quorum.Parts{}, replica.Errorf(replica.KindUnavailable, "1 of 2 owners answered")
	}
	page := m.pages[0]
	m.pages = m.pages[1:]
	return page, nil
}

func (m *pages) Get(context.Context, replica.Get) (quorum.Result, error) {
	return quorum.Result{Object: m.folded}, nil
}

func (m *pages) Write(context.Context, replica.Write) (quorum.Result, error) {
	m.writes++
	return quorum.Result{}, nil
}

var typed = &ringdv1.Key{BucketType: "t", Bucket: []byte("b"), Key: []byte("k")}

func partOf(p crdt.Part, value []byte) quorum.Part {
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: value, ValueSize: len(value)}
	return quorum.Part{Name: p.Name("k"), Object: causal.Write(causal.Object{}, causal.Context{}, s)}
}

func element(name string) quorum.Part {
	return partOf(crdt.Part{Member: &crdt.Member{Name: name}}, nil)
}

// TestPageOfOwnersThatDiffer: together they have more elements than each was asked for. None is
// left out, and none comes twice.
func TestPageOfOwnersThatDiffer(t *testing.T) {
	all := []quorum.Part{element("a"), element("b"), element("c"), element("d")}
	m := &pages{kind: crdt.Set, pages: []quorum.Parts{{Parts: all, Through: all[3].Name}}}
	s := dataTypesOf(newKV(m, admitAll{}))
	first, err := s.Fetch(t.Context(), &ringdv1.FetchRequest{Key: typed, Limit: 3})
	if err != nil || len(first.Entries) != 3 {
		t.Fatalf("%v, %v", first, err)
	}
	if want := []byte(all[2].Name); !slices.Equal(first.Cursor, want) {
		t.Errorf("it goes on behind %q, want %q", first.Cursor, want)
	}
}

// TestCountByPages: a set that takes too long to count at once is counted piece by piece. A request without a
// limit counts all of it.
func TestCountByPages(t *testing.T) {
	a, b, c := element("a"), element("b"), element("c")
	for _, limit := range []uint32{0, 2} {
		m := &pages{kind: crdt.Set, pages: []quorum.Parts{{Parts: []quorum.Part{a, b}, Through: b.Name}, {Parts: []quorum.Part{c}, Done: true}}}
		s := dataTypesOf(newKV(m, admitAll{}))
		var counted []uint64
		for ask := (&ringdv1.FetchRequest{Key: typed, CountOnly: true, Limit: limit}); ; {
			r, err := s.Fetch(t.Context(), ask)
			if err != nil {
				t.Fatal(err)
			}
			counted = append(counted, r.Count)
			if ask.Cursor = r.Cursor; len(ask.Cursor) == 0 {
				break
			}
		}
		if want := map[uint32][]uint64{0: {3}, 2: {2, 1}}[limit]; !slices.Equal(counted, want) {
			t.Errorf("with a limit of %d: %v, want %v", limit, counted, want)
		}
	}
}

// TestClearThatBreaksOff says that a part may be gone.
func TestClearThatBreaksOff(t *testing.T) {
	e := element("a")
	m := &pages{kind: crdt.Set, pages: []quorum.Parts{{Parts: []quorum.Part{e}, Through: e.Name}}}
	clearing := &ringdv1.UpdateRequest{Key: typed, Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Clear{Clear: true}}}}
	_, err := dataTypesOf(newKV(m, admitAll{})).Update(t.Context(), clearing)
	if d := detailOf(err); m.writes != 1 || !d.MaybeApplied {
		t.Errorf("after %d writes: %v", m.writes, d)
	}
	if _, err = dataTypesOf(newKV(m, admitAll{})).Update(t.Context(), clearing); detailOf(err).MaybeApplied {
		t.Errorf("nothing was written: %v", err)
	}
}

// sluggish is a member that takes two seconds for each page.
type sluggish struct{ pages }

func (m *sluggish) Parts(ctx context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	time.Sleep(2 * time.Second)
	if err := ctx.Err(); err != nil {
		return quorum.Parts{}, replica.Errorf(replica.KindUnknown, "%v", err)
	}
	return m.pages.Parts(ctx, ask, o)
}

// TestClearByPieces: an object that takes longer to clear than one request may is cleared by several.
func TestClearByPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		m := &sluggish{pages{kind: crdt.Set}}
		for _, name := range []string{"a", "b", "c", "d"} {
			e := element(name)
			m.pages.pages = append(m.pages.pages, quorum.Parts{Parts: []quorum.Part{e}, Through: e.Name, Done: name == "d"})
		}
		kv := newKV(m, admitAll{})
		requests := 0
		for cursor := []byte{}; requests == 0 || len(cursor) > 0; requests++ {
			r, err := dataTypesOf(kv).Update(t.Context(), &ringdv1.UpdateRequest{
				Key: typed, Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Clear{Clear: true}}}, Cursor: cursor,
			})
			if err != nil {
				t.Fatal(err)
			}
			cursor = r.Cursor
		}
		if m.writes != 4 || requests != 4 {
			t.Errorf("%d elements were removed by %d requests", m.writes, requests)
		}
	})
}

// TestCounterSummedUpMeanwhile: records were summed up, and are gone, between two pages.
func TestCounterSummedUpMeanwhile(t *testing.T) {
	began := time.UnixMilli(1_700_000_000_000)
	record := func(ms int, n int64) quorum.Part {
		id := causal.NewRequestID(began.Add(time.Duration(ms)*time.Millisecond), [10]byte{})
		return partOf(crdt.Record(id), crdt.AppendDelta(nil, n))
	}
	first, second, third := record(1, 1), record(2, 10), record(3, 100)
	folded := partOf(crdt.Folded(), crdt.FoldedUp{UpTo: began.Add(2 * time.Millisecond), Sum: 11}.Append(nil))
	m := &pages{kind: crdt.Counter, folded: folded.Object, pages: []quorum.Parts{
		{Parts: []quorum.Part{first}, Through: first.Name},
		{Parts: []quorum.Part{third}, Done: true}, // the second is in the sum by now
		{Parts: []quorum.Part{folded}, Through: second.Name},
		{Parts: []quorum.Part{third}, Done: true},
	}}
	got, err := dataTypesOf(newKV(m, admitAll{})).Fetch(t.Context(), &ringdv1.FetchRequest{Key: typed})
	if err != nil || got.Entries[0].GetCounter() != 111 {
		t.Errorf("it counts %v, %v, want 111", got, err)
	}
}

// TestCounterOfSeveralPages: nothing was summed up yet. It is read once.
func TestCounterOfSeveralPages(t *testing.T) {
	record := func(ms int64, n int64) quorum.Part {
		return partOf(crdt.Record(causal.NewRequestID(time.UnixMilli(ms), [10]byte{})), crdt.AppendDelta(nil, n))
	}
	first, second := record(1_700_000_000_001, 1), record(1_700_000_000_002, 10)
	m := &pages{kind: crdt.Counter, pages: []quorum.Parts{
		{Parts: []quorum.Part{first}, Through: first.Name},
		{Parts: []quorum.Part{second}, Done: true},
	}}
	got, err := dataTypesOf(newKV(m, admitAll{})).Fetch(t.Context(), &ringdv1.FetchRequest{Key: typed})
	if err != nil || got.Entries[0].GetCounter() != 11 {
		t.Errorf("it counts %v, %v, want 11", got, err)
	}
}

// All siblings of a counter count until the last one expires, even siblings with the same request id.
func TestCounterOfTwinsAndExpired(t *testing.T) {
	sum := func(actor causal.Actor, n int64, expiry time.Duration) causal.Sibling {
		value := crdt.Sum{}.Add(causal.Dot{Actor: actor, Counter: 1}, n).Append(nil)
		return causal.Sibling{
			Dot: causal.Dot{Actor: actor, Counter: 1}, Value: value, ValueSize: len(value),
			Request: causal.RequestID{7}, Expiry: clock.Now().Add(expiry).UnixMilli(),
		}
	}
	fetch := func(siblings ...causal.Sibling) int64 {
		part := quorum.Part{Name: crdt.Part{}.Name("k")}
		for _, s := range siblings {
			part.Object = causal.Write(part.Object, causal.Context{}, s)
		}
		m := &pages{kind: crdt.Counter, pages: []quorum.Parts{{Parts: []quorum.Part{part}, Done: true}}}
		got, err := dataTypesOf(newKV(m, admitAll{})).Fetch(t.Context(), &ringdv1.FetchRequest{Key: typed})
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Entries) == 0 {
			return 0
		}
		return got.Entries[0].GetCounter()
	}
	if got := fetch(sum(1, 1, time.Hour), sum(2, 100, -time.Hour)); got != 101 {
		t.Errorf("it counts %d, want 101", got)
	}
	if got := fetch(sum(1, 1, -time.Hour), sum(2, 100, -time.Hour)); got != 0 {
		t.Errorf("it counts %d after all has expired", got)
	}
}

// TestCounterBeyondItsRange: on each side of a cut network, the increments fit into the range of a counter, but
// their sum does not. The count stays readable, and no client gets a wrong number.
func TestCounterBeyondItsRange(t *testing.T) {
	const most = math.MaxInt64
	part := func(p crdt.Part) quorum.Part {
		part := quorum.Part{Name: p.Name("k")}
		for actor := range causal.Actor(2) {
			d := causal.Dot{Actor: actor + 1, Counter: 1}
			value := crdt.Sum{}.Add(d, most).Append(nil)
			part.Object = causal.Write(part.Object, causal.Context{}, causal.Sibling{Dot: d, Value: value, ValueSize: len(value)})
		}
		return part
	}
	fetch := func(kind crdt.Kind, wide bool, parts ...quorum.Part) (*ringdv1.FetchResponse, error) {
		m := &pages{kind: kind, pages: []quorum.Parts{{Parts: parts, Done: true}}}
		return dataTypesOf(newKV(m, admitAll{})).Fetch(t.Context(), &ringdv1.FetchRequest{Key: typed, WideCounters: wide})
	}
	record := func(n int64) quorum.Part {
		return partOf(crdt.Record(causal.NewRequestID(time.UnixMilli(1), [10]byte{})), crdt.AppendDelta(nil, n))
	}
	whole, field := part(crdt.Part{}), part(crdt.Part{Fields: []crdt.Field{{Kind: crdt.Counter, Name: "f"}}})
	for _, c := range []struct {
		name  string
		kind  crdt.Kind
		parts []quorum.Part
		want  string
	}{
		{"a counter", crdt.Counter, []quorum.Part{whole}, "18446744073709551614"},
		{"with records", crdt.Counter, []quorum.Part{whole, record(2)}, "18446744073709551616"},
		{"a counter in a map", crdt.Map, []quorum.Part{field}, "18446744073709551614"},
	} {
		if got, err := fetch(c.kind, true, c.parts...); err != nil || got.Entries[0].GetWideCounter() != c.want {
			t.Errorf("%s is at %v, %v; want %s", c.name, got, err, c.want)
		}
		if got, err := fetch(c.kind, false, c.parts...); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, for a client that reads int64s only: %v, %v", c.name, got, err)
		}
	}
	if got, err := fetch(crdt.Counter, false, whole, record(-most)); err != nil || got.Entries[0].GetCounter() != most {
		t.Errorf("records that take it back: %v, %v", got, err)
	}
}

// TestIncrementsThatAddUpToTooMuch in one request are refused.
func TestIncrementsThatAddUpToTooMuch(t *testing.T) {
	m := &pages{kind: crdt.Counter}
	for _, changes := range [][]int64{{math.MaxInt64}, {math.MinInt64}, {crdt.DeltaMax, math.MaxInt64}, {-crdt.DeltaMax, math.MinInt64}, {crdt.DeltaMax, 1}} {
		r := &ringdv1.UpdateRequest{Key: typed}
		for _, n := range changes {
			r.Changes = append(r.Changes, &ringdv1.Change{Change: &ringdv1.Change_Increment{Increment: n}})
		}
		if _, err := dataTypesOf(newKV(m, admitAll{})).Update(t.Context(), r); detailOf(err).Field != "changes" || m.writes > 0 {
			t.Errorf("%d: %v, after %d writes", changes, err, m.writes)
		}
	}
}
