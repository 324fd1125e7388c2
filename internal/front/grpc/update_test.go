package grpc

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// sets is a member that reaches only fallbacks, which have no data.
type sets struct{ baseMember }

var setType = replica.BucketType{Name: "sets", Data: replica.DataType{Kind: crdt.Set}}

func (sets) State() *state.State {
	return &state.State{
		Settings: state.DefaultSettings(), Ring: ownedRing,
		BucketTypes: map[string]replica.BucketType{"sets": setType, "default": replica.NewBucketType("default", 3)},
	}
}

// ownedRing is a ring whose partitions have owners.
var ownedRing = must(must(ring.New(ring.Config{Seed: 1, Partitions: 8, Replicas: 1})).
	WithSlots(ring.Epoch{Generation: 1, Number: 9}, slices.Repeat([][]ring.MemberID{{idOf("a")}}, 8)))

func (sets) ContextKey() causal.ContextKey { return causal.NewContextKey(nil) }

func (sets) BucketType(context.Context, string) (replica.BucketType, error) { return setType, nil }

func (sets) Get(_ context.Context, g replica.Get) (quorum.Result, error) {
	if g.Options.Sloppy == replica.Off {
		return quorum.Result{}, replica.Errorf(replica.KindUnavailable, "no owner can be reached")
	}
	return quorum.Result{}, nil
}

// A strict removal without a context must ask the owners. It does not succeed because fallbacks have nothing to
// remove.
func TestStrictRemovalLooksStrictly(t *testing.T) {
	remove := &ringdv1.UpdateRequest{
		Key:     &ringdv1.Key{BucketType: "sets", Bucket: []byte("b"), Key: []byte("k")},
		Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Remove{Remove: []byte("e")}}},
	}
	s := dataTypesOf(newKV(sets{}, admitAll{}))
	if _, err := s.Update(t.Context(), remove); err != nil {
		t.Errorf("a removal that may be sloppy: %v", err)
	}
	remove.Options = &ringdv1.WriteOptions{Sloppy: new(bool)}
	if _, err := s.Update(t.Context(), remove); err == nil {
		t.Error("a strict removal is acknowledged, and no owner was asked")
	}
}

// setField is a field of a map in text format, and setPath is its translation.
const setField = ` fields{kind:DATA_KIND_SET name:"s"} `

var setPath = []crdt.Field{{Kind: crdt.Set, Name: "s"}}

func partKey(bucketType string, p crdt.Part) replica.Key {
	return replica.Key{Type: bucketType, Bucket: "b", Key: p.Name("k")}
}

func elementPart(name string, path ...crdt.Field) crdt.Part {
	return crdt.Part{Fields: path, Member: &crdt.Member{Name: name}}
}

// The changes of an update become one write. The last change of an element counts, and only additions expire.
// A removal is written even if the read found only a context: an earlier removal may have reached a single owner.
func TestUpdateIsOneWrite(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		f.setType("map", func(b *replica.BucketType) { b.DefaultTTL = time.Second + 1 })
		expiry := time.Now().UnixMilli() + 1001
		key := func(name string) replica.Key { return partKey("map", elementPart(name, setPath...)) }
		changes := ""
		for _, c := range []string{`remove:"a"`, `add:"b"`, `add:"a"`, `remove:"b"`, `remove:"c"` + f.sealed(key("c"), clientContext), `add:"d"`} {
			changes += "changes{" + setField + c + "}"
		}
		wantMessage(t, ask(requestFor("update", "map", writeFields+changes)), "update{}")
		f.wantCalls(
			replica.Get{Key: key("b"), Options: replica.Options{R: 3, Sloppy: replica.Off, Timeout: writeOptions.Timeout}},
			replica.Write{Key: key("a"), Change: crdt.Assign, Expiry: expiry, Request: requestID, Options: writeOptions, Also: []replica.Write{
				{Key: key("b"), Change: crdt.Assign, Delete: true, Context: storedContext},
				{Key: key("c"), Change: crdt.Assign, Delete: true, Context: clientContext},
				{Key: key("d"), Change: crdt.Assign, Expiry: expiry},
			}},
		)
	})
}

