package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Transaction reads and changes up to 100 keys of strict bucket types atomically. The keys may
// be in any buckets, and each is written at most once.
type Transaction struct {
	// The field If lists the conditions. Unless all of them hold, the transaction has no effect.
	If []Condition
	// The field Then lists the operations. A get sees the effects of the operations before it.
	Then []Operation
}

// Condition is what a [Transaction] requires of a key. Methods of [Bucket] make conditions.
type Condition struct {
	key     objectKey
	message *ringdv1.TransactRequest_Condition
}

// HasVersion is the condition that the key's value has the given [Object.Version]. With 0, the key must have no value.
func (b *Bucket) HasVersion(key string, version uint64) Condition {
	return b.condition(key, &ringdv1.TransactRequest_Condition{
		Requires: &ringdv1.TransactRequest_Condition_Version{Version: version},
	})
}

// HasValue is the condition that the key has the given value.
func (b *Bucket) HasValue(key string, value []byte) Condition {
	return b.condition(key, &ringdv1.TransactRequest_Condition{
		Requires: &ringdv1.TransactRequest_Condition_Value{Value: slices.Clone(value)},
	})
}

// Exists is the condition that the key has a value.
func (b *Bucket) Exists(key string) Condition {
	return b.condition(key, &ringdv1.TransactRequest_Condition{
		Requires: &ringdv1.TransactRequest_Condition_Exists{Exists: true},
	})
}

// Absent is the condition that the key has no value.
func (b *Bucket) Absent(key string) Condition { return b.HasVersion(key, 0) }

func (b *Bucket) condition(key string, c *ringdv1.TransactRequest_Condition) Condition {
	k := b.objectKey(key)
	c.Key = protoKey(k)
	return Condition{k, c}
}

func (b *Bucket) objectKey(key string) objectKey {
	return objectKey{bucketType: b.bucketType, bucket: b.name, key: key}
}

// String says what the condition requires.
func (c Condition) String() string {
	requires := "has no value"
	switch _, isValue := c.message.GetRequires().(*ringdv1.TransactRequest_Condition_Value); {
	case isValue:
		requires = "has the value " + quoted(string(c.message.GetValue()))
	case c.message.GetExists():
		requires = "has a value"
	case c.message.GetVersion() != 0:
		requires = fmt.Sprintf("has version %d", c.message.GetVersion())
	}
	return quoted(c.key.bucket) + " " + quoted(c.key.key) + " " + requires
}

// Operation is a put, a patch, a deletion or a get in a [Transaction]. Methods of [Bucket] make operations.
type Operation struct {
	key        objectKey
	message    *ringdv1.TransactRequest_Operation
	invalidErr *Error
}

// PutOp is the operation that writes a value. The options are [ContentType], [Metadata], [WithTTL],
// [WithExpiry] and [KeepTTL].
func (b *Bucket) PutOp(key string, value []byte, opts ...PutOption) Operation {
	p := b.put(key, value, opts)
	if p.needsPatch() {
		return (&patchOp{p, wholeValue}).inTransaction()
	}
	return Operation{
		p.key, &ringdv1.TransactRequest_Operation{
			Kind: &ringdv1.TransactRequest_Operation_Put{Put: &ringdv1.TransactRequest_Put{
				Key:          p.protoKey,
				Value:        p.value,
				ContentType:  p.contentType,
				Metadata:     p.metadata,
				Ttl:          p.ttl,
				ExpiryUnixMs: p.expiry,
			}},
		}, p.checkForTransaction(),
	}
}

// PatchOp is the operation that applies a merge patch, as [Bucket.Patch] does. It takes the options of
// [Bucket.PutOp]. If it fails as operation N, the transaction has no effect, and its error is
// [ErrPrecondition] with the field "operations[N]". It is [ErrInvalid] if the value is not JSON, or the
// result is above a limit. A [Bucket.GetOp] after it returns the new value.
func (b *Bucket) PatchOp(key string, patch []byte, opts ...PutOption) Operation {
	return b.patchOp(key, mergePatch, patch, opts).inTransaction()
}

// JSONPatchOp is like [Bucket.PatchOp], for the patches of [Bucket.JSONPatch].
func (b *Bucket) JSONPatchOp(key string, patch []byte, opts ...PutOption) Operation {
	return b.patchOp(key, jsonPatch, patch, opts).inTransaction()
}

func (op *patchOp) inTransaction() Operation {
	kind := &ringdv1.TransactRequest_Operation_Patch{Patch: op.change()}
	return Operation{op.key, &ringdv1.TransactRequest_Operation{Kind: kind}, op.checkForTransaction()}
}

