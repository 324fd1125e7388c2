package request

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
)

// operationSpec is an entry in the table of operations. It describes an operation with request type Q and
// response type A.
type operationSpec[Q any, A proto.Message] struct {
	// method is the RPC whose access rule applies. The rule names the action that the caller needs a grant
	// for, and says whether the request is written to the audit log. It is empty for an operation that
	// only Core.subrequest runs.
	method string
	// ruledBy, if set, names the RPC whose access rule applies instead of method's. For example,
	// the rule of GroupChanges (each_item) does not check the request as a whole, so joining a
	// group uses the rule of Changes.
	ruledBy string
	// on returns the buckets to which the RPC's rule applies. If this field is nil, the request needs a
	// grant for all buckets.
	on func(Q) account.Range
	// reveals names the part of a request that would tell its sender something about stored values,
	// or returns "". Such a request also needs the grant to read. The field may be nil.
	reveals func(Q) string
	class   admissionClass
	// isRead reports whether a particular request should be admitted as a read, regardless of
	// operationSpec.class. It may be nil.
	isRead func(Q) bool

	// Most requests have one bucketAccess: the rule's action on one key in operationSpec.on. It has the
	// given bytes, and a write may grow unless addsNothing returns true. Both fields may be nil.
	bytes       func(Q) int
	addsNothing func(Q) bool
	// accesses, if set, lists a request's accesses instead, with call.addAccess. Its work counts for
	// the bucket of the first.
	accesses func(*call, Q) error
	// reservesBytes makes the bytes count against the write budget. Setting operationSpec.bytes implies it.
	reservesBytes bool
	// lease names the lease that a request only renews or ends, or returns "". Such a request passes
	// quotas, and within a bound also rates. The field may be nil.
	lease func(*Core, Q) string

	// scan is set if the operation pays page by page, through pacing.ReadPage.
	scan pacing.ScanKind
	// timeout returns a request's timeout, so that the wait for admission can be subtracted. The
	// operation itself must enforce the timeout. The field may be nil.
	timeout func(Q) *durationpb.Duration
	// boundsItself means that AnswerBytesMax does not apply, because the operation has a bound of its own.
	boundsItself bool

	// run executes a request, and may block. A streaming operation sets operationSpec.stream instead.
	run    func(*Core, context.Context, Q) (A, error)
	stream func(*Core, context.Context, Q, pageSender[A]) error
	// begin is a non-blocking alternative to operationSpec.run, for requests in a Pipeline (see
	// begin.go). It may be nil.
	begin func(*Core, *call, Q) bool
}

// admissionClass says how an operation is admitted.
type admissionClass uint8

const (
	// Operations of these two classes hold an admission permit while they run.
	reads admissionClass = iota + 1
	writes
	// paged is admitted like a read, but releases its permit immediately, because it reads one page
	// at a time at the client's pace.
	paged
	// unadmitted operations bypass admission, because they wait for other requests, or because their
	// subrequests are admitted individually.
	unadmitted
	// rateLimited operations bypass admission too, but count against their user's rate.
	rateLimited
)

func (c admissionClass) forAdmission() admission.Class {
	if c == writes || c == rateLimited {
		return admission.Write
	}
	return admission.Read
}

// operation is an operationSpec with its type parameters erased. Arguments of type any must be its Q.
type operation struct {
	Rule
	method        string
	requestType   reflect.Type // nil for a streaming operation
	answerType    reflect.Type // nil for a streaming operation
	class         admissionClass
	bytes         func(any) int
	addsNothing   func(any) bool
	accesses      func(*call) error
	reservesBytes bool
	lease         func(*call) string
	scan          pacing.ScanKind
	timeout       func(any) *durationpb.Duration
	boundsItself  bool
	run           func(*call) (proto.Message, error)
	begin         func(*call) bool
	// asRead replaces this operation for requests for which isRead returns true. Both may be nil.
	asRead *operation
	isRead func(any) bool
}

func (op *operation) bytesOf(request any) int {
	if op.bytes == nil {
		return 0
	}
	return op.bytes(request)
}

func (r operationSpec[Q, A]) operation() *operation {
	op := &operation{
		Rule: statedRules[cmp.Or(r.ruledBy, r.method)], method: r.method,
		class: r.class, bytes: untyped(r.bytes), timeout: untyped(r.timeout), boundsItself: r.boundsItself,
	}
	op.addsNothing = untyped(r.addsNothing)
	op.reservesBytes = r.reservesBytes || r.bytes != nil
	op.scan = r.scan
	op.on = untyped(r.on)
	op.reveals = untyped(r.reveals)
	if r.accesses != nil {
		op.accesses = func(c *call) error { return r.accesses(c, c.request.(Q)) }
	}
	if r.lease != nil {
		op.lease = func(c *call) string { return r.lease(c.core, c.request.(Q)) }
	}
	if r.begin != nil {
		op.begin = func(c *call) bool { return r.begin(c.core, c, c.request.(Q)) }
	}
	if r.stream != nil {
		op.run = r.runStream
		return op
	}
	op.requestType = reflect.TypeFor[Q]()
	op.answerType = reflect.TypeFor[A]()
	op.run = func(c *call) (proto.Message, error) {
		answer, err := r.run(c.core, c.ctx, c.request.(Q))
		if err != nil {
			return nil, err
		}
		return answer, nil
	}
	if r.isRead != nil {
		op.asRead = new(*op)
		op.isRead = untyped(r.isRead)
		op.asRead.class = reads
	}
	return op
}

// runStream runs a streaming operation. It rechecks the caller's grant before it sends each page.
func (r operationSpec[Q, A]) runStream(c *call) (proto.Message, error) {
	asked, send := c.op.Needs(c.request), c.send.(pageSender[A])
	return nil, r.stream(c.core, c.ctx, c.request.(Q), func(ctx context.Context, page A) error {
		if err := c.caller.Check(ctx, asked); err != nil {
			return err
		}
		return send(ctx, page)
	})
}

// untyped wraps f to accept an argument of any type. The wrapper returns the zero T unless its
// argument is a Q.
func untyped[Q, T any](f func(Q) T) func(any) T {
	if f == nil {
		return nil
	}
	return func(request any) (result T) {
		if q, ok := request.(Q); ok {
			return f(q)
		}
		return result
	}
}

// byMethod and byType index the table of operations by full RPC name and by request type. They are
// filled in init to avoid an initialization cycle, since some operations look up others.
var (
	byMethod = make(map[string]*operation)
	byType   = make(map[reflect.Type]*operation)
)

func init() {
	for _, op := range table() {
		byMethod[op.method] = op
		if op.requestType != nil {
			byType[op.requestType] = op
		}
	}
}

func operationOf(r proto.Message) (*operation, error) {
	switch op, ok := byType[reflect.TypeOf(r)]; {
	case !ok:
		return nil, checks.ErrUnknown
	case op.isRead != nil && op.isRead(r):
		return op.asRead, nil
	default:
		return op, nil
	}
}

// Methods returns the full names of the RPCs in the table of operations, sorted.
func Methods() []string { return slices.Sorted(maps.Keys(byMethod)) }

// checkReveals checks the read grant like operationSpec.reveals, for an operation that finds out only while
// running that its answer reveals stored values.
func checkReveals(ctx context.Context, r proto.Message, revealed string) error {
	asked := byType[reflect.TypeOf(r)].Needs(r)
	asked.Reveals = revealed
	return CallerOf(ctx).Check(ctx, asked)
}
