package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admission"
	"github.com/ringd/ringd/replica"
)

// partBytes is the approximate size limit of one response of GetInParts. A larger value is sent alone.
const partBytes = 1 << 20

// inPartsMax bounds how many keys a member reads in parts at the same time. Each may take some hundred MiB of
// memory.
const inPartsMax = 2

// While other reads wait for their turn, a client has partWithin to take a part, plus a second for each
// partBytesPerSecond.
const (
	partWithin         = 3 * time.Second
	partBytesPerSecond = 512 << 10
)

var errStalled = replica.Errorf(replica.KindOverloaded, "the client took the parts of a large key too slowly while other reads waited: read the key again")

// GetInParts implements ringdv1.KVServer.
func (s *KV) GetInParts(r *ringdv1.GetRequest, stream ringdv1.KV_GetInPartsServer) error {
	if err := s.awaitTurnInParts(stream.Context()); err != nil {
		return statusOf(err)
	}
	defer func() { <-s.inParts }()
	whole, err := admitted(s, admission.Read, r.GetKey().GetBucketType(), func() (*ringdv1.GetResponse, error) { return s.get(stream.Context(), r, 0) })
	if err != nil {
		return statusOf(err)
	}
	siblings := whole.Siblings
	whole.Siblings = nil
	largest := 0 // A part waits until the client has taken the parts before it, so their size counts too.
	for part := whole; part != nil; {
		size := 0
		for len(siblings) > 0 && (size == 0 || size+proto.Size(siblings[0]) <= partBytes) {
			size += proto.Size(siblings[0])
			part.Siblings = append(part.Siblings, siblings[0])
			siblings[0] = nil // its memory can be freed once it was sent
			siblings = siblings[1:]
		}
		largest = max(largest, size)
		if err := s.sendPart(stream, part, partWithin+time.Duration(largest/partBytesPerSecond)*time.Second); err != nil {
			return err
		}
		if part = nil; len(siblings) > 0 {
			part = new(ringdv1.GetResponse)
		}
	}
	return nil
}

func (s *KV) awaitTurnInParts(ctx context.Context) error {
	s.inPartsWaiting.Add(1)
	defer s.inPartsWaiting.Add(-1)
	select {
	case s.inParts <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sendPart sends a part. It gives up if that takes longer than within, and another read waits. The caller must then
// end the call, which is the only way to end a Send of gRPC.
func (s *KV) sendPart(stream ringdv1.KV_GetInPartsServer, part *ringdv1.GetResponse, within time.Duration) error {
	sent := make(chan error, 1)
	go func() { sent <- stream.Send(part) }()
	for {
		select {
		case err := <-sent:
			return err
		case <-time.After(within):
			if s.inPartsWaiting.Load() > 0 {
				return statusOf(errStalled)
			}
		}
	}
}
