package entity

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	// onceCallsMax and onceBytesMax limit the ids and the answers in an entity's log of
	// exactly-once calls, which is rewritten with every change of its state.
	onceCallsMax = 1000
	onceBytesMax = 256 << 10
	// futureCallsMax limits the ids in the log whose time has not come yet. It is less than the share
	// of an idClass, so a full log always has an older id to forget.
	futureCallsMax = onceCallsMax / 4
	// onceAnswerBytesMax bounds the answer that is remembered for one exactly-once call.
	onceAnswerBytesMax = 64 << 10
	// clockSkewMax is how far ahead of the cluster's time the timestamp in the request id of an
	// exactly-once call may be.
	clockSkewMax = time.Minute
)

// dedupLog has the answers to an entity's recent exactly-once calls. A request id begins with the
// time at which the caller generated it.
//
// Two invariants hold for every exactly-once call that the entity has run:
//   - Its id, or a later one of its series, is in Calls or Spent, or its timestamp is at most the
//     cutoff of its class.
//   - Its id is in Calls, or its timestamp is at most Forgotten. Releases before 0.6 rely on this,
//     and drop all other fields.
type dedupLog struct {
	// Calls is the encoded list of calls, oldest first. Each entry consists of the request id, a byte
	// that is 1 if the handler failed, the error code, and the response body. The code and the body are
	// prefixed with their varint length.
	Calls []byte `json:"calls,omitempty"`
	// Users has the userHash of each entry of Calls, in the same order. It may end early.
	Users []byte `json:"users,omitempty"`
	// Forgotten is the newest timestamp of any request id that was dropped from Calls, in Unix
	// milliseconds.
	Forgotten int64 `json:"forgotten,omitempty"`
	// Spent has the ids of the calls whose answers were dropped, one after the other.
	Spent []byte `json:"spent,omitempty"`
	// Cutoffs has, for each idClass, the timestamp up to which unknown ids are refused. If it is
	// zero, Forgotten applies to all classes.
	Cutoffs [idClasses]int64 `json:"cutoffs,omitzero"`
	// Resent lists the at-least-once calls that were resent: see resent.go.
	Resent []byte `json:"resent,omitempty"`
}

const idBytes = len(causal.RequestID{})

// The values of dedupEntry.outcome. dedupLog.Calls has only the first two.
const (
	entrySucceeded byte = iota
	entryFailed
	entryWithoutAnswer
)

// dedupEntry is one decoded call of a dedupLog. Its slices alias the log.
type dedupEntry struct {
	request    causal.RequestID
	user       userHash
	outcome    byte
	code, body []byte
	encoded    []byte // the whole entry; nil for an id in dedupLog.Spent
}

func (c *dedupEntry) unixMilli() int64 { return c.request.Time().UnixMilli() }

func (c *dedupEntry) answer() (replica.CallAnswer, error) {
	if c.outcome == entryWithoutAnswer {
		return replica.CallAnswer{}, errAnswerDropped
	}
	return replica.CallAnswer{Failed: c.outcome == entryFailed, Code: string(c.code), Body: slices.Clone(c.body)}, nil
}

var (
	errAnswerDropped = errNotRemembered("the entity has executed the call, but no longer remembers its answer")
	errTooOld        = errNotRemembered(
		"the entity no longer remembers calls as old as this one, so it can't tell whether it has executed it; if the call is new, the caller's clock is behind")
	// errFirstTooOld replaces errTooOld for a first attempt, which can't have run before.
	errFirstTooOld = replica.Invalid("request_id", "is older than the calls that the entity remembers: correct the caller's clock")
)

func errNotRemembered(message string) error {
	return &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, Lasting: true, Message: message}
}

// encodeCall encodes the answer to a request, as an entity remembers it:
//
//	+------------------+--------------+-----------------+------+-----------------+------+
//	| request id (16B) | outcome (1B) | length (varint) | Code | length (varint) | Body |
//	+------------------+--------------+-----------------+------+-----------------+------+
func encodeCall(request causal.RequestID, a replica.CallAnswer) []byte {
	outcome := entrySucceeded
	if a.Failed {
		outcome = entryFailed
	}
	call := append(request[:], outcome)
	call = append(binary.AppendUvarint(call, uint64(len(a.Code))), a.Code...)
	return append(binary.AppendUvarint(call, uint64(len(a.Body))), a.Body...)
}

// cutCall returns the first call in b, and the rest of b. It reports false if there is none, or if b is malformed.
func cutCall(b []byte) (c dedupEntry, rest []byte, ok bool) {
	if len(b) <= len(c.request) {
		return c, b, false
	}
	rest = b[copy(c.request[:], b):]
	c.outcome, rest = rest[0], rest[1:]
	for _, part := range [...]*[]byte{&c.code, &c.body} {
		n, size := binary.Uvarint(rest)
		if size <= 0 || n > uint64(len(rest)-size) {
			return c, b, false
		}
		*part, rest = rest[size:size+int(n)], rest[size+int(n):]
	}
	c.encoded = b[:len(b)-len(rest)]
	return c, rest, true
}

