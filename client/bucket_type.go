package client

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// CreateStrict creates the bucket type as a strict one, with the cluster's defaults. If a strict
// type of that name exists already, CreateStrict succeeds, and the caller need not be an
// administrator. It fails if the type exists and is not strict. For other properties, use
// [BucketType.Declare].
func (t *BucketType) CreateStrict(ctx context.Context) error {
	if err := t.requireStrict(ctx); !errors.Is(err, ErrNotFound) {
		return err
	}
	request := &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: t.name, Strict: true}}
	if _, err := t.c.Admin().CreateBucketType(ctx, request); err != nil {
		if _, unknown := t.Strict(ctx); unknown == nil {
			return t.requireStrict(ctx) // the type was created meanwhile
		}
		return err
	}
	t.c.typeState(t.name).learn(true)
	return nil
}

// requireStrict returns an error unless the bucket type exists and is strict.
func (t *BucketType) requireStrict(ctx context.Context) error {
	strict, err := t.Strict(ctx)
	if err == nil && !strict {
		return invalid("strict",
			"bucket type "+t.name+" exists and is not strict, and that can't be changed: choose another name")
	}
	return err
}

// Strict reports whether the bucket type is strict. The client asks the cluster once, and remembers
// the answer. If there is no such type, the error is [ErrNotFound].
func (t *BucketType) Strict(ctx context.Context) (bool, error) {
	s := t.c.typeState(t.name)
	var wait startupBackoff
	for !s.isKnown() {
		l := t.c.lookUp(s)
		select {
		case <-l.done:
		case <-ctx.Done():
			return false, &Error{
				Code:    CodeUnavailable,
				Op:      opDescribe,
				Message: "no member answered in time",
				cause:   context.Cause(ctx),
			}
		}
		if l.err == nil {
			break
		}
		if !l.err.starting() || !wait.pause(ctx, t.c) {
			return false, new(*l.err)
		}
	}
	return s.isStrict(), nil
}

// Strict reports whether the bucket's type is strict, as [BucketType.Strict] does.
func (b *Bucket) Strict(ctx context.Context) (bool, error) {
	return b.c.BucketType(b.bucketType).Strict(ctx)
}

// bucketTypeState is what the client knows about one bucket type. It is safe for concurrent use.
type bucketTypeState struct {
	name     string
	overload overloadState
	// strictness records whether the type is strict: strictnessUnknown, strictnessOff or strictnessOn.
	// The client looks it up only when needed: see requestDriver.mayLaunch.
	strictness atomic.Int32
	// routing holds the properties of the type that decide where its requests are sent. It is nil until
	// they have been looked up. The field unrouted counts the requests that found it nil.
	routing  atomic.Pointer[typeRouting]
	unrouted atomic.Uint64
	// lookup is the pending request for the type's properties, or nil.
	lookup atomic.Pointer[typeLookup]
	// readLatency and writeLatency cover the requests that may go around a stalled member. stallTimer
	// wakes the reads whose answers are late.
	readLatency, writeLatency latencyMedian
	stallTimer                sharedTimer
}

const (
	strictnessUnknown = iota
	strictnessOff
	strictnessOn
)

// typeState returns the state of the bucket type with the given name.
func (c *Client) typeState(name string) *bucketTypeState {
	if s, ok := c.types.Load(name); ok {
		return s.(*bucketTypeState)
	}
	kept, _ := c.types.LoadOrStore(name, newBucketTypeState(name))
	return kept.(*bucketTypeState)
}

func newBucketTypeState(name string) *bucketTypeState {
	s := &bucketTypeState{name: name}
	s.overload.retries.add(throttleMax * 1000)
	s.overload.reroutes.add(throttleMax * 1000)
	s.overload.lastAnswer.Store(math.MinInt64)
	s.forget()
	return s
}

func (s *bucketTypeState) isKnown() bool  { return s.strictness.Load() != strictnessUnknown }
func (s *bucketTypeState) isStrict() bool { return s.strictness.Load() == strictnessOn }

func (s *bucketTypeState) learn(strict bool) {
	if strict {
		s.strictness.Store(strictnessOn)
	} else {
		s.strictness.Store(strictnessOff)
	}
}

