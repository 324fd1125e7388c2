package grpc

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
)

// joining is a member that takes connections and knows of no cluster yet.
// Nothing but its state and what it waits for may be asked for.
type joining struct{ baseMember }

func (joining) State() *state.State { return nil }

type silent[T any] struct{ grpc.ServerStreamingServer[T] }

func (silent[T]) Context() context.Context { return context.Background() }

// TestJoiningMember: requests that come before the member has joined are told
// to go elsewhere.
func TestJoiningMember(t *testing.T) {
	ctx := context.Background()
	kv := newKV(joining{}, admitAll{})
	key := &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}
	for name, ask := range map[string]func() error{
		"get":      func() error { _, err := kv.Get(ctx, &ringdv1.GetRequest{Key: key}); return err },
		"put":      func() error { _, err := kv.Put(ctx, &ringdv1.PutRequest{Key: key}); return err },
		"delete":   func() error { _, err := kv.Delete(ctx, &ringdv1.DeleteRequest{Key: key}); return err },
		"batchGet": func() error { _, err := kv.BatchGet(ctx, &ringdv1.BatchGetRequest{}); return err },
		"batchPut": func() error { _, err := kv.BatchPut(ctx, &ringdv1.BatchPutRequest{}); return err },
		"keys": func() error {
			return kv.ListKeys(&ringdv1.ListKeysRequest{Bucket: []byte("b")}, silent[ringdv1.ListKeysResponse]{})
		},
		"buckets": func() error {
			return kv.ListBuckets(&ringdv1.ListBucketsRequest{}, silent[ringdv1.ListBucketsResponse]{})
		},
		"update": func() error { _, err := dataTypesOf(kv).Update(ctx, &ringdv1.UpdateRequest{}); return err },
		"fetch":  func() error { _, err := dataTypesOf(kv).Fetch(ctx, &ringdv1.FetchRequest{}); return err },
	} {
		if err := ask(); status.Code(err) != codes.Unavailable {
			t.Errorf("%s: %v", name, err)
		}
	}
}