// entries yields the exactly-once calls in the log, first those without an answer.
func (o dedupLog) entries(yield func(dedupEntry) bool) {
	for id := range slices.Chunk(o.Spent, idBytes) {
		if !yield(dedupEntry{request: causal.RequestID(id), outcome: entryWithoutAnswer}) {
			return
		}
	}
	users := o.Users
	for c, rest, ok := cutCall(o.Calls); ok; c, rest, ok = cutCall(rest) {
		n := copy(c.user[:], users)
		users = users[n:]
		if !yield(c) {
			return
		}
	}
}

func (o dedupLog) count() (n int) {
	for range o.entries {
		n++
	}
	return n
}

func isListOfCalls(b []byte) bool {
	for ok := true; ok; {
		_, b, ok = cutCall(b)
	}
	return len(b) == 0
}

func (o dedupLog) check() error {
	if !isListOfCalls(o.Calls) || !isListOfCalls(o.Resent) || len(o.Spent)%idBytes != 0 {
		return errors.New("decoding entity record: the list of calls is malformed")
	}
	return nil
}

func (o dedupLog) hasCutoffs() bool { return o.Cutoffs != [idClasses]int64{} }

// cutoffs returns the cutoff of each idClass. None is zero.
func (o dedupLog) cutoffs() [idClasses]int64 {
	if o.hasCutoffs() {
		return o.Cutoffs
	}
	all := max(o.Forgotten, 1)
	return [...]int64{all, all, all}
}

// find returns the recorded answer for the given request id. If it reports false without an error,
// the call was never executed. The argument now is in Unix milliseconds.
func (o dedupLog) find(request causal.RequestID, now int64, k retention) (none replica.CallAnswer, found bool, _ error) {
	class := classOf(request)
	idTime := request.Time().UnixMilli()
	isSuperseded := false
	inFuture := 0
	for c := range o.entries {
		if c.request == request {
			answer, err := c.answer()
			return answer, err == nil, err
		}
		if class != singleID && c.request.Supersedes(request) {
			isSuperseded = true
		}
		if idTime > now && c.unixMilli() > now {
			inFuture++
		}
	}
	switch {
	case isSuperseded:
		return none, false, errNotRemembered("the entity no longer remembers the call, because it was answered before")
	case idTime > now+clockSkewMax.Milliseconds():
		return none, false, replica.Invalid("request_id",
			"has a time in the future: correct the caller's clock, and begin each id with the time, as a UUID of version 7 does")
	case idTime <= max(o.cutoffs()[class], now-k.windowOf(class).Milliseconds()):
		// The call is too old to tell whether it has run. Comparing with the cutoff is not enough,
		// because that is lost when the record of a deleted entity expires. So any id older than
		// the window is rejected too.
		return none, false, errTooOld
	case inFuture >= futureCallsMax:
		full := replica.Errorf(replica.KindOverloaded,
			"the entity remembers %d calls whose ids have a time in the future, which is the limit: correct the caller's clock", inFuture)
		full.Field = "request_id"
		full.RetryAfter = time.Duration(idTime-now) * time.Millisecond
		return none, false, full
	}
	return none, false, nil
}

// with returns a copy of the log with the given call appended. It returns an error if the answer is
// too large to be remembered.
func (o dedupLog) with(request causal.RequestID, a replica.CallAnswer) (dedupLog, error) {
	if len(a.Body) > onceAnswerBytesMax {
		return o, permanentErrorf("the result has %d bytes, above the limit of %d for an exactly-once call",
			len(a.Body), onceAnswerBytesMax)
	}
	o.Calls = slices.Concat(o.Calls, encodeCall(request, a))
	return o, nil
}

// withoutAnswer returns a copy of the log that remembers the id of a further call, but not its answer.
func (o dedupLog) withoutAnswer(request causal.RequestID) dedupLog {
	o.Cutoffs = o.cutoffs() // before Forgotten changes, from which they may follow
	o.Forgotten = max(o.Forgotten, request.Time().UnixMilli())
	o.Spent = slices.Concat(o.Spent, request[:])
	return o
}

// joined returns a log that remembers or refuses every call that o or later does.
func (o dedupLog) joined(later dedupLog) dedupLog {
	if o.hasCutoffs() || later.hasCutoffs() {
		o.Cutoffs = o.cutoffs()
		for class, cutoff := range later.cutoffs() {
			o.Cutoffs[class] = max(o.Cutoffs[class], cutoff)
		}
	}
	if len(later.Users) > 0 {
		o.Users = append(o.paddedUsers(), later.Users...)
	}
	o.Calls = slices.Concat(o.Calls, later.Calls)
	o.Forgotten = max(o.Forgotten, later.Forgotten)
	o.Spent = slices.Concat(o.Spent, later.Spent)
	o.Resent = slices.Concat(o.Resent, later.Resent)
	return o
}
