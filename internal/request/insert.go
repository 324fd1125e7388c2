package request

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// insert stores a value under a new key derived from the request id, using a put with if_absent.
func (c *Core) insert(ctx context.Context, r *ringdv1.InsertRequest) (*ringdv1.InsertResponse, error) {
	id := r.RequestId
	if len(id) == 0 {
		id = orderedRequestID()
	}
	checked, err := checks.RequestIDFrom(id)
	if err != nil {
		return nil, err
	}
	w, err := c.insertFrom(ctx, r, checked)
	if err != nil {
		return nil, err
	}
	key := []byte(w.Key.Key)
	result, err := c.write(ctx, w, r.GetOptions().GetDelivery())
	e, ok := errors.AsType[*replica.Error](err)
	if ok && (e.MaybeApplied || e.Kind == replica.KindPrecondition || e.Kind == replica.KindAborted) {
		// Report an unknown outcome, even if if_absent failed. The key is derived from the request
		// id, so only an earlier attempt of this insert can have created it. Its value may have
		// been replaced since.
		unknown := *e
		unknown.Kind = replica.KindUnknown
		unknown.MaybeApplied = true
		unknown.Message = fmt.Sprintf("the value may be stored under the key %q: %v", key, e.Message)
		return nil, &unknown
	}
	if err != nil {
		return nil, err
	}
	put := c.putResponse(ctx, w.Key, w.Return, result)
	return &ringdv1.InsertResponse{Key: key, Context: put.Context, Version: put.Version}, nil
}

// insertFrom validates r and converts it to a replica.Write with the given request id.
//
// The write has the condition IfAbsent in every bucket type. Only attempts of the same insert compete
// for the key, so the check of a quorum is enough.
func (c *Core) insertFrom(ctx context.Context, r *ringdv1.InsertRequest, id causal.RequestID) (replica.Write, error) {
	w, err := c.writeFrom(ctx, &ringdv1.PutRequest{
		Key:   &ringdv1.Key{BucketType: r.BucketType, Bucket: r.Bucket, Key: checks.InsertKey(r.Prefix, id)},
		Value: r.Value, ContentType: r.ContentType, Metadata: r.Metadata, Ttl: r.Ttl, ExpiryUnixMs: r.ExpiryUnixMs,
		Options: r.Options, RequestId: id[:],
	})
	w.IfAbsent = true
	return w, err
}

// orderedRequestID returns a new id whose timestamp is followed by the fraction of the millisecond.
// Keys that a member generates in sequence are therefore ordered even within a millisecond.
func orderedRequestID() []byte {
	now := clock.Wall()
	var rest [10]byte
	binary.BigEndian.PutUint16(rest[:], uint16(time.Duration(now.Nanosecond())%time.Millisecond>>4))
	_, _ = rand.Read(rest[2:]) // this never returns an error
	id := causal.NewRequestID(now, rest)
	return id[:]
}
