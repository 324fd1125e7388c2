package api

import (
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admission"
)

// partBytes is the approximate size limit of one response of GetInParts. A larger value is sent alone.
const partBytes = 1 << 20

// inPartsMax bounds how many keys a member reads in parts at the same time. Each may take some hundred MiB of
// memory.
const inPartsMax = 2

// GetInParts implements ringdv1.KVServer.
func (s *KV) GetInParts(r *ringdv1.GetRequest, stream ringdv1.KV_GetInPartsServer) error {
	select {
	case s.inParts <- struct{}{}:
		defer func() { <-s.inParts }()
	case <-stream.Context().Done():
		return statusOf(stream.Context().Err())
	}
	whole, err := admitted(s, admission.Read, r.GetKey().GetBucketType(), func() (*ringdv1.GetResponse, error) { return s.get(stream.Context(), r, 0) })
	if err != nil {
		return statusOf(err)
	}
	siblings := whole.Siblings
	whole.Siblings = nil
	for part := whole; part != nil; {
		size := 0
		for len(siblings) > 0 && (size == 0 || size+proto.Size(siblings[0]) <= partBytes) {
			size += proto.Size(siblings[0])
			part.Siblings = append(part.Siblings, siblings[0])
			siblings[0] = nil // its memory can be freed once it was sent
			siblings = siblings[1:]
		}
		if err := stream.Send(part); err != nil {
			return err
		}
		if part = nil; len(siblings) > 0 {
			part = new(ringdv1.GetResponse)
		}
	}
	return nil
}
