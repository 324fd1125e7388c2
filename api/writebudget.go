package api

import (
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// writeBytesMax bounds the bytes of all clients' writes that a member carries out at the same time. On its way
// to the owners and the disk, a value takes up to three times its size. So a member whose clients send more
// than its disks can store needs less than 1 GiB for their writes. Small writes never reach this limit, because
// their number is bounded.
const writeBytesMax = 256 << 20

var errTooManyWriteBytes = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second,
	Message: fmt.Sprintf("the member has reached its limit of %d MiB of writes under way", writeBytesMax>>20),
}

// writeBudget counts the bytes of the writes that are being carried out.
type writeBudget struct{ reserved atomic.Int64 }

// reserve counts the bytes of a write until release. It returns an error if that would exceed writeBytesMax,
// unless there is no other write.
func (b *writeBudget) reserve(bytes int) error {
	if n := b.reserved.Add(int64(bytes)); n > writeBytesMax && n != int64(bytes) {
		b.release(bytes)
		return errTooManyWriteBytes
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
