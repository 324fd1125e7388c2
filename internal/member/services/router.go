package services

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Config holds the dependencies of a Router.
type Config struct {
	// Own lists the services that this member runs.
	Own   []*entity.Definition
	Self  ring.MemberID
	Node  *cluster.Node
	Peers *peer.Transport
	// Coordinator returns the member's coordinator, which is created after the Router.
	Coordinator func() *coordinator.Coordinator
	// Enter registers a request as in flight until the returned function is called. It fails if the
	// member is not serving.
	Enter func() (_ *coordinator.Coordinator, leave func(), _ error)
	// ActiveCallsMax is entity.Config.ActiveCallsMax.
	ActiveCallsMax func() int
	// AwaitTurn is entity.Config.AwaitTurn.
	AwaitTurn func(ctx context.Context, bucketType, source string) *replica.Error
	Quotas    entity.Quotas
	Metrics   *metrics.Set
	Tracer    *tracing.Tracer
	Logger    *slog.Logger
}

// Router routes each service call to the member that runs it. Even a member that runs no service
// accepts and forwards calls.
type Router struct {
	config Config
	// host runs this member's own services. It is nil while the member starts or stops.
	host atomic.Pointer[entity.Host]
	// lastPlacement caches which members run which services. It is computed again when the cluster state has changed.
	lastPlacement atomic.Pointer[entity.Placement]
	// forwarding counts the calls that wait for other members.
	forwarding atomic.Int32
	restores   entity.Restores
	// oldMemberSeenAt is when the cluster last had a member without state.CapabilityHandlerIDs, or nil.
	oldMemberSeenAt atomic.Pointer[time.Time]
}

// forwardingMax bounds the service calls that this member has forwarded and that await an answer.
// Such calls may take long. They must not fill the streams between members, because the services
// need those streams for their own reads and writes.
const forwardingMax = 4096

var errForwardingFull = &replica.Error{
	Kind:       replica.KindOverloaded,
	RetryAfter: 100 * time.Millisecond,
	Message: fmt.Sprintf("can't forward the service call: the limit of %d forwarded calls in flight is reached",
		forwardingMax),
}

var errDown = replica.Errorf(replica.KindNotOwner, "the member is down")

// New returns a router. It runs no services until Start is called.
func New(config Config) *Router {
	r := &Router{config: config}
	r.noteOldMembers() // the saved cluster state still has the release that this member ran before
	return r
}

// RestoreRules returns the rules for restoring the records of services from a backup.
func (r *Router) RestoreRules() *entity.Restores { return &r.restores }

// Validate returns an error if a service is invalid, or if two services have the same name.
func Validate(all []*entity.Definition) error {
	for i, d := range all {
		if err := d.Validate(); err != nil {
			return err
		}
		if slices.ContainsFunc(all[:i], func(other *entity.Definition) bool { return other.Name == d.Name }) {
			return fmt.Errorf("there are two services with the name %q", d.Name)
		}
	}
	return nil
}

// Announce returns c plus one capability for each of the given services, which tells other members
// that this member runs them.
func Announce(c state.Capabilities, own []*entity.Definition) state.Capabilities {
	for _, d := range own {
		c = c.With(state.ServiceCapability(d.Name, d.BucketType))
	}
	return c
}

// Start starts the member's own services. They store their states through c.
func (r *Router) Start(c *client.Client, now *coordinator.TimeOfDay) {
	r.restores.Connect(c)
	r.host.Store(entity.NewHost(entity.Config{
		Services:        r.config.Own,
		Client:          c,
		Router:          r,
		Logger:          r.config.Logger,
		Metrics:         r.config.Metrics,
		Tracer:          r.config.Tracer,
		Time:            now.Now,
		Quotas:          r.config.Quotas,
		KeyedWindow:     r.keyedWindow,
		SharesRequestID: r.sharesRequestID,
		ActiveCallsMax:  r.config.ActiveCallsMax,
		AwaitTurn:       r.config.AwaitTurn,
	}))
}

func (r *Router) keyedWindow() time.Duration { return r.config.Node.State().Settings.OnceWindow }

// sharedIDsLeadMax is how far the time in the id of an exactly-once call may be ahead of the members' clocks.
const sharedIDsLeadMax = time.Minute

// noteOldMembers updates r.oldMemberSeenAt, and reports whether there is such a member now.
func (r *Router) noteOldMembers() bool {
	clusterState := r.config.Node.State()
	if clusterState == nil || clusterState.Has(state.CapabilityHandlerIDs) {
		return false
	}
	r.oldMemberSeenAt.Store(new(clock.Now()))
	return true
}