func (p *putOp) checkForTransaction() *Error {
	s := &p.settings
	if p.overwrite || p.ifAbsent || p.answer != 0 || s.ifMatch || s.context != nil ||
		s.hasQuorums() || s.id != (RequestID{}) || s.delivery != 0 {
		return invalid("options",
			"a write in a transaction takes only ContentType, Metadata, WithTTL, WithExpiry and KeepTTL")
	}
	return p.invalidErr
}

func (s *writeSettings) hasQuorums() bool {
	return s.w != nil || s.pw != nil || s.dw != nil || s.sloppy != nil
}

// DeleteOp is the operation that removes a key's value, if it has one.
func (b *Bucket) DeleteOp(key string) Operation {
	k := b.objectKey(key)
	return Operation{
		key: k,
		message: &ringdv1.TransactRequest_Operation{
			Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: protoKey(k)},
		},
	}
}

// GetOp is the operation that reads a key.
func (b *Bucket) GetOp(key string) Operation {
	k := b.objectKey(key)
	return Operation{
		key:     k,
		message: &ringdv1.TransactRequest_Operation{Kind: &ringdv1.TransactRequest_Operation_Get{Get: protoKey(k)}},
	}
}

func (o Operation) isWrite() bool { return o.message.GetGet() == nil }

// Committed is the result of a successful transaction.
type Committed struct {
	// Results has one Object for each operation: the state of its key just after the operation. The
	// Object is empty if the key has no value. Only the result of a get has a sibling.
	Results []Object
	// Replayed is true if an earlier attempt committed and its answer was lost. Results is then empty.
	Replayed bool
	// RequestID is the id of the transaction. It is zero if the transaction writes nothing.
	RequestID RequestID
}

// ConditionsError names the conditions for which a transaction was refused. An [Error] with [ErrPrecondition] wraps it.
type ConditionsError struct {
	// Failed lists the indexes in [Transaction.If] of the conditions that failed, in order. It is empty
	// if the response that listed them was lost, and all conditions have become true since.
	Failed []int
	all    []Condition
}

// Error says which conditions do not hold.
func (e *ConditionsError) Error() string {
	if len(e.Failed) == 0 {
		return "a condition did not hold at an earlier attempt"
	}
	var required []string
	for _, i := range e.Failed {
		if i < len(e.all) {
			required = append(required, e.all[i].String())
		}
	}
	return "the transaction requires that " + strings.Join(required, ", and that ")
}

// Transact carries out all operations of t if all its conditions hold. If a condition fails,
// nothing is applied, and the error is [ErrPrecondition], wrapping a [*ConditionsError]. To compute
// writes from reads, use [Client.RunTransaction].
//
// After an attempt with an unknown outcome, the client retries if the transaction can take effect
// only once: if it has a condition on the version of a key that it writes, or is [ExactlyOnce]. Any other
// transaction that writes ends with [ErrUnknown] then.
//
// The options are [Deliver] and [WithRequestID].
func (c *Client) Transact(ctx context.Context, t Transaction, opts ...WriteOption) (Committed, error) {
	op := newTransactOp(t, opts)
	r, err := c.do(ctx, op)
	if e, ok := errors.AsType[*Error](err); ok {
		e.Bucket, e.Key = "", "" // the bucket and key were only set for routing
		if e.Code == CodePrecondition && (e.refusal != nil || e.Field == "conditions") {
			failed := &ConditionsError{all: t.If}
			for _, i := range e.refusal.GetFailedConditions() {
				failed.Failed = append(failed.Failed, int(i))
			}
			e.Message = ""
			e.cause = failed
		}
		return Committed{}, e
	}
	out := Committed{Replayed: r.GetTransact().GetReplayed(), RequestID: op.id}
	for _, result := range r.GetTransact().GetResults() {
		o := Object{Context: result.GetContext(), Version: result.GetVersion()}
		if found := result.GetValue(); found != nil {
			o.Siblings = siblings([]*ringdv1.Sibling{found})
		}
		out.Results = append(out.Results, o)
	}
	return out, nil
}

type transactOp struct {
	opHeader
	request ringdv1.TransactRequest // template that lacks the request id and the options
	isOnce  bool
}

