package fakecluster

import (
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// version returns the version of a strict key's value, or 0 if the key has none. It is the number of the key's writes.
func (o *object) version() uint64 {
	if !o.live() {
		return 0
	}
	return o.writes
}

// putStrictLocked answers a put to a strict key. Expected is the version that the put's context names.
func (c *Cluster) putStrictLocked(at name, r *ringdv1.PutRequest, expected uint64) *ringdv1.PipelineResponse {
	o := c.atLocked(at)
	if !o.has(r.RequestId) {
		if r.IfAbsent && o.live() || r.IfMatch && o.version() != expected {
			return failed(Refuse(codes.FailedPrecondition, "the key has changed"))
		}
		o.cover(o.writes)
		o.add(&ringdv1.Sibling{
			Value: r.Value, ContentType: r.ContentType, Metadata: r.Metadata, ExpiryUnixMs: c.expiryLocked(at.bucketType, r),
			Version: o.writes + 1,
		}, r.RequestId)
		c.mu.puts++
	}
	out := &ringdv1.PutResponse{Context: o.context(at), SiblingCount: 1, Version: o.writes}
	if r.Return != ringdv1.PutRequest_RETURN_NOTHING {
		out.Siblings = o.all(r.Return == ringdv1.PutRequest_RETURN_HEAD)
	}
	return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Put{Put: out}}
}

// deleteStrict answers a deletion of a strict key. Expected is the version that the deletion's context names.
func (o *object) deleteStrict(r *ringdv1.DeleteRequest, expected uint64) *ringdv1.PipelineResponse {
	if r.IfMatch && o.version() != expected {
		return failed(Refuse(codes.FailedPrecondition, "the key has changed"))
	}
	o.cover(o.writes)
	o.add(&ringdv1.Sibling{Tombstone: true}, r.RequestId)
	return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Delete{Delete: new(ringdv1.DeleteResponse)}}
}
