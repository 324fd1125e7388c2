package e2e

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

func TestConditionalWrites(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	createType(t, proctest.Admin(t, cluster.Members[0]), &ringdv1.BucketType{Name: "strict", Strict: true})
	createType(t, proctest.Admin(t, cluster.Members[0]), &ringdv1.BucketType{Name: "latest", LastWriteWins: new(true)})
	strict := cluster.Client().BucketType("strict")
	for bucketType, winners := range map[string]int{"strict": 1, "default": 0, "latest": 0} {
		t.Run("claims in "+bucketType, func(t *testing.T) { raceOfClaims(t, cluster, bucketType, winners) })
		t.Run("renewals in "+bucketType, func(t *testing.T) { renewalsBesideALogout(t, cluster, bucketType) })
	}
	t.Run("delete", func(t *testing.T) { deleteAndCreate(t, cluster) })
	t.Run("delete siblings", func(t *testing.T) { deleteSiblings(t, cluster) })
	t.Run("client", func(t *testing.T) { conditionsOfClient(t, strict.Bucket("client")) })
	t.Run("still absent", func(t *testing.T) { stillAbsent(t, strict.Bucket("absent")) })
	t.Run("equal siblings", func(t *testing.T) { equalSiblings(t, cluster) })
	t.Run("overwrite", func(t *testing.T) { overwrite(t, cluster.Client().Bucket("overwritten")) })
}

