package request

import (
	"context"
	"sync"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
)

// Session makes requests for one caller. It is safe for concurrent use, and needs no closing.
type Session struct {
	core   *Core
	caller Caller
}

// Open returns the session of a caller, who must not be nil. It checks nothing yet, and allocates nothing.
func (c *Core) Open(caller Caller) Session {
	if caller == nil {
		panic("request: a session needs a caller")
	}
	return Session{c, caller}
}

// LogIn checks only the caller's login. A front end calls it before it reads a large request, so
// that an unauthenticated client can't make the member allocate memory. Action names the request in
// the audit log.
func (s Session) LogIn(ctx context.Context, action string) error {
	return s.caller.Check(ctx, guard.Request{Action: action, AnyUser: true})
}

// User returns the name with which the caller has logged in. It is empty while accounts are off.
func (s Session) User() string { return s.caller.User() }

// IsAdministrator reports whether the caller, who has logged in, may administer everything.
func (s Session) IsAdministrator() bool {
	return s.caller.May(account.Need{Action: account.Administer})
}

// Limits has the settings of the cluster that bound the size of a request.
type Limits struct {
	KeyBytesMax, ValueBytesMax, MetadataBytesMax, BatchMax, BatchBytesMax int
}

// Limits returns the current limits, so that a front end can stop reading a request that Do would refuse.
func (s Session) Limits() (Limits, error) {
	clusterState, err := s.core.check.State()
	if err != nil {
		return Limits{}, err
	}
	set := &clusterState.Settings
	return Limits{set.KeyBytesMax, set.ValueBytesMax, set.MetadataBytesMax, set.BatchMax, set.BatchBytesMax}, nil
}

// WireVersion returns the highest version of the protocol between members that all members speak. It
// tells a front end whether a client's retry may reach a member of an earlier release. It is 0
// until the member has joined a cluster.
func (s Session) WireVersion() uint32 {
	clusterState, err := s.core.check.State()
	if err != nil {
		return 0
	}
	return clusterState.WireVersion()
}

// Do carries out a request that has one answer, and waits for it. The type of r selects the operation.
func (s Session) Do(ctx context.Context, r proto.Message) (proto.Message, error) {
	op, err := operationOf(r)
	if err != nil {
		return nil, err
	}
	c := callPool.Get().(*call)
	s.setUp(ctx, c, op, r)
	answer, err := c.do()
	c.recycle()
	return answer, err
}

// callPool is a pool of zeroed calls for Do and Pipeline.Begin.
var callPool = sync.Pool{New: func() any { return new(call) }}

// recycle returns c to callPool. For a unary call, that is safe once c.do has returned or its last
// step has run.
func (c *call) recycle() {
	*c = call{}
	callPool.Put(c)
}

// As type-asserts the response of Session.Do to A, and passes err through.
func As[A proto.Message](answer proto.Message, err error) (A, error) {
	if err != nil {
		var none A
		return none, err
	}
	return answer.(A), nil
}

func (s Session) newCall(ctx context.Context, op *operation, r any) *call {
	c := new(call)
	s.setUp(ctx, c, op, r)
	return c
}

// setUp initializes the zero call c as a request of the session.
func (s Session) setUp(ctx context.Context, c *call, op *operation, r any) {
	c.core = s.core
	c.caller = s.caller
	c.op = op
	c.request = r
	c.ctx = WithCaller(ctx, s.caller)
	c.arrivedAt = ArrivalOf(ctx).Time
}

// The methods below execute streaming requests. They recheck the caller's grant before each page,
// and then pass the page to send(). If send() fails, the request ends with that error. A nil error
// means that all pages were sent.

// Keys lists the keys of a bucket.
func (s Session) Keys(
	ctx context.Context, r *ringdv1.ListKeysRequest, send func(*ringdv1.ListKeysResponse) error,
) error {
	return inPages(ctx, s, byMethod[ringdv1.KV_ListKeys_FullMethodName], r, ignoringContext(send))
}

// Buckets lists the buckets of a type that the caller may list.
func (s Session) Buckets(
	ctx context.Context, r *ringdv1.ListBucketsRequest, send func(*ringdv1.ListBucketsResponse) error,
) error {
	return inPages(ctx, s, byMethod[ringdv1.KV_ListBuckets_FullMethodName], r, ignoringContext(send))
}

// GetInParts reads a key that may be too large for one answer. It gives up on a client that stalls
// while other reads wait. A call of send() is then still blocked in another goroutine, and the front
// end has to end it.
func (s Session) GetInParts(ctx context.Context, r *ringdv1.GetRequest, send func(*ringdv1.GetResponse) error) error {
	return inPages(ctx, s, byMethod[ringdv1.KV_GetInParts_FullMethodName], r, ignoringContext(send))
}

// Changes follows a change feed until an error occurs or ctx ends.
func (s Session) Changes(
	ctx context.Context, r *ringdv1.ChangesRequest, send func(*ringdv1.ChangesResponse) error,
) error {
	r = proto.CloneOf(r) // the operation clears its positions
	return inPages(ctx, s, byMethod[ringdv1.Feeds_Changes_FullMethodName], r, ignoringContext(send))
}

// GroupChanges follows a change feed as a reader in a consumer group. A page counts as processed
// once handle() returns nil. If the callback takes too long, its context is cancelled.
func (s Session) GroupChanges(
	ctx context.Context,
	r *ringdv1.GroupChangesRequest_Join,
	handle func(context.Context, *ringdv1.ChangesResponse) error,
) error {
	return inPages(ctx, s, byMethod[ringdv1.Feeds_GroupChanges_FullMethodName], r, handle)
}

// pageSender sends one page of a streamed response.
type pageSender[A any] = func(context.Context, A) error

func ignoringContext[A any](send func(A) error) pageSender[A] {
	return func(_ context.Context, page A) error { return send(page) }
}

func inPages[A any](ctx context.Context, s Session, op *operation, r any, send pageSender[A]) error {
	c := s.newCall(ctx, op, r)
	c.send = send
	_, err := c.do()
	return err
}

// Administer executes an RPC that has an access rule but is not in the table of operations, such as
// a membership change. It authorizes and audits the request like any other, and calls run() to
// execute it. It skips admission, because an overloaded member must stay manageable.
func Administer(ctx context.Context, caller Caller, method string, r any, run func() error) error {
	rule, err := RuleOf(method)
	if err != nil {
		return err
	}
	op := &operation{Rule: rule, class: unadmitted, run: func(*call) (proto.Message, error) { return nil, run() }}
	_, err = Session{caller: caller}.newCall(ctx, op, r).do()
	return err
}

// subrequest runs op as a subrequest of an already authorized request. The subrequest passes
// admission and the write budget separately. The parent must not hold an admission permit (class
// unadmitted), or it could deadlock waiting for a second admission permit.
func (c *Core) subrequest(ctx context.Context, op *operation, r any) (proto.Message, error) {
	return (&call{core: c, caller: Program, op: op, ctx: ctx, request: r}).do()
}
