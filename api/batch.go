package api

import (
	"context"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admission"
	"github.com/ringd/ringd/replica"
)

// BatchGet implements ringdv1.KVServer.
func (s *KV) BatchGet(ctx context.Context, r *ringdv1.BatchGetRequest) (*ringdv1.BatchGetResponse, error) {
	if err := s.checkBatch(len(r.Requests), r); err != nil {
		return nil, statusOf(err)
	}
	out := &ringdv1.BatchGetResponse{Results: make([]*ringdv1.BatchGetResponse_Result, len(r.Requests))}
	most := int64(s.backend.State().Settings.BatchBytesMax)
	var bytes atomic.Int64 // of the keys that were read so far
	b := batchRun[*ringdv1.GetRequest, *ringdv1.GetResponse]{
		kv: s, class: admission.Read, requests: r.Requests, begin: s.beginGet,
		method: ringdv1.KV_Get_FullMethodName,
		hasRoom: func() error {
			if bytes.Load() >= most {
				return errBatchFull
			}
			return nil
		},
		done: func(i int, got *ringdv1.GetResponse, err error) {
			if size := int64(proto.Size(got)); err == nil && bytes.Add(size) > max(most, size) {
				// Other keys have filled the response in the meantime. The first key is kept whatever its size.
				bytes.Add(-size)
				got, err = nil, errBatchFull
			}
			out.Results[i] = &ringdv1.BatchGetResponse_Result{Response: got}
			if err != nil {
				out.Results[i].Error = detail(err)
			}
		},
	}
	b.run(ctx)
	return out, nil
}

// errBatchFull is the answer for a key that does not fit into the batch's response any more.
var errBatchFull = replica.Errorf(replica.KindOverloaded, "the response to the batch is full (batch_bytes_max): ask for this key again")

// BatchPut implements ringdv1.KVServer.
func (s *KV) BatchPut(ctx context.Context, r *ringdv1.BatchPutRequest) (*ringdv1.BatchPutResponse, error) {
	size := proto.Size(r)
	if err := s.writing.reserve(size); err != nil {
		return nil, statusOf(err)
	}
	defer s.writing.release(size)
	if err := s.checkBatch(len(r.Requests), r); err != nil {
		return nil, statusOf(err)
	}
	out := &ringdv1.BatchPutResponse{Results: make([]*ringdv1.BatchPutResponse_Result, len(r.Requests))}
	b := batchRun[*ringdv1.PutRequest, *ringdv1.PutResponse]{
		kv: s, class: admission.Write, requests: r.Requests, begin: s.beginPut,
		method: ringdv1.KV_Put_FullMethodName,
		done: func(i int, put *ringdv1.PutResponse, err error) {
			out.Results[i] = &ringdv1.BatchPutResponse_Result{Response: put}
			if err != nil {
				out.Results[i].Error = detail(err)
			}
		},
	}
	b.run(ctx)
	return out, nil
}

// checkBatch returns an error if the batch m, which has n requests, exceeds batch_max or batch_bytes_max.
func (s *KV) checkBatch(n int, m proto.Message) error {
	state, err := stateOf(s.backend)
	if err != nil {
		return err
	}
	limits := state.Settings
	if n > limits.BatchMax {
		return replica.Invalid("requests", "the batch has %d requests, above the limit of %d (batch_max)", n, limits.BatchMax)
	}
	if size := proto.Size(m); size > limits.BatchBytesMax {
		return replica.Invalid("requests", "the batch has %d bytes, above the limit of %d (batch_bytes_max)", size, limits.BatchBytesMax)
	}
	return nil
}
