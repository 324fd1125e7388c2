package api

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/request"
)

// KV serves ringd.v1.KV.
type KV struct {
	ringdv1.UnimplementedKVServer
	coreService
}

// NewKV returns the KV service. Each request must pass admission before it goes to the backend.
func NewKV(b Backend, a Admission) *KV {
	return &KV{coreService: coreService{request.New(backendAsMember{b}, admissionForCore{a})}}
}

// Close ends the service's idle goroutines. Requests that are in flight continue.
func (s *KV) Close() { s.core.Close() }

// LimitWriteBytes bounds the bytes of all clients' writes that s carries out at the same time.
// Further writes are refused as overloaded. Call it before s serves.
//
// The arguments of service calls have their own limit of the same size. A call is not finished
// until the service has written its state. With a shared limit, calls could use it up and block the
// very writes that they wait for.
func (s *KV) LimitWriteBytes(most int64) { s.core.LimitBytes(memory.Unpooled(most)) }

// Load describes the limits that a KV applies besides admission.
type Load struct {
	// WriteBytes is the size of the writes in flight, and WriteBytesMax its limit.
	WriteBytes, WriteBytesMax int64
	// The counts of requests that were refused: because of WriteBytesMax, because their stream had
	// too many requests in flight, and because their client was too slow to read its responses.
	RefusedWriteBytes, RefusedStreamFull, RefusedSlowReader uint64
}

// Load returns the current load. The counts begin when s is made.
func (s *KV) Load() Load { return Load(s.core.Load()) }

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
	return statusOf(s.open(ctx).GetInParts(ctx, r, sendTo(stream)))
}

// ListKeys implements ringdv1.KVServer.
func (s *KV) ListKeys(r *ringdv1.ListKeysRequest, stream ringdv1.KV_ListKeysServer) error {
	ctx := stream.Context()
	return statusOf(s.open(ctx).Keys(ctx, r, sendTo(stream)))
}

// ListBuckets implements ringdv1.KVServer.
func (s *KV) ListBuckets(r *ringdv1.ListBucketsRequest, stream ringdv1.KV_ListBucketsServer) error {
	ctx := stream.Context()
	return statusOf(s.open(ctx).Buckets(ctx, r, sendTo(stream)))
}
