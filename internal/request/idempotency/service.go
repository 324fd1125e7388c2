package idempotency

import (
	"context"
	"reflect"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/clientseries"
)

// Member is what a Service needs of the member that it runs in.
type Member interface {
	keyio.Member
	keyio.StateChanger
}

// Translator checks and translates requests exactly as their operations do.
type Translator interface {
	// Translate validates r under the given request id, without running it. If r writes one plain value
	// to a named key, it returns that write. If r is a transaction, it returns the key that will hold
	// the commit decision.
	Translate(
		ctx context.Context, r proto.Message, id causal.RequestID,
	) (w replica.Write, primary replica.Key, err error)
	// Get carries out a read as if a client had sent it, without admission.
	Get(ctx context.Context, r *ringdv1.GetRequest) (*ringdv1.GetResponse, error)
	// Call carries out a call of a service. hasOnlyRead is true if the call has changed nothing, and its
	// result must not be stored.
	Call(ctx context.Context, r *ringdv1.CallRequest) (answer proto.Message, hasOnlyRead bool, err error)
}

// Operation is the operation that a request with an idempotency key asks for.
type Operation struct {
	// Method is the full name of the RPC. It is part of the request's fingerprint.
	Method string
	// AnswerType is the pointer type of the messages that Run returns.
	AnswerType reflect.Type
	// Run carries out a copy of the request that has an ordinary request id.
	Run func(context.Context, proto.Message) (proto.Message, error)
	// AddsNothing is true if the request adds no data. A nearly full disk then takes its receipt.
	AddsNothing bool
	// IsUnderQuota reports whether a storage quota covers the request's data.
	IsUnderQuota func() bool
}

// Service carries out one member's requests that have an idempotency key. It is safe for concurrent
// use.
type Service struct {
	member     Member
	check      *checks.Checker
	keys       *keyio.KeyAccessor
	workers    *workpool.Pool
	translator Translator
	series     clientseries.Pool
}

// New returns the Service of the member m.
func New(m Member, workers *workpool.Pool, t Translator) *Service {
	s := &Service{member: m, check: checks.New(m), keys: keyio.New(m), workers: workers, translator: t}
	s.series.IsKeyed = true
	return s
}

// Do runs one attempt of the request, or returns the outcome of an earlier attempt. The
// account.Range names the request's bucket. HasKey must be true for the request.
func (s *Service) Do(
	ctx context.Context, op Operation, on account.Range, request proto.Message,
) (proto.Message, error) {
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	r := idempotentRequest{Message: request}
	if m, ok := request.(interface{ GetContext() []byte }); ok && len(m.GetContext()) > 0 {
		t, err := s.member.BucketType(ctx, on.Type)
		if err != nil {
			return nil, err
		}
		r.impliesMatch = t.Linearizable
	}
	a := &keyedAttempt{
		service: s, op: op, request: r, key: idempotencyKeyFrom(request.(requestWithID).GetRequestId()),
		target: replica.Key{Type: on.Type, Bucket: string(on.Bucket), Key: string(r.storedKey().GetKey())},
	}
	a.key = a.key.at(a.target.Key)
	if !r.needsReceipt() {
		return a.runWithoutReceipt(ctx)
	}
	if obstacle := clusterState.CheckKeepsReceipts(); obstacle != nil {
		window := clusterState.Settings.OnceWindow
		if r.isOnce() && !a.key.isCurrent(s.member.TimeOfDay().Latest, window) {
			return nil, replica.Invalid("request_id",
				"the idempotency key does not begin with a timestamp from the last %v. Use a new UUID of version 7, or 12 hex digits of the time in Unix milliseconds followed by 20 random ones. Other keys are refused for now, because %v", window, obstacle)
		}
		return a.runWithoutReceipt(ctx)
	}
	a.end, err = a.deadline(ctx)
	if err != nil {
		return nil, err
	}
	// Finish even if the caller disconnects, because its retry will need the outcome.
	ctx = context.WithoutCancel(ctx)
	answer, err := a.runWithReceipt(ctx)
	if a.needsRetry && a.hasTime() {
		a.takenID = causal.RequestID{} // don't return the first try's id to the pool: the receipt may still use it
		return a.runWithReceipt(ctx)
	}
	return answer, err
}
