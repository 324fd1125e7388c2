package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/records"
)

// decodeBuffers holds the buffers into which an executor decodes objects that it needs during one request
// only. The next request overwrites them. This saves allocations: a strict write decodes five such
// objects at its three owners, and each is larger than its record.
type decodeBuffers struct {
	record       []byte // copied from the cache; stays small, because large records are not cached
	stored, sent causal.Object
}

// scratchSentMax is the largest encoded object that is decoded into the reusable buffer
// decodeBuffers.sent, which stays in memory while the executor is idle.
const scratchSentMax = 16 << 10

// loadBriefly is like records.Batch.Load, but decodes into reusable buffers. The caller must not keep any of
// the result beyond the current request, not even in an answer or in the batch. If keepsEncoded is
// true, it may keep StoredObject.Encoded.
func (p *partition) loadBriefly(k replica.Key, keepsEncoded bool) (records.StoredObject, error) {
	x := p.x
	s := records.StoredObject{Key: k, DiskKey: p.batch.DiskKey(k)}
	if p.batch.Changes(s.DiskKey) {
		return p.batch.LoadAt(k, s.DiskKey)
	}
	var isCached bool
	if keepsEncoded {
		s.Encoded, isCached = x.cache.Append(nil, s.DiskKey)
	} else {
		x.scratch.record, isCached = x.cache.Append(x.scratch.record[:0], s.DiskKey)
		s.Encoded = x.scratch.record
	}
	if !isCached {
		return p.batch.LoadAt(k, s.DiskKey)
	}
	var err error
	x.scratch.stored, err = causal.DecodeObjectOver(s.Encoded, x.scratch.stored)
	if err != nil {
		return p.batch.LoadAt(k, s.DiskKey) // Load reports the corruption
	}
	s.Object = x.scratch.stored
	return s, nil
}

// decodeSent decodes an object from a message into a reusable buffer. The result is valid during
// the current request only.
func (s *decodeBuffers) decodeSent(encoded []byte) (_ causal.Object, err error) {
	if len(encoded) > scratchSentMax {
		return decodeSent(encoded)
	}
	s.sent, err = causal.DecodeObjectOver(encoded, s.sent)
	return asSent(s.sent, err)
}
