package request

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// insert is a put with if_absent, of a key that follows from the request's id.
func (c *Core) insert(ctx context.Context, r *ringdv1.InsertRequest) (*ringdv1.InsertResponse, error) {
	id := r.RequestId
	if len(id) == 0 {
		id = orderedRequestID()
	}
	checked, err := requestIDFrom(id)
	if err != nil {
		return nil, err
	}
	key := drawnKey(r.Prefix, checked)
	put, err := c.put(ctx, insertAsPut(r, key, id))
	if e, ok := errors.AsType[*replica.Error](err); ok && (e.MaybeApplied || e.Kind == replica.KindPrecondition || e.Kind == replica.KindAborted) {
		// If the key has a value, that goes back to an earlier attempt. Nobody else could have known the key.
		unknown := *e
		unknown.Kind, unknown.MaybeApplied = replica.KindUnknown, true
		unknown.Message = fmt.Sprintf("the value may be stored under the key %q: %v", key, e.Message)
		return nil, &unknown
	}
	if err != nil {
		return nil, err
	}
	return &ringdv1.InsertResponse{Key: key, Context: put.Context, Version: put.Version}, nil
}

// insertAsPut returns the put that carries out r, with the given key and request id.
func insertAsPut(r *ringdv1.InsertRequest, key, id []byte) *ringdv1.PutRequest {
	return &ringdv1.PutRequest{
		Key:   &ringdv1.Key{BucketType: r.BucketType, Bucket: r.Bucket, Key: key},
		Value: r.Value, ContentType: r.ContentType, Metadata: r.Metadata, Ttl: r.Ttl, ExpiryUnixMs: r.ExpiryUnixMs,
		Options: r.Options, RequestId: id, IfAbsent: true,
	}
}

// orderedRequestID returns a new id that goes on with the fraction of its millisecond. So the keys that a member draws one after
// the other are in order, also within a millisecond.
func orderedRequestID() []byte {
	now := clock.Wall()
	var rest [10]byte
	binary.BigEndian.PutUint16(rest[:], uint16(time.Duration(now.Nanosecond())%time.Millisecond>>4))
	_, _ = rand.Read(rest[2:]) // this never returns an error
	id := causal.NewRequestID(now, rest)
	return id[:]
}

// drawnKey returns the key of an insert. It begins like the id, with the time, and ends with a hash of the id. So a caller can't
// aim at a key that exists, and the condition tells nothing to a caller who may not read.
func drawnKey(prefix []byte, id causal.RequestID) []byte {
	hash := sha256.Sum256(id[:])
	return hex.AppendEncode(hex.AppendEncode(slices.Clip(prefix), id[:8]), hash[:8])
}
