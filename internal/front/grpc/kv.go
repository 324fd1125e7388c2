package grpc

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// KV serves ringd.v1.KV.
type KV struct {
	ringdv1.UnimplementedKVServer
	coreService
}

// Get implements ringdv1.KVServer.
func (s *KV) Get(ctx context.Context, r *ringdv1.GetRequest) (*ringdv1.GetResponse, error) {
	return answer[*ringdv1.GetResponse](ctx, s.coreService, r)
}

// Put implements ringdv1.KVServer.
func (s *KV) Put(ctx context.Context, r *ringdv1.PutRequest) (*ringdv1.PutResponse, error) {
	return answer[*ringdv1.PutResponse](ctx, s.coreService, r)
}

// Delete implements ringdv1.KVServer.
func (s *KV) Delete(ctx context.Context, r *ringdv1.DeleteRequest) (*ringdv1.DeleteResponse, error) {
	return answer[*ringdv1.DeleteResponse](ctx, s.coreService, r)
}

// BatchGet implements ringdv1.KVServer.
func (s *KV) BatchGet(ctx context.Context, r *ringdv1.BatchGetRequest) (*ringdv1.BatchGetResponse, error) {
	return answer[*ringdv1.BatchGetResponse](ctx, s.coreService, r)
}

// BatchPut implements ringdv1.KVServer.
func (s *KV) BatchPut(ctx context.Context, r *ringdv1.BatchPutRequest) (*ringdv1.BatchPutResponse, error) {
	return answer[*ringdv1.BatchPutResponse](ctx, s.coreService, r)
}

// GetInParts implements ringdv1.KVServer.
func (s *KV) GetInParts(r *ringdv1.GetRequest, stream ringdv1.KV_GetInPartsServer) error {
	ctx := stream.Context()
	return StatusOf(s.open(ctx).GetInParts(ctx, r, sendTo(stream)))
}

// ListKeys implements ringdv1.KVServer.
func (s *KV) ListKeys(r *ringdv1.ListKeysRequest, stream ringdv1.KV_ListKeysServer) error {
	ctx := stream.Context()
	return StatusOf(s.open(ctx).Keys(ctx, r, sendTo(stream)))
}

// ListBuckets implements ringdv1.KVServer.
func (s *KV) ListBuckets(r *ringdv1.ListBucketsRequest, stream ringdv1.KV_ListBucketsServer) error {
	ctx := stream.Context()
	return StatusOf(s.open(ctx).Buckets(ctx, r, sendTo(stream)))
}