// sharesRequestID implements entity.Config.SharesRequestID.
func (r *Router) sharesRequestID(idTime time.Time) bool {
	if r.noteOldMembers() {
		return true
	}
	seenAt := r.oldMemberSeenAt.Load()
	return seenAt != nil && idTime.Before(seenAt.Add(sharedIDsLeadMax))
}

// Stop ends the member's own services. Further calls do nothing.
func (r *Router) Stop() error {
	if host := r.host.Swap(nil); host != nil {
		return host.Close()
	}
	return nil
}

// Problems describes the entities at this member that need an operator.
func (r *Router) Problems() []reading.ServiceProblems {
	if host := r.host.Load(); host != nil {
		return host.Problems()
	}
	return nil
}

func (r *Router) placement() *entity.Placement {
	clusterState, pl := r.config.Node.State(), r.lastPlacement.Load()
	if pl == nil || pl.Agreed != clusterState {
		pl = entity.NewPlacement(clusterState, r.config.Self, r.config.Own)
		r.lastPlacement.Store(pl)
	}
	return pl
}

// Probe makes the coordinator check which members are up, as long as any member runs a service. It
// returns when ctx ends.
func (r *Router) Probe(ctx context.Context) {
	r.config.Coordinator().ProbeMembers(ctx, func() bool {
		r.noteOldMembers()
		return !r.placement().IsEmpty()
	})
}

func (r *Router) isUp(id ring.MemberID) bool {
	return id == r.config.Self || r.config.Coordinator().Up(id)
}

// RunsHere implements entity.Router.
func (r *Router) RunsHere(service, key string) bool {
	return r.isFirstFor(replica.Call{Service: service, Key: key})
}

// PartitionsHere implements entity.Router.
func (r *Router) PartitionsHere(service string) (here []ring.PartitionID) {
	for p := range r.config.Node.State().Ring.Partitions() {
		if r.isFirstFor(replica.Call{Service: service, Target: replica.TargetPartition, Partition: uint32(p)}) {
			here = append(here, ring.PartitionID(p))
		}
	}
	return here
}

// isFirstFor reports whether the call should run on this member: whether it is the first live member
// in the call's preference list.
func (r *Router) isFirstFor(call replica.Call) bool {
	if !r.config.Node.State().Ring.HasOwners() {
		return false
	}
	_, members, _ := r.placement().Members(call, r.isUp)
	i := slices.IndexFunc(members, r.isUp)
	return i >= 0 && members[i] == r.config.Self
}

// ReachesMajority implements entity.Router.
func (r *Router) ReachesMajority(bucketType string, p ring.PartitionID) bool {
	clusterState, up := r.config.Node.State(), 0
	n := clusterState.BucketTypes[bucketType].N
	if n == 0 || !clusterState.Ring.HasOwners() {
		// This member's cluster state is behind: it lacks the bucket type or the partition's owners.
		return false
	}
	owners := clusterState.Ring.FirstOwners(p, n)
	for _, id := range owners {
		if r.isUp(id) {
			up++
		}
	}
	return up >= replica.Quorum.Resolve(len(owners))
}

// IsMirror implements entity.Router.
func (r *Router) IsMirror(bucketType string) bool {
	return r.config.Node.State().BucketTypes[bucketType].IsMirror()
}

// KeyBytesMax implements entity.Router.
func (r *Router) KeyBytesMax() int { return r.config.Node.State().Settings.KeyBytesMax }

// ValueBytesMax implements entity.Router.
func (r *Router) ValueBytesMax() int { return r.config.Node.State().Settings.ValueBytesMax }

// Call implements entity.Router.
func (r *Router) Call(ctx context.Context, call replica.Call) (none replica.CallAnswer, err error) {
	c, leave, err := r.config.Enter()
	if err != nil {
		return none, err
	}
	defer leave()
	if _, err := c.WithOwners(ctx, r.config.Node.State()); err != nil {
		return none, err
	}
	if !r.placement().Has(call.Service) { // a member that runs the service may have just started
		if err := r.config.Node.Refresh(ctx); err != nil {
			return none, replica.Errorf(replica.KindUnavailable,
				"no member runs a service %.64q according to this member, and the leader could not be asked for a newer cluster state: %v", call.Service, err)
		}
	}
	p, members, err := r.placement().Members(call, r.isUp)
	if err != nil {
		return none, err
	}
	call.Nested = entity.IsInHandler(ctx)
	traceparent := request.ArrivalOf(ctx).Traceparent
	return r.placement().Try(members, func(id ring.MemberID) (replica.CallAnswer, error) {
		switch {
		case id == r.config.Self:
			return r.runHere(ctx, p, call, traceparent)
		case r.isUp(id):
			return r.forward(ctx, id, p, call, traceparent)
		}
		return none, errDown
	})
}

