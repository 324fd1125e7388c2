package entity

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
)

const (
	// onceCallsMax and onceBytesMax limit an entity's log of exactly-once calls, which is rewritten
	// with every change of its state.
	onceCallsMax = 1000
	onceBytesMax = 256 << 10
	// onceAnswerBytesMax bounds the answer to one exactly-once call.
	onceAnswerBytesMax = 64 << 10
	// clockSkewMax is how far ahead of the cluster's time the timestamp in the request id of an
	// exactly-once call may be.
	clockSkewMax = time.Minute
)

// dedupLog has the answers to an entity's recent exactly-once calls. A request id begins with the
// time at which the caller generated it.
//
// Invariant: every exactly-once call that the entity has run is either listed in the field Calls,
// or has an id whose timestamp is at most the field Forgotten.
type dedupLog struct {
	// Calls is the encoded list of calls, oldest first. Each entry consists of the request id, a byte
	// that is 1 if the handler failed, the error code, and the response body. The code and the body are
	// prefixed with their varint length.
	Calls []byte `json:"calls,omitempty"`
	// Forgotten is the newest timestamp of any request id that was dropped from the log, in Unix
	// milliseconds.
	Forgotten int64 `json:"forgotten,omitempty"`
}

// dedupEntry is one decoded entry of dedupLog.Calls. Its slices alias that buffer.
type dedupEntry struct {
	request    causal.RequestID
	failed     bool
	code, body []byte
}

// cutCall returns the first call in b, and the rest of b. It reports false if there is none, or if b is malformed.
func cutCall(b []byte) (c dedupEntry, rest []byte, ok bool) {
	if len(b) <= len(c.request) {
		return c, b, false
	}
	rest = b[copy(c.request[:], b):]
	c.failed, rest = rest[0] == 1, rest[1:]
	for _, part := range [...]*[]byte{&c.code, &c.body} {
		n, size := binary.Uvarint(rest)
		if size <= 0 || n > uint64(len(rest)-size) {
			return c, b, false
		}
		*part, rest = rest[size:size+int(n)], rest[size+int(n):]
	}
	return c, rest, true
}

// count returns the number of well-formed entries in the log, and any bytes that follow them.
func (o dedupLog) count() (n int, rest []byte) {
	for rest = o.Calls; ; n++ {
		var ok bool
		if _, rest, ok = cutCall(rest); !ok {
			return n, rest
		}
	}
}

func (o dedupLog) check() error {
	if _, rest := o.count(); len(rest) > 0 {
		return errors.New("decoding entity record: the list of calls is malformed")
	}
	return nil
}

// find returns the recorded answer for the given request id. If it reports false without an error,
// the call was never executed. The argument now is in Unix milliseconds.
func (o dedupLog) find(request causal.RequestID, now int64, window time.Duration) (replica.CallAnswer, bool, error) {
	for c, rest, ok := cutCall(o.Calls); ok; c, rest, ok = cutCall(rest) {
		if c.request == request {
			return replica.CallAnswer{Failed: c.failed, Code: string(c.code), Body: slices.Clone(c.body)}, true, nil
		}
	}
	switch idTime := request.Time().UnixMilli(); {
	case idTime > now+clockSkewMax.Milliseconds():
		return replica.CallAnswer{}, false, replica.Invalid("request_id",
			"has a time in the future: correct the caller's clock, and begin each id with the time, as a UUID of version 7 does")
	case idTime <= max(o.Forgotten, now-window.Milliseconds()):
		// The call is too old to tell whether it has run. Comparing with o.Forgotten is not enough,
		// because that field is lost when the record of a deleted entity expires. So any id older than
		// the window is rejected too.
		return replica.CallAnswer{}, false, &replica.Error{
			Kind: replica.KindUnknown, MaybeApplied: true, Lasting: true,
			Message: "the entity no longer remembers calls as old as this one, so it can't tell whether it has executed it; if the call is new, the caller's clock is behind",
		}
	}
	return replica.CallAnswer{}, false, nil
}

// with returns a copy of the log with the given call appended. It returns an error if the answer is
// too large to be remembered.
func (o dedupLog) with(request causal.RequestID, a replica.CallAnswer) (dedupLog, error) {
	if len(a.Body) > onceAnswerBytesMax {
		return o, permanentErrorf("the result has %d bytes, above the limit of %d for an exactly-once call",
			len(a.Body), onceAnswerBytesMax)
	}
	failed := byte(0)
	if a.Failed {
		failed = 1
	}
	call := append(request[:], failed)
	call = append(binary.AppendUvarint(call, uint64(len(a.Code))), a.Code...)
	call = append(binary.AppendUvarint(call, uint64(len(a.Body))), a.Body...)
	o.Calls = slices.Concat(o.Calls, call)
	return o, nil
}

// trimmed returns the log without the calls that are older than window. It drops further calls,
// oldest first, until the log is within its size limits.
func (o dedupLog) trimmed(now int64, window time.Duration) dedupLog {
	for n, _ := o.count(); n > 0; n-- {
		c, rest, _ := cutCall(o.Calls)
		idTime := c.request.Time().UnixMilli()
		if idTime > now-window.Milliseconds() && n <= onceCallsMax && len(o.Calls) <= onceBytesMax {
			return o
		}
		o.Calls = rest
		o.Forgotten = max(o.Forgotten, idTime)
	}
	o.Calls = nil
	return o
}
