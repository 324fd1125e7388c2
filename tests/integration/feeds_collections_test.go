package integration

import (
	"context"
	"fmt"
	"maps"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func (w world) testCollection(t *testing.T) {
	b, alice := w.bucket("history", "b"), client.OfCollection("alice")
	write := func(value string) states {
		for i := range 24 { // some of these are in the partition of alice
			put(t, b, fmt.Sprint("alice", i, "::1"), value)
		}
		put(t, w.bucket("history", "other"), "alice::1", value)
		want := make(states)
		for _, key := range []string{"alice", "alice::1", "alice::2::3"} {
			put(t, b, key, value)
			want["b/"+key] = "written " + value
		}
		return want
	}
	seesOnly := func(f *follower, want states) client.Position {
		t.Helper()
		at := f.sees(t, want)
		if !maps.Equal(f.has(), want) || len(at.String()) > 200 {
			t.Errorf("the reader has %v, want %v; its position is %s", f.has(), want, at)
		}
		return at
	}
	old := write("old")
	start, now := follow(t, w.c, b, alice), follow(t, w.Member("m2").Client(), b, alice, client.FromNow())
	at := seesOnly(start, old)
	seesOnly(now, nil)
	want := write("new")
	for _, f := range []*follower{start, now, follow(t, w.Member("m3").Client(), b, client.OfCollection("alice::"), client.From(at))} {
		seesOnly(f, want)
	}

	_, ofBucket := w.readOnce(t, b)
	for _, opts := range [][]client.ChangesOption{{client.From(at)}, {client.From(at), client.OfCollection("bob")}, {client.From(ofBucket), alice}} {
		follow(t, w.c, b, opts...).endsWith(t, client.ErrPrecondition, "another bucket or collection")
	}
	follow(t, w.c, b, client.OfCollection("alice::1")).endsWith(t, client.ErrInvalid, `use "alice::"`)
	follow(t, w.c, b, client.OfCollection("")).endsWith(t, client.ErrInvalid, "is empty")
	follow(t, w.c, b, alice, client.InGroup("g")).endsWith(t, client.ErrInvalid, "exclude each other")
	follow(t, w.c, w.bucket("history", ""), alice).endsWith(t, client.ErrInvalid, "needs a bucket")
	follow(t, w.c, w.bucket("plain", "b"), alice).endsWith(t, client.ErrInvalid, "no separator")
}

// A zero byte is escaped in the stored keys of a data type.
func (w world) testCollectionOfSets(t *testing.T) {
	b := w.bucket("tags", "b")
	add := func(key string) {
		retry(t, func(ctx context.Context) error {
			return b.Update(ctx, key, []client.Change{client.Add("x/y")}, atOwners)
		})
	}
	add("a\x00b/1")
	f := follow(t, w.c, b, client.OfCollection("a\x00b"))
	f.sees(t, states{"b/a\x00b/1": "changed"})
	add("a\x00b")
	f.sees(t, states{"b/a\x00b": "changed"})
}

// One connection has no room for so many streams.
func (w world) testManyReadersOfOneClient(t *testing.T) {
	b := w.bucket("history", "many")
	var all []*follower
	for range 520 {
		all = append(all, follow(t, w.c, b, client.OfCollection("c")))
	}
	put(t, b, "c::k", "v")
	for _, f := range all {
		f.sees(t, states{"many/c::k": "written v"})
	}
	retry(t, func(ctx context.Context) error {
		_, err := ringdv1.NewAdminClient(w.c.Conn()).Status(ctx, new(ringdv1.StatusRequest))
		return err
	})
}
