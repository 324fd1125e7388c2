package idempotency

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// idempotentRequest is a request with an idempotency key. It is a CallRequest, or any message with
// a "request_id" field and an "options" field of type WriteOptions. A new kind of write needs only
// these two fields to support idempotency keys.
type idempotentRequest struct {
	proto.Message
	// impliesMatch is true for a put or a deletion of a strict key that has a context. Such a context is a
	// condition, even without if_match.
	impliesMatch bool
}

// options returns the request's write options, or nil for a CallRequest.
func (r idempotentRequest) options() *ringdv1.WriteOptions {
	if write, ok := r.Message.(interface{ GetOptions() *ringdv1.WriteOptions }); ok {
		return write.GetOptions()
	}
	return nil
}

func (r idempotentRequest) delivery() ringdv1.Delivery {
	if call, ok := r.Message.(*ringdv1.CallRequest); ok {
		return call.Delivery
	}
	return r.options().GetDelivery()
}

func (r idempotentRequest) isCall() bool {
	_, ok := r.Message.(*ringdv1.CallRequest)
	return ok
}

func (r idempotentRequest) isPatch() bool {
	_, ok := r.Message.(*ringdv1.PatchRequest)
	return ok
}

func (r idempotentRequest) isOnce() bool {
	return r.delivery() == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
}

// needsReceipt reports whether the request's attempts must be tracked in a receipt (a stored record
// of the outcome). Exactly-once requests need one. So do conditional requests, because an earlier
// attempt may make the condition fail.
func (r idempotentRequest) needsReceipt() bool {
	if t, ok := r.Message.(*ringdv1.TransactRequest); ok && checks.OnlyReads(t) {
		return false
	}
	_, hasCondition := r.condition()
	if r.isOnce() {
		return true
	}
	return hasCondition && !checks.IsAtMostOnce(r.options()) && checks.Delivery(r.delivery()) == nil
}

func (r idempotentRequest) timeout() *durationpb.Duration {
	if call, ok := r.Message.(*ringdv1.CallRequest); ok {
		return call.Timeout
	}
	return r.options().GetTimeout()
}

// setTimeout sets the request's timeout. It modifies r, so call it only on a result of copyWithID.
func (r idempotentRequest) setTimeout(d *durationpb.Duration) {
	if call, ok := r.Message.(*ringdv1.CallRequest); ok {
		call.Timeout = d
		return
	}
	r.options().Timeout = d
}

// storedKey returns the key that the request addresses, or nil if there is none.
func (r idempotentRequest) storedKey() *ringdv1.Key {
	if k, ok := r.Message.(checks.KeyRequest); ok {
		return k.GetKey()
	}
	return nil
}

// subject names the key, the entity or the partition that the request is about. It is empty for a whole bucket.
func (r idempotentRequest) subject() string {
	call, ok := r.Message.(*ringdv1.CallRequest)
	switch {
	case !ok:
		return string(r.storedKey().GetKey())
	case call.GetKey() != nil:
		return "entity " + string(call.GetKey())
	}
	return "partition " + strconv.FormatUint(uint64(call.GetPartition()), 10)
}

// condition reports whether the request has a condition. It also returns the context that if_match
// names, if there is one. A JSON Patch counts as a condition, and so does a patch in a transaction.
func (r idempotentRequest) condition() (context []byte, exists bool) {
	switch m := r.Message.(type) {
	case *ringdv1.TransactRequest:
		return nil, len(m.Conditions) > 0 || slices.ContainsFunc(m.Operations, isPatch)
	case *ringdv1.PatchRequest:
		return m.IfMatch, m.IfMatch != nil || m.JsonPatch != nil
	case interface{ GetIfMatch() []byte }:
		return m.GetIfMatch(), m.GetIfMatch() != nil
	case interface {
		GetIfMatch() bool
		GetContext() []byte
	}:
		if m.GetIfMatch() || r.impliesMatch {
			return m.GetContext(), true
		}
	}
	put, ok := r.Message.(*ringdv1.PutRequest)
	return nil, ok && put.IfAbsent
}

// copyWithID returns a deep copy of r with the given request_id. Unless r is a CallRequest, the
// copy's write options are never nil.
func (r idempotentRequest) copyWithID(id []byte) idempotentRequest {
	m := proto.Clone(r.Message).ProtoReflect()
	fields := m.Descriptor().Fields()
	m.Set(fields.ByName("request_id"), protoreflect.ValueOfBytes(id))
	if options := fields.ByName("options"); options != nil {
		m.Mutable(options)
	}
	return idempotentRequest{m.Interface(), r.impliesMatch}
}

// content encodes what a retry must repeat. It omits the options, because a retry may use another
// timeout or quorum.
func (r idempotentRequest) content() (string, error) {
	bare := r.copyWithID(nil)
	bare.setTimeout(nil)
	if o := bare.options(); o != nil {
		o.Reset()
	}
	if call, ok := bare.Message.(*ringdv1.CallRequest); ok {
		call.Resent = false
		call.First = false
	}
	if k := bare.storedKey(); k != nil {
		k.Reset() // skip the key: the receipt is named after it, and a retry may spell the default type differently
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(bare.Message)
	if err != nil {
		return "", replica.Invalid("request", "%v", err)
	}
	return string(encoded), nil
}

// fingerprintOf returns the hash by which a receipt recognises a retry of its request.
func fingerprintOf(method, user, content string) []byte { return hashOf(method, user, content) }

// hashOf returns a 16-byte hash of parts. Each part is length-prefixed, so the boundaries matter.
func hashOf(parts ...string) []byte {
	h := sha256.New()
	for _, part := range parts {
		h.Write(binary.AppendUvarint(nil, uint64(len(part))))
		h.Write([]byte(part))
	}
	return h.Sum(nil)[:16]
}
