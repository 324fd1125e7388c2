package checks

import (
	"context"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Member is what a Checker needs of the member that it runs in.
type Member interface {
	StateSource
	// ContextKey returns the cryptographic key that seals the causal contexts given to clients.
	ContextKey() causal.ContextKey
	// BucketType returns the bucket type with the given name. If this member does not know it, it
	// asks the other members.
	BucketType(ctx context.Context, name string) (replica.BucketType, error)
	// TimeOfDay returns lower and upper bounds on the current time.
	TimeOfDay() clock.Span
}

// StateSource is the part of a Member that knows the cluster state.
type StateSource interface {
	// State returns the cluster state as this member knows it. It is nil while the member starts or joins.
	State() *state.State
	// Waiting says what the member waits for while it forms or joins a cluster. It is empty otherwise.
	Waiting() string
}

// Checker does the checks that depend on a member's cluster state, clock or context key. It is safe
// for concurrent use.
type Checker struct{ member Member }

// New returns a Checker for the member m.
func New(m Member) *Checker { return &Checker{m} }

// State returns the cluster state, or an error if the member has none yet.
func (c *Checker) State() (*state.State, error) { return StateOf(c.member) }

// StateOf returns m's cluster state, or an error if it has none yet. That can happen, because a
// member accepts connections before it has joined.
func StateOf(m StateSource) (*state.State, error) {
	if clusterState := m.State(); clusterState != nil {
		return clusterState, nil
	}
	if waiting := m.Waiting(); waiting != "" {
		return nil, WaitingError(waiting)
	}
	return nil, replica.ReasonStarting.Errorf("the member is starting, or joining: it has not heard from its cluster yet")
}

// WaitingError returns the error for requests to a member that has no cluster yet. The argument is StateSource.Waiting.
func WaitingError(waiting string) error {
	return replica.ReasonStarting.Errorf("the member is starting: %s", waiting)
}

// CheckPlain returns an error if bucketType holds CRDTs, such as sets or counters. The KV service
// serves only plain values.
func (c *Checker) CheckPlain(ctx context.Context, bucketType string) error {
	t, ok := c.member.State().BucketType(bucketType)
	if !ok {
		var err error
		if t, err = c.member.BucketType(ctx, bucketType); err != nil {
			return err
		}
	}
	if t.Data.Kind != crdt.None {
		return replica.Invalid("key",
			"bucket type %q has the data type %v: use the operations for data types, not those for plain values",
			bucketType, t.Data.Kind)
	}
	return nil
}

// IsStrict reports whether bucketType is strict (linearizable). Call CheckPlain first, which
// fetches the type if this member doesn't know it yet.
func (c *Checker) IsStrict(bucketType string) bool {
	t, _ := c.member.State().BucketType(bucketType)
	return t.Linearizable
}

// NotStrict returns the error for a request that needs a strict key, and names a key of another
// bucket type. The argument risk says what could go wrong there.
func NotStrict(bucketType, risk string) error {
	return replica.Invalid("bucket_type",
		`%q is not strict, so %s: use a strict bucket type, which is one that was created with the option "strict"`,
		bucketType, risk)
}

// Visible returns o as a client sees it, for example without expired values. See causal.Fold.
//
// The local clock is not used to hide the expired value of a strict (linearizable) key. The key's
// owners must agree that the value has expired.
func (c *Checker) Visible(k replica.Key, o causal.Object) causal.Object {
	if o.IsRegister() {
		return o.WithoutTombstones()
	}
	t, _ := c.member.State().BucketType(k.Type)
	return t.Shown(o, c.ExpiredBy())
}