// runHere executes a service call on this member. An error of KindNotOwner means that the caller
// may try another member.
func (r *Router) runHere(
	ctx context.Context, p ring.PartitionID, call replica.Call, traceparent string,
) (replica.CallAnswer, error) {
	host := r.host.Load()
	if host == nil {
		return replica.CallAnswer{}, entity.ErrNotRunning
	}
	if call.IsResendable() {
		return r.runUnlessIsolated(ctx, host, p, call, traceparent)
	}
	return host.Call(ctx, p, call, traceparent)
}

// forward sends a call to another member, and waits for the answer. An error of KindNotOwner means
// that the caller may try another member.
func (r *Router) forward(
	ctx context.Context, to ring.MemberID, p ring.PartitionID, call replica.Call, traceparent string,
) (none replica.CallAnswer, err error) {
	defer r.forwarding.Add(-1)
	if r.forwarding.Add(1) > forwardingMax {
		return none, errForwardingFull
	}
	if call.Target == replica.TargetEntity && !call.Once {
		if err := r.awaitAlive(ctx, to); err != nil {
			return none, err
		}
	}
	return r.send(ctx, to, p, call, traceparent)
}

// heardWithin is how recent a member's last message must be for a call to go there without a probe.
const heardWithin = 10 * time.Millisecond

// awaitAlive returns nil once a member has shown that it is alive. A call that is sent to a paused
// member would have an unknown outcome, and could run when that member wakes up.
func (r *Router) awaitAlive(ctx context.Context, id ring.MemberID) error {
	if time.Since(r.config.Peers.HeardAt(id)) < heardWithin {
		return nil
	}
	_, err := r.send(ctx, id, 0, replica.Call{}, "") // a live member refuses a call without a service
	switch {
	case ctx.Err() != nil:
		return replica.Errorf(replica.KindUnavailable, "member %s does not answer, so the call was not sent",
			r.config.Node.NameOf(id))
	case replica.KindOf(err) == replica.KindUnknown:
		return errDown
	}
	return nil
}

func (r *Router) send(
	ctx context.Context, to ring.MemberID, p ring.PartitionID, call replica.Call, traceparent string,
) (none replica.CallAnswer, err error) {
	env := replica.Envelope{
		From:      r.config.Self,
		To:        to,
		Epoch:     r.config.Node.State().Ring.Epoch(),
		Partition: p,
		Trace:     traceparent,
		Message:   call,
	}
	env.Deadline, _ = ctx.Deadline()
	var answer replica.Message
	var lost error
	answered := make(chan struct{})
	r.config.Peers.Send(env, func(a replica.Envelope, err error) {
		answer, lost = a.Message, err
		close(answered)
	})
	if err := r.config.Coordinator().AwaitAnswer(ctx, to, answered, call.AtMostOnce); err != nil {
		return none, r.errUnanswered(to, err)
	}
	switch a := answer.(type) {
	case replica.CallAnswer:
		return a, nil
	case replica.Failure:
		return none, a.Err
	}
	if peer.MayHaveArrived(lost) {
		return none, r.errUnanswered(to, lost)
	}
	return none, replica.Errorf(replica.KindNotOwner, "member %s can't be reached: %v", r.config.Node.NameOf(to), lost)
}

func (r *Router) errUnanswered(by ring.MemberID, cause error) error {
	return &replica.Error{
		Kind:         replica.KindUnknown,
		MaybeApplied: true,
		Message:      fmt.Sprintf("member %s has not answered the call: %v", r.config.Node.NameOf(by), cause),
	}
}

// RunForwarded carries out a call that another member has forwarded, and returns the answer to send
// back. It never forwards the call again, even if this member would have chosen another member to
// run it.
func (r *Router) RunForwarded(ctx context.Context, env replica.Envelope, call replica.Call) replica.Message {
	if n := r.config.Node.State().Ring.Partitions(); env.Deadline.IsZero() || int(env.Partition) >= n {
		return replica.Failure{
			Err: replica.Errorf(replica.KindInvalid,
				"invalid forwarded call: it has no deadline, or its partition is not one of the ring's %d", n),
		}
	}
	ctx, cancel := context.WithDeadline(ctx, env.Deadline)
	defer cancel()
	answer, err := r.runHere(ctx, env.Partition, call, env.Trace)
	if err != nil {
		return replica.Failure{Err: replica.AsError(err)}
	}
	return answer
}