func mustPut(t *testing.T, kv ringdv1.KVClient, r *ringdv1.PutRequest) *ringdv1.PutResponse {
	t.Helper()
	w, err := kv.Put(within(t), r)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func mustHold(t *testing.T, kv ringdv1.KVClient, k string, want ...string) *ringdv1.GetResponse {
	t.Helper()
	r := get(t, kv, k)
	if values := valuesOf(r); !slices.Equal(values, want) || r.Found != (len(want) > 0) {
		t.Errorf("%s: found %v, %q, want %q", k, r.Found, values, want)
	}
	return r
}

var precondition = refusal{code: codes.FailedPrecondition}

// raceOfClaims has many clients write one key at all members at once, if it is absent and if it is
// unchanged. A type that can't keep a condition has to refuse it.
func raceOfClaims(t *testing.T, cluster *proctest.Cluster, bucketType string, winners int) {
	const writers = 32
	kv := proctest.KV(t, cluster.Members[0])
	taken := keyIn(bucketType, "race", "taken")
	read := mustPut(t, kv, &ringdv1.PutRequest{Key: taken}).Context
	for _, ask := range []*ringdv1.PutRequest{
		{Key: keyIn(bucketType, "race", "free"), IfAbsent: true},
		{Key: taken, IfMatch: true, Context: read},
	} {
		var running sync.WaitGroup
		var won atomic.Int32
		for i := range writers {
			at := proctest.KV(t, cluster.Members[i%len(cluster.Members)])
			running.Go(func() {
				switch _, err := at.Put(within(t), ask); {
				case err == nil:
					won.Add(1)
				case winners == 0:
					invalid("bucket_type", "use a strict bucket type").check(t, err)
				case status.Code(err) != codes.FailedPrecondition:
					t.Errorf("a write that lost: %v", err)
				}
			})
		}
		running.Wait()
		if int(won.Load()) != winners {
			t.Errorf("%d writes of %s have succeeded, want %d", won.Load(), ask.Key.Key, winners)
		}
	}
}

// renewalsBesideALogout renews sessions at two members while a third deletes them. In whichever order
// these requests take effect, the session is gone in the end.
func renewalsBesideALogout(t *testing.T, cluster *proctest.Cluster, bucketType string) {
	kv, other := proctest.KV(t, cluster.Members[0]), proctest.KV(t, cluster.Members[1])
	values := ringdv1.NewValuesClient(proctest.Conn(t, cluster.Members[2]))
	hour := durationpb.New(time.Hour)
	check := func(err error) {
		if bucketType != "strict" {
			invalid("bucket_type", "use a strict bucket type").check(t, err)
		} else if err != nil {
			precondition.check(t, err)
		}
	}
	for i := range 20 {
		k := keyIn(bucketType, "sessions", fmt.Sprint(i))
		mustPut(t, kv, &ringdv1.PutRequest{Key: k, Ttl: hour})
		var running sync.WaitGroup
		running.Go(func() {
			_, err := values.Expire(within(t), &ringdv1.ExpireRequest{Key: k, Ttl: hour})
			check(err)
		})
		running.Go(func() {
			_, err := other.Put(within(t), &ringdv1.PutRequest{Key: k, Ttl: hour, IfMatch: true, Context: []byte(ringdv1.AnyValue)})
			check(err)
		})
		_, errDelete := kv.Delete(within(t), &ringdv1.DeleteRequest{Key: k})
		running.Wait()
		r, errGet := kv.Get(within(t), &ringdv1.GetRequest{Key: k})
		if err := errors.Join(errDelete, errGet); err != nil || r.Found {
			t.Fatalf("after its logout, the session has %v, %v", r, err)
		}
	}
}

func deleteAndCreate(t *testing.T, cluster *proctest.Cluster) {
	one, two := proctest.KV(t, cluster.Members[0]), proctest.KV(t, cluster.Members[1])
	if _, err := one.Delete(within(t), &ringdv1.DeleteRequest{Key: key("never")}); err != nil {
		t.Fatal(err)
	}
	if r := mustHold(t, two, "never"); len(r.Context) > 0 {
		t.Errorf("the deletion of nothing left %v", r)
	}
	mustPut(t, one, &ringdv1.PutRequest{Key: key("del"), Value: []byte("old")})
	read := mustHold(t, two, "del", "old")
	if _, err := two.Delete(within(t), &ringdv1.DeleteRequest{Key: key("del"), Context: read.Context}); err != nil {
		t.Fatal(err)
	}
	for _, m := range cluster.Members {
		if gone := mustHold(t, proctest.KV(t, m), "del"); len(gone.Context) == 0 {
			t.Errorf("%s: a deleted key comes without a context", m.Name)
		}
	}
	gone := mustHold(t, one, "del")
	mustPut(t, one, &ringdv1.PutRequest{Key: key("del"), Value: []byte("new"), Context: gone.Context})
	mustHold(t, two, "del", "new")

	// A write that does not say what it replaces still replaces a deletion: there
	// is no value that could be lost.
	if _, err := one.Delete(within(t), &ringdv1.DeleteRequest{Key: key("del")}); err != nil {
		t.Fatal(err)
	}
	mustHold(t, two, "del")
	mustPut(t, two, &ringdv1.PutRequest{Key: key("del"), Value: []byte("newer")})
	both := mustHold(t, one, "del", "newer")
	mustPut(t, one, &ringdv1.PutRequest{Key: key("del"), Value: []byte("newest"), Context: both.Context})
	mustHold(t, two, "del", "newest")
}

// liveValues are the values of r that are no deletions.
func liveValues(r *ringdv1.GetResponse) []string {
	var out []string
	for _, s := range r.Siblings {
		if !s.Tombstone {
			out = append(out, string(s.Value))
		}
	}
	slices.Sort(out)
	return out
}

func deleteSiblings(t *testing.T, cluster *proctest.Cluster) {
	var kvs []ringdv1.KVClient
	for _, m := range cluster.Members {
		kvs = append(kvs, proctest.KV(t, m))
	}
	for i, kv := range kvs {
		mustPut(t, kv, &ringdv1.PutRequest{Key: key("sib"), Value: fmt.Append(nil, i)})
	}
	read := mustHold(t, kvs[0], "sib", "0", "1", "2")
	mustPut(t, kvs[1], &ringdv1.PutRequest{Key: key("sib"), Value: []byte("unseen")})
	// A deletion takes away what it saw.
	if _, err := kvs[2].Delete(within(t), &ringdv1.DeleteRequest{Key: key("sib"), Context: read.Context}); err != nil {
		t.Fatal(err)
	}
	r := get(t, kvs[0], "sib")
	if live := liveValues(r); !r.Found || !slices.Equal(live, []string{"unseen"}) || len(r.Siblings) > 2 {
		t.Errorf("after a deletion that did not see one sibling: %v", r)
	}
	mustPut(t, kvs[0], &ringdv1.PutRequest{Key: key("sib"), Value: []byte("another")})
	if _, err := kvs[1].Delete(within(t), &ringdv1.DeleteRequest{Key: key("sib")}); err != nil {
		t.Fatal(err)
	}
	for _, kv := range kvs {
		mustHold(t, kv, "sib")
	}
}

func conditionsOfClient(t *testing.T, b *client.Bucket) {
	if _, err := b.Get(within(t), "k"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a key that was never written: %v", err)
	}
	w, err := b.Put(within(t), "k", []byte("a"), client.IfAbsent())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Put(within(t), "k", []byte("a"), client.IfAbsent(), client.WithRequestID(w.RequestID)); err != nil {
		t.Errorf("the same write again: %v", err)
	}
	if _, err := b.Put(within(t), "k", []byte("b"), client.IfAbsent()); !errors.Is(err, client.ErrPrecondition) {
		t.Errorf("if absent, though it isn't: %v", err)
	}
	if _, err := b.Put(within(t), "k", []byte("b"), client.IfMatch(w.Context)); err != nil {
		t.Error(err)
	}
	if _, err := b.Delete(within(t), "k", client.IfMatch(w.Context)); !errors.Is(err, client.ErrPrecondition) {
		t.Errorf("if it matches, though it doesn't: %v", err)
	}
	_, err = b.Put(within(t), "k", []byte("b"), client.IfAbsent(), client.IfMatch(w.Context))
	var e *client.Error
	if !errors.As(err, &e) || e.Code != client.CodeInvalid || e.Field != "if_absent" {
		t.Errorf("both conditions: %v", err)
	}
}

// stillAbsent: reading, changing and writing also works for a key without a value, whatever the reason is that
// it has none.
func stillAbsent(t *testing.T, b *client.Bucket) {
	for state, bring := range map[string]func(k string) error{
		"was never written": func(string) error { return nil },
		"was deleted": func(k string) error {
			_, err := b.Put(within(t), k, []byte("old"))
			return errors.Join(err, second(b.Delete(within(t), k)))
		},
		"has expired": func(k string) error {
			return second(b.Put(within(t), k, []byte("old"), client.WithExpiry(time.Now().Add(-time.Hour))))
		},
	} {
		for _, asRead := range []bool{true, false} {
			k := fmt.Sprint(state, asRead)
			if err := bring(k); err != nil {
				t.Fatal(err)
			}
			found, err := b.Get(within(t), k)
			if !errors.Is(err, client.ErrNotFound) || found.Context == nil {
				t.Fatalf("a key that %s: %v, %v", state, found, err)
			}
			context := found.Context
			if !asRead {
				context = client.Context{} // of a read before anybody wrote the key
			}
			if _, err := b.Delete(within(t), k, client.IfMatch(context)); err != nil {
				t.Errorf("a key that %s is not deleted: %v", state, err)
			}
			if found, _ := b.Get(within(t), k); asRead {
				context = found.Context
			}
			if _, err := b.Put(within(t), k, []byte("new"), client.IfMatch(context)); err != nil {
				t.Errorf("a key that %s is not written: %v", state, err)
			}
			if _, err := b.Put(within(t), k, []byte("late"), client.IfMatch(context)); !errors.Is(err, client.ErrPrecondition) {
				t.Errorf("a key that %s, and was written since, is written: %v", state, err)
			}
			if _, err := b.Delete(within(t), k, client.IfMatch(context)); !errors.Is(err, client.ErrPrecondition) {
				t.Errorf("a key that %s, and was written since, is deleted: %v", state, err)
			}
			if o, err := b.Get(within(t), k); err != nil || len(o.Siblings) != 1 || string(o.Siblings[0].Value) != "new" {
				t.Errorf("a key that %s has %v, %v", state, o.Siblings, err)
			}
		}
	}
}

func second(_ client.Written, err error) error { return err }

// equalSiblings are no conflict, and are replaced together.
func equalSiblings(t *testing.T, cluster *proctest.Cluster) {
	one, two := proctest.KV(t, cluster.Members[0]), proctest.KV(t, cluster.Members[1])
	toAll := &ringdv1.WriteOptions{W: number(3)} // a put knows only the siblings that have reached its coordinator
	same := func(ttl time.Duration) *ringdv1.PutRequest {
		return &ringdv1.PutRequest{Key: key("equal"), Value: []byte("v"), ContentType: "text/plain", Ttl: durationpb.New(ttl), Options: toAll}
	}
	mustPut(t, one, same(0))
	if w := mustPut(t, two, same(time.Hour)); w.SiblingCount != 2 { // as the limit counts them
		t.Errorf("the second put of a value left %d siblings", w.SiblingCount)
	}
	mustPut(t, one, same(0))
	if r := mustHold(t, two, "equal", "v"); r.Siblings[0].ExpiryUnixMs != 0 {
		t.Errorf("a value that was written to stay expires: %v", r.Siblings)
	}
	// Another content type makes another value.
	if w := mustPut(t, two, &ringdv1.PutRequest{Key: key("equal"), Value: []byte("v")}); w.SiblingCount != 4 {
		t.Errorf("beside another value there are %d siblings", w.SiblingCount)
	}
	read := mustHold(t, one, "equal", "v", "v")
	mustPut(t, two, &ringdv1.PutRequest{Key: key("equal"), Value: []byte("w"), Context: read.Context})
	mustHold(t, one, "equal", "w")
	// A client that wrote a value also knows of equal values, and replaces them, too.
	mustPut(t, one, &ringdv1.PutRequest{Key: key("equals"), Value: []byte("v"), Options: toAll})
	last := mustPut(t, two, &ringdv1.PutRequest{Key: key("equals"), Value: []byte("v")})
	mustPut(t, one, &ringdv1.PutRequest{Key: key("equals"), Value: []byte("w"), Context: last.Context})
	mustHold(t, two, "equals", "w")
}

// overwrite replaces what a key has, whoever wrote it.
func overwrite(t *testing.T, b *client.Bucket) {
	for i, want := range []int{1, 2, 3} {
		if w, err := b.Put(within(t), "k", fmt.Append(nil, i), client.W(client.All)); err != nil || w.SiblingCount != want {
			t.Fatalf("put %d left %d siblings, %v", i, w.SiblingCount, err)
		}
	}
	if w, err := b.Put(within(t), "k", []byte("all"), client.Overwrite()); err != nil || w.SiblingCount != 1 {
		t.Errorf("%d siblings are left, %v", w.SiblingCount, err)
	}
	items := []client.PutItem{{Key: "k", Value: []byte("batch")}, {Key: "new", Value: []byte("batch")}, {Key: "k", Options: []client.PutOption{client.IfAbsent()}}}
	results := b.BatchPut(within(t), items, client.Overwrite())
	if results[0].Err != nil || results[1].Err != nil || !errors.Is(results[2].Err, client.ErrInvalid) {
		t.Errorf("a batch: %v", results)
	}
	for _, k := range []string{"k", "new"} {
		if o, err := b.Get(within(t), k); err != nil || len(o.Siblings) != 1 || string(o.Siblings[0].Value) != "batch" {
			t.Errorf("%s has %v, %v", k, o.Siblings, err)
		}
	}
}