func newTransactOp(t Transaction, opts []WriteOption) *transactOp {
	var s writeSettings
	for _, o := range opts {
		o(&s)
	}
	op := &transactOp{opHeader: opHeader{name: "transact"}, isOnce: s.delivery == ExactlyOnce}
	op.allKeys = make([]objectKey, 0, len(t.If)+len(t.Then))
	for _, c := range t.If {
		op.allKeys = append(op.allKeys, c.key)
		op.request.Conditions = append(op.request.Conditions, c.message)
		op.invalidErr = cmp.Or(op.invalidErr, checkTexts(textField{"bucket_type", c.key.bucketType}))
	}
	for _, o := range t.Then {
		op.allKeys = append(op.allKeys, o.key)
		op.request.Operations = append(op.request.Operations, o.message)
		op.invalidErr = cmp.Or(op.invalidErr, o.invalidErr, checkTexts(textField{"bucket_type", o.key.bucketType}))
	}
	if s.ifMatch || s.context != nil || s.hasQuorums() || s.delivery == AtMostOnce {
		op.invalidErr = invalid("options",
			"a transaction takes only WithRequestID, and Deliver with AtLeastOnce or ExactlyOnce")
	}
	primary, role := t.primary()
	op.key = primary
	op.size = proto.Size(&op.request)
	op.write = role <= roleWritten
	// A transaction without keys has no bucket type. Route it by the default type, and let the
	// member reject it.
	op.key.bucketType = cmp.Or(op.key.bucketType, defaultBucketType)
	if op.write {
		op.id = s.requestID()
		op.resend = resendNever
		op.repeat = repeatNever
		if op.isOnce || role == roleDecides {
			// If the caller supplied the request id, this may be a retry of an earlier call, so
			// mark it as one. Exactly-once transactions need no mark, because the key records their
			// ids.
			op.resend = resendTransaction
			op.repeated = s.id != RequestID{} && !op.isOnce
		}
	}
	return op
}

// keyRole says what a transaction does with a key.
type keyRole uint8

const (
	roleDecides keyRole = iota // the key is written, and has a version condition
	roleWritten
	roleRead
	roleNone
)

// primary returns the transaction's primary key: the key that records whether it commits. Written
// keys with a version condition are preferred, then other written keys, then keys that are only
// read. The smallest key breaks a tie. If the transaction takes locks, the client sends it to
// that key's Paxos leader, which saves messages.
func (t Transaction) primary() (primary objectKey, lowest keyRole) {
	lowest = roleNone
	consider := func(k objectKey, role keyRole) {
		if cmp.Or(cmp.Compare(role, lowest), cmp.Compare(k.bucketType, primary.bucketType),
			cmp.Compare(k.bucket, primary.bucket), cmp.Compare(k.key, primary.key)) < 0 {
			primary, lowest = k, role
		}
	}
	for _, c := range t.If {
		consider(c.key, roleRead)
	}
	for _, o := range t.Then {
		switch {
		case !o.isWrite():
			consider(o.key, roleRead)
		case slices.ContainsFunc(t.If, func(c Condition) bool { return c.key == o.key && c.message.GetVersion() != 0 }):
			consider(o.key, roleDecides)
		default:
			consider(o.key, roleWritten)
		}
	}
	return primary, lowest
}

func (op *transactOp) head() *opHeader { return &op.opHeader }

func (op *transactOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	r := &ringdv1.TransactRequest{
		Conditions: op.request.Conditions, Operations: op.request.Operations,
		Options: &ringdv1.WriteOptions{Timeout: durationpb.New(timeout), Repeated: op.repeated},
	}
	if op.write {
		r.RequestId = op.id[:]
	}
	if op.isOnce {
		r.Options.Delivery = ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
	}
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Transact{Transact: r}}
}

// refusalIn returns a precondition error if r is the response to a transaction that did not commit,
// and otherwise nil. As with a conditional write, the cause may be that another attempt of the same
// request was applied.
func refusalIn(r attemptResult) *Error {
	answer := r.response.GetTransact()
	if answer == nil || answer.Committed {
		return nil
	}
	conditions := r.attempt.request.GetTransact().GetConditions()
	return &Error{
		Code:       CodePrecondition,
		Message:    "a condition does not hold",
		Address:    r.attempt.endpoint.address,
		fromMember: true,
		refusal:    answer,
		mayBeFinal: isOnceTransaction(r.attempt.request) ||
			slices.ContainsFunc(answer.FailedConditions, func(i uint32) bool {
				return int(i) < len(conditions) && conditions[i].GetVersion() != 0
			}),
	}
}

func isOnceTransaction(r *ringdv1.PipelineRequest) bool {
	return r.GetTransact().GetOptions().GetDelivery() == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
}