// The removal of an element that never existed is left out. The rest of the update keeps its request id.
func TestRemovalOfUnknownElement(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.result = quorum.Result{}
		f.ask(requestFor("update", "set", idField+`changes{remove:"a"} changes{add:"b"}`))
		f.wantCalls(
			replica.Get{Key: partKey("set", elementPart("a")), Options: replica.Options{R: replica.Quorum}},
			replica.Write{Key: partKey("set", elementPart("b")), Change: crdt.Assign, Request: requestID},
		)
	})
}

// Each kind of change becomes the write that its data type needs, without a read.
func TestWritesOfChanges(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		strict, three := replica.Options{Sloppy: replica.Off}, crdt.AppendDelta(nil, 3)
		a, counter := partKey("set", elementPart("a")), partKey("counter", crdt.Part{})
		const increments = "changes{increment:5} changes{increment:-2}"
		for _, c := range []struct {
			fields string
			want   replica.Write
		}{
			{increments, replica.Write{Key: counter, Change: crdt.Increment, Value: three}},
			{"changes{increment:0}", replica.Write{Key: counter, Change: crdt.Increment, Value: crdt.AppendDelta(nil, 0)}},
			{exactlyOnce + increments, replica.Write{Key: partKey("counter", crdt.Record(requestID)), Change: crdt.Assign, Value: three, Once: true, Options: strict}},
			{`changes{assign:"v"}`, replica.Write{Key: partKey("register", crdt.Part{}), Change: crdt.Assign, Value: []byte("v")}},
			{exactlyOnce + "changes{enable:true}", replica.Write{Key: partKey("flag", crdt.Part{}), Change: crdt.Assign, Value: crdt.Enabled, Once: true, Options: strict}},
			{exactlyOnce + `changes{remove:"a"` + f.sealed(a, clientContext) + "}", replica.Write{Key: a, Change: crdt.Assign, Delete: true, Context: clientContext, Once: true, Options: strict}},
			{exactlyOnce + `changes{observe:"a"}`, replica.Write{Key: partKey("hll", crdt.Part{}), Change: crdt.Observe, Value: must(crdt.Sketch(10, [][]byte{{'a'}})), Once: true, Options: strict}},
		} {
			f.ask(requestFor("update", c.want.Key.Type, idField+c.fields))
			c.want.Request = requestID
			f.wantCalls(c.want)
		}
		f.ask(requestFor("update", "hll", `changes{observe:"a"} changes{observe:"b"}`))
		f.parts = []quorum.Part{partOf(crdt.Part{}, f.calls[0].(replica.Write).Value)}
		equal(t, "cardinality", f.ask(requestFor("fetch", "hll", "")).GetFetch().Entries[0].GetCardinality(), 2)
	})
}

// The flag value that loses conflicts is written with the context of a read, so that it replaces the other value.
func TestLosingFlagValueReadsFirst(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for _, disableWins := range []bool{false, true} {
			f.setType("flag", func(b *replica.BucketType) { b.Data.DisableWins = disableWins })
			for enable, value := range map[bool][]byte{false: crdt.Disabled, true: crdt.Enabled} {
				f.ask(requestFor("update", "flag", fmt.Sprintf("changes{enable:%t}", enable)))
				w := f.calls[len(f.calls)-1].(replica.Write)
				equal(t, "value", w.Value, value)
				equal(t, "has a context", !w.Context.Empty(), enable == disableWins)
			}
		}
	})
}

// Each data type accepts only its own changes.
func TestChangesFitTheirTypes(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for change, types := range map[string][]string{
			"increment:1": {"counter"}, `add:"a"`: {"set", "growset"}, `remove:"a"`: {"set"},
			`assign:"a"`: {"register"}, "enable:true": {"flag"}, `observe:"a"`: {"hll"},
		} {
			for name := range dataKinds {
				if r := requestFor("update", name, "changes{"+change+"}"); slices.Contains(types, name) {
					equal(t, r, f.ask(r).GetError(), nil)
				} else {
					f.wantInvalid("changes", r)
				}
			}
		}
	})
}
