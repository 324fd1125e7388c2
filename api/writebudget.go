package api

import (
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// writeBytesMax is the limit of a KV on which LimitWriteBytes was not called.
const writeBytesMax = 256 << 20

// writeBytesPerSecond is about what a disk writes. A refused client is told to wait until the writes under way are done.
const writeBytesPerSecond = 256 << 20

// LimitWriteBytes bounds the bytes of all clients' writes that s carries out at the same time. Further writes are
// refused as overloaded. Call it before s serves.
//
// The arguments of calls have a separate limit of the same size, because a call waits for the write of its entity.
func (s *KV) LimitWriteBytes(most int64) {
	s.writing.most = most
	s.writing.refusal = &replica.Error{
		Kind: replica.KindOverloaded, RetryAfter: max(time.Second/10, time.Duration(most*int64(time.Second)/writeBytesPerSecond)),
		Message: fmt.Sprintf("the member has reached its limit of %d MiB of writes under way", most>>20),
	}
	s.calling.most = most
	s.calling.refusal = &replica.Error{
		Kind: replica.KindOverloaded, RetryAfter: time.Second / 10,
		Message: fmt.Sprintf("the member has reached its limit of %d MiB of arguments of calls under way", most>>20),
	}
}

// writeBudget counts the bytes of the writes that are being carried out.
type writeBudget struct {
	most     int64
	refusal  error
	reserved atomic.Int64
	refused  atomic.Uint64
}

// reserve counts the bytes of a write until release. It returns an error if the limit was reached before. So a write
// that is larger than the limit gets its turn, too.
func (b *writeBudget) reserve(bytes int) error {
	if n := b.reserved.Add(int64(bytes)); bytes > 0 && n-int64(bytes) >= b.most {
		b.release(bytes)
		b.refused.Add(1)
		return b.refusal
	}
	return nil
}

func (b *writeBudget) release(bytes int) { b.reserved.Add(-int64(bytes)) }

// writeBytes returns the size of the part of a request that may be large.
func writeBytes(r *ringdv1.PipelineRequest) int {
	switch q := r.Request.(type) {
	case *ringdv1.PipelineRequest_Put:
		return len(q.Put.GetValue())
	case *ringdv1.PipelineRequest_Update:
		return proto.Size(q.Update)
	}
	return 0
}
