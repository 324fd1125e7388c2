package client

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Written is the result of a write. An [AtMostOnce] write is not acknowledged, so only its
// RequestID is set.
type Written struct {
	// Context covers the write and everything that it replaced. It covers the key's other siblings
	// only if the put had the option [ReturnBody] or [ReturnHead].
	Context Context
	// Siblings are the siblings that the key has after the write, if [ReturnBody] or [ReturnHead] asked for them.
	Siblings []Sibling
	// SiblingCount is how many siblings the key has after a put. It is set regardless of the
	// options. If it is above 1, the key has other values that the put did not replace. Equal values
	// count each, although a read shows them as one. It is 0 if the member can't tell.
	SiblingCount int
	// Version is the version that a put gave to a strict key: see [Sibling]. It is 0 after a
	// delete, and for other keys.
	Version uint64
	// RequestID is the id of the write.
	RequestID RequestID
}

// Put writes a value. The options [Replaces] and [Overwrite] say which existing values to replace.
// Without these options, the new value becomes a sibling of the existing ones. A strict key has no
// siblings: a put replaces its value, and Replaces is a condition.
func (b *Bucket) Put(ctx context.Context, key string, value []byte, opts ...PutOption) (Written, error) {
	p := b.put(key, value, opts)
	p.matchIfStrict(ctx, b, new(strictnessOnce))
	switch {
	case p.needsPatch():
		return b.c.patch(ctx, &patchOp{p, wholeValue})
	case b.needsOverwrite(p):
		return b.putOver(ctx, p)
	}
	return b.c.sendPut(ctx, p)
}

func (c *Client) sendPut(ctx context.Context, p *putOp) (Written, error) {
	r, err := c.do(ctx, p)
	if err != nil {
		return Written{}, err
	}
	return p.result(r.GetPut()), nil
}

// matchIfStrict makes the put's context a condition if the key is strict, unless other options say what
// the put replaces.
func (p *putOp) matchIfStrict(ctx context.Context, b *Bucket, o *strictnessOnce) {
	if !p.ifAbsent && !p.overwrite {
		o.matchIfStrict(ctx, b, &p.opHeader, &p.settings)
	}
}

func (b *Bucket) put(key string, value []byte, opts []PutOption) *putOp {
	p := &putOp{opHeader: b.head("put", key)}
	p.write = true
	// Copy the value, because an abandoned attempt may still be sent after Put has returned.
	p.value = append([]byte{}, value...)
	for _, o := range opts {
		o.applyPut(p)
	}
	p.prepare()
	return p
}

type putOp struct {
	opHeader
	settings    writeSettings
	value       []byte
	contentType string
	metadata    map[string]string
	ifAbsent    bool
	overwrite   bool
	// isReadByMember is set with overwrite if a member finds the values to replace.
	isReadByMember bool
	// At most one of ttl and expiry is set. The expiry is in Unix milliseconds.
	ttl      *durationpb.Duration
	expiry   *int64
	keepsTTL bool
	answer   ringdv1.PutRequest_Return
	protoKey *ringdv1.Key
}

// prepare sets the fields that all attempts share.
func (p *putOp) prepare() {
	p.setWrite(&p.settings)
	p.needsStrict = p.needsStrict || p.ifAbsent
	p.returnsValues = p.answer == ringdv1.PutRequest_RETURN_BODY
	p.protoKey = protoKey(p.key)
	if s := &p.settings; p.overwrite && !s.ifExists && (p.ifAbsent || s.ifMatch || len(s.context) > 0) {
		p.invalidErr = invalid("options",
			"Overwrite can't be combined with Replaces, IfMatch or IfAbsent: use one of them")
	}
	p.size += len(p.value) + len(p.contentType) + len(p.settings.context)
	p.invalidErr = cmp.Or(p.invalidErr, checkTexts(textField{"content_type", p.contentType}))
	for k, v := range p.metadata {
		p.size += len(k) + len(v)
		p.invalidErr = cmp.Or(p.invalidErr, checkTexts(textField{"metadata", k}, textField{"metadata", v}))
	}
}

func (p *putOp) head() *opHeader { return &p.opHeader }

// putMessage holds all parts of one attempt's message, so that they share an allocation.
type putMessage struct {
	outer   ringdv1.PipelineRequest
	choice  ringdv1.PipelineRequest_Put
	put     ringdv1.PutRequest
	options ringdv1.WriteOptions
	timeout durationpb.Duration
}

func (p *putOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	m := new(putMessage)
	p.fill(m, timeout)
	m.choice.Put = &m.put
	m.outer.Request = &m.choice
	return &m.outer
}

func (p *putOp) request(timeout time.Duration) *ringdv1.PutRequest {
	m := new(putMessage)
	p.fill(m, timeout)
	return &m.put
}

func (p *putOp) fill(m *putMessage, timeout time.Duration) {
	setDuration(&m.timeout, timeout)
	p.settings.fill(&m.options)
	m.options.Timeout = &m.timeout
	m.options.Repeated = p.repeated
	m.options.Resent = p.resent
	r := &m.put
	r.Key = p.protoKey
	r.Value = p.value
	r.ContentType = p.contentType
	r.Metadata = p.metadata
	r.Context = p.settings.context
	r.Options = &m.options
	r.Return = p.answer
	r.Ttl = p.ttl
	r.ExpiryUnixMs = p.expiry
	r.IfAbsent = p.ifAbsent
	r.IfMatch = p.settings.ifMatch
	r.RequestId = p.id[:]
}

func (p *putOp) result(r *ringdv1.PutResponse) Written {
	return Written{
		Context:      r.GetContext(),
		Siblings:     siblings(r.GetSiblings()),
		SiblingCount: int(r.GetSiblingCount()),
		RequestID:    p.id,
		Version:      r.GetVersion(),
	}
}

func (s *writeSettings) requestID() RequestID {
	if s.id != (RequestID{}) {
		return s.id
	}
	return NewRequestID()
}

func (s *writeSettings) fill(o *ringdv1.WriteOptions) {
	o.W = s.w
	o.Pw = s.pw
	o.Dw = s.dw
	o.Sloppy = s.sloppy
	o.Delivery = ringdv1.Delivery(s.delivery)
}