// learnFrom marks the bucket type as strict if the response r proves it: only strict types have
// versions and transactions.
func (s *bucketTypeState) learnFrom(r *ringdv1.PipelineResponse) {
	found := r.GetGet().GetSiblings()
	readHasVersion := len(found) > 0 && found[0].GetVersion() != 0
	writeHasVersion := r.GetPut().GetVersion() != 0 || r.GetOverwrite().GetVersion() != 0
	provesStrict := writeHasVersion || r.GetTransact() != nil || readHasVersion
	if provesStrict && !s.isStrict() {
		s.learn(true)
	}
}

// forget discards the cached properties of the bucket type. The default type stays marked as not
// strict, because it never is.
func (s *bucketTypeState) forget() {
	s.routing.Store(nil)
	s.unrouted.Store(0)
	if s.name == defaultBucketType {
		s.learn(false)
	} else {
		s.strictness.Store(strictnessUnknown)
	}
}

// forgetTypes discards the cached properties of all bucket types. A type can be deleted, or lost in
// a cluster recovery, and its name can then be reused for a different type.
func (c *Client) forgetTypes() {
	for _, s := range c.types.Range {
		s.(*bucketTypeState).forget()
	}
}

// opDescribe is the value of Error.Op when looking up a bucket type fails.
const opDescribe = "DescribeBucketType"

// typeLookup asks the members for the properties of a bucket type. All requests that need the answer share one lookup.
type typeLookup struct {
	done chan struct{}
	err  *Error // set before done is closed
}

// lookUp starts fetching the properties of the bucket type s, unless a lookup is already in flight.
// It returns the lookup to wait for.
func (c *Client) lookUp(s *bucketTypeState) *typeLookup {
	c.topology.mu.Lock() // Close must not be waiting for c.wg when a goroutine is added
	defer c.topology.mu.Unlock()
	if l := s.lookup.Load(); l != nil {
		return l
	}
	l := &typeLookup{done: make(chan struct{})}
	if c.topology.mu.closed {
		l.err = &Error{Code: CodeUnavailable, Op: opDescribe, cause: ErrClosed}
		close(l.done)
		return l
	}
	s.lookup.Store(l)
	c.wg.Go(func() {
		l.err = c.describe(s)
		if l.err != nil {
			l.err.Op = opDescribe
			l.err.MaybeApplied = false
		}
		s.lookup.Store(nil)
		close(l.done)
	})
	return l
}

// describe fetches the properties of the bucket type s, trying the members in turn. If a member is
// slow, it asks the next in parallel. It also continues after "not found", because a member may not
// have heard of a new type yet.
func (c *Client) describe(s *bucketTypeState) *Error {
	ctx, cancel := context.WithTimeout(c.ctx, c.config.Timeout)
	defer cancel()
	members := failoverConn{c: c}.members()
	answers := make(chan *Error, len(members))
	var last *Error
	for asked, answered := 0, 0; answered < len(members); {
		var slow <-chan time.Time
		if asked < len(members) {
			e := members[asked]
			c.wg.Go(func() { answers <- c.describeAt(ctx, e, s) })
			asked++
			slow = time.After(c.config.AttemptAfter / 4)
		}
		select {
		case err := <-answers:
			if err == nil {
				return nil
			}
			answered++
			if last == nil || !last.fromMember || err.Code == CodeNotFound {
				last = err
			}
		case <-slow:
		}
	}
	last.cause = c.interruption(context.WithoutCancel(ctx))
	return last
}

func (c *Client) describeAt(ctx context.Context, e *endpoint, s *bucketTypeState) *Error {
	if wrong := checkTexts(textField{"bucket_type", s.name}); wrong != nil {
		return wrong
	}
	cc, err := failoverConn{c: c}.open(ctx, e, true)
	if err != nil {
		return err
	}
	got, failure := ringdv1.NewAdminClient(cc).DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: s.name})
	if failure != nil {
		err = fromStatus(failure)
		err.Address = e.address
		return err
	}
	s.routing.Store(routingOf(got.GetBucketType())) // store first: s.learn unblocks hedges, which read s.routing
	s.learn(got.GetBucketType().GetStrict())
	return nil
}
