package request

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// shortContextBytes is room for the dots of a few siblings.
const shortContextBytes = 80

// oldKey is a key that 500 actors have written. Its value is "old" at all owners.
type oldKey struct{ *writer }

func newOldKey(t *testing.T) oldKey {
	k := oldKey{newWriter(t, crdt.None, 0)}
	var o causal.Object
	for i := range causal.Actor(500) {
		value := causal.Sibling{Dot: causal.Dot{Actor: (i+1)<<32 | 3, Counter: 1}, Value: []byte("old"), ValueSize: 3}
		o = causal.Write(o, causal.Context{Seen: o.Context}, value)
	}
	stored := replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: "k"}
	for i := range ownerIDs {
		k.ask(i, replica.Store{Key: stored, Object: causal.AppendObject(nil, o)})
	}
	return k
}

func (k oldKey) short(context []byte) []byte {
	k.t.Helper()
	if len(context) == 0 || len(context) > shortContextBytes {
		k.t.Fatalf("the context has %d bytes, want 1 to %d", len(context), shortContextBytes)
	}
	return context
}

// wantValues reads the key from r owners, and returns its context.
func (k oldKey) wantValues(r replica.Count, want ...string) []byte {
	k.t.Helper()
	found := must(k.core.get(k.t.Context(), &ringdv1.GetRequest{Key: writersKey, R: counts.To(r)}))
	var got []string
	for _, s := range found.Siblings {
		if !s.Tombstone {
			got = append(got, string(s.Value))
		}
	}
	slices.Sort(got)
	equal(k.t, "the values", got, want)
	return k.short(found.Context)
}

func (k oldKey) tryPut(value string, r *ringdv1.PutRequest) ([]byte, error) {
	r.Key, r.Value, r.RequestId = writersKey, []byte(value), k.nextID()
	written, err := k.core.put(k.t.Context(), r)
	return written.GetContext(), err
}

func (k oldKey) mustPut(value string, r *ringdv1.PutRequest) []byte {
	k.t.Helper()
	return k.short(must(k.tryPut(value, r)))
}

func (k oldKey) mustDelete(context []byte) []byte {
	k.t.Helper()
	r := &ringdv1.DeleteRequest{Key: writersKey, Context: context, RequestId: k.nextID()}
	return k.short(must(k.core.delete(k.t.Context(), r)).Context)
}

func (k oldKey) wantDeletionRefused(context []byte) {
	k.t.Helper()
	_, err := k.core.delete(k.t.Context(), &ringdv1.DeleteRequest{Key: writersKey, Context: context, RequestId: k.nextID()})
	equal(k.t, "the error", replica.KindOf(err), replica.KindUnavailable)
}

func (k oldKey) wantUnmet(context []byte) {
	k.t.Helper()
	_, err := k.putIfMatch([]byte("refused"), context, ringdv1.PutRequest_RETURN_NOTHING)
	equal(k.t, "the error", replica.KindOf(err), replica.KindPrecondition)
}

func TestShortContextServesAsCondition(t *testing.T) {
	k := newOldKey(t)
	for i, returned := range []ringdv1.PutRequest_Return{ringdv1.PutRequest_RETURN_NOTHING, ringdv1.PutRequest_RETURN_BODY} {
		value := fmt.Sprint(i)
		read := k.short(must(k.core.get(t.Context(), &ringdv1.GetRequest{Key: writersKey})).Context)
		k.via(i, nobody)
		written := k.short(must(k.putIfMatch([]byte(value), read, returned)))
		k.wantUnmet(read)
		if !bytes.Equal(k.wantValues(replica.All, value), written) {
			t.Error("a read has another ETag than the write before it")
		}
	}
}

func TestShortContextReplacesOnlyWhatWasRead(t *testing.T) {
	k := newOldKey(t)
	k.mustPut("a", &ringdv1.PutRequest{})
	k.mustPut("b", &ringdv1.PutRequest{})
	read := k.wantValues(replica.All, "a", "b", "old")
	k.mustPut("unread", &ringdv1.PutRequest{})
	written := k.mustPut("c", &ringdv1.PutRequest{Context: read})
	k.wantValues(replica.All, "c", "unread")
	k.mustDelete(written)
	k.wantValues(replica.All, "unread")
}

// The stale owner has neither the value that was read, nor the news that it has replaced "old".
func TestShortContextAtStaleCoordinator(t *testing.T) {
	k := newOldKey(t)
	k.via(0, 2)
	written := k.mustPut("a", &ringdv1.PutRequest{Context: k.wantValues(replica.Quorum, "old")})
	k.via(2, 0)
	k.mustPut("b", &ringdv1.PutRequest{Context: written})
	k.via(2, 2)
	k.wantValues(1, "b")
}

func TestShortContextAtIsolatedOwner(t *testing.T) {
	k := newOldKey(t)
	k.via(2, 2)
	written := k.mustPut("a", &ringdv1.PutRequest{Context: k.wantValues(1, "old"), Options: oneOwner})
	withoutFallbacks := &ringdv1.WriteOptions{W: counts.To(1), Sloppy: new(false)}
	k.mustPut("b", &ringdv1.PutRequest{Context: written, Options: withoutFallbacks})
	k.via(0, nobody)
	k.wantValues(replica.All, "b")
}

// Only the third owner has the value that the client deletes, and that owner can't be reached.
func TestShortContextDeletesOnlyWhatItFinds(t *testing.T) {
	k := newOldKey(t)
	k.via(2, 2)
	written := k.mustPut("a", &ringdv1.PutRequest{Context: k.wantValues(1, "old"), Options: oneOwner})
	k.via(0, 2)
	k.wantDeletionRefused(written)
	k.wantValues(replica.Quorum, "old")

	k.via(2, nobody)
	k.mustDelete(written)
	k.wantValues(replica.All)
}

// The second put reaches only owners that have missed the first. If it were acknowledged, a deletion
// would miss the first value too, which would return.
func TestPutReplacesOnlyWhatItFinds(t *testing.T) {
	k := newOldKey(t)
	k.via(2, 2)
	written := k.mustPut("a", &ringdv1.PutRequest{Context: k.wantValues(1, "old"), Options: oneOwner})
	k.via(0, 2)
	_, err := k.tryPut("b", &ringdv1.PutRequest{Context: written})
	equal(t, "the error", replica.KindOf(err), replica.KindUnavailable)
	k.wantValues(replica.Quorum, "old")

	k.via(2, nobody)
	k.mustPut("b", &ringdv1.PutRequest{Context: written})
	k.wantValues(replica.All, "b")
}

func TestShortContextOfAbsentKey(t *testing.T) {
	for name, remove := range map[string]func(oldKey){
		"deleted": func(k oldKey) { k.mustDelete(nil) },
		"expired": func(k oldKey) {
			k.mustPut("brief", &ringdv1.PutRequest{Context: k.wantValues(replica.All, "old"), Ttl: durationpb.New(time.Second)})
			k.wait(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newOldKey(t)
			remove(k)
			absent := k.wantValues(replica.All)
			k.mustDelete(absent)
			k.short(must(k.putIfMatch([]byte("a"), absent, ringdv1.PutRequest_RETURN_NOTHING)))
			k.wantUnmet(absent)
			k.mustDelete(absent)
			k.wantValues(replica.All, "a")
		})
	}
}
