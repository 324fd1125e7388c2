package quorum

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Candidate is an owner or a fallback, as the coordinator sees it.
type Candidate struct {
	ID ring.MemberID
	// Up is false if there is no connection to the member. A member always counts itself as up.
	Up bool
	// Latency is how long recent answers took. Reads ask the fastest owners first.
	Latency time.Duration
}

// View is what an op knows about the cluster when it begins.
type View struct {
	Self      ring.MemberID
	Partition ring.PartitionID
	// Epoch is the epoch of the ring that Owners was taken from.
	Epoch ring.Epoch
	// Owners lists the key's owners, ordered by replica slot. Their number is the bucket type's n, or
	// less while replicas are still being added to the partition.
	Owners []Candidate
	// Class is the replication class of the bucket type, which groups all types with the same n. Zero
	// means len(Owners).
	Class int
	// Fallbacks are in the order of the preference list. If the request is not sloppy, fallbacks
	// are still given hints, but their answers don't count.
	Fallbacks []Candidate
	Quorums   replica.Quorums
	// Copies lists the non-owners that also store the key because its bucket type has n=all.
	Copies []ring.MemberID
	// Source, if not zero, is an owner whose replica must be included in the result of a read.
	Source   ring.MemberID
	Deadline time.Time
	// ClockBehind is added to the time passed to Step to get a lower bound of the true time. Expiry
	// times are compared with that bound.
	ClockBehind time.Duration
	// TimeUnknown says that no other member's clock has confirmed this member's. ClockBehind is then
	// set so that no value counts as expired.
	TimeUnknown bool
	// began is when the clock offset in ClockBehind was measured, or zero.
	began time.Time
	// clusterState is the state that the view was made from, or nil.
	clusterState *state.State
	// latest and peers are copied from ViewConfig.Latest and ViewConfig.Peers.
	latest func() *state.State
	peers  Peers
	// options are the request's options, from which Quorums was computed.
	options replica.Options
	// ReadAfter is how long an owner may take to answer before the next one is asked in its place.
	ReadAfter time.Duration
	// SloppyAfter is how long a write waits for an owner before it is sent to a fallback as well.
	SloppyAfter time.Duration
	// HedgeAfter is how long a read waits before it asks one more owner, if a Tick allows it. Zero is never.
	HedgeAfter time.Duration
	// AnswerBytesMax is the maximum size of a read's result. A read of a larger key is refused: see
	// replica.Get.
	AnswerBytesMax int
	// ReadBytesMax limits the total size of the values that a read fetches; zero is no limit. The
	// read of a larger key ends with Result.Unread.
	ReadBytesMax int
	// SiblingsMax limits the number of a key's siblings, and ObjectBytesMax the total size of their
	// values (see replica.Coordinate). ValueBytesMax limits each value.
	SiblingsMax, ObjectBytesMax, ValueBytesMax int
}

func (v *View) class() int { return cmp.Or(v.Class, len(v.Owners)) }

// shown returns what a client would see of o, without expired values. The time now is the one passed to Step.
func (v *View) shown(o causal.Object, now time.Time) causal.Object {
	return causal.Fold(o, causal.FoldOptions{
		LastWriteWins: v.Quorums.LastWriteWins,
		Part:          v.Quorums.HasParts,
		Now:           v.timeReached(now),
	})
}

// timeReached converts now, the time passed to Step, to the time against which expiry is checked,
// in Unix milliseconds. It uses the monotonic time elapsed since the op began, so a jump of the
// wall clock has no effect.
func (v *View) timeReached(now time.Time) int64 {
	if !v.began.IsZero() {
		now = v.began.Round(0).Add(now.Sub(v.began))
	}
	return now.Add(v.ClockBehind).UnixMilli()
}

// mayHaveExpired reports whether the values of o have expired according to the local clock, while
// no other member has confirmed that this clock is right.
func (v *View) mayHaveExpired(o causal.Object, now time.Time) bool {
	return v.TimeUnknown && o.Live() && !o.LiveAt(now.UnixMilli())
}

// isUp reports whether id is an owner that is up.
func (v *View) isUp(id ring.MemberID) bool {
	return slices.ContainsFunc(v.Owners, func(c Candidate) bool { return c.ID == id && c.Up })
}

// reachesMajority reports whether most owners are up.
func (v *View) reachesMajority() bool {
	up := 0
	for _, c := range v.Owners {
		up += boolToInt(c.Up)
	}
	return up > len(v.Owners)/2
}

// ViewConfig is the input of NewView.
type ViewConfig struct {
	Self ring.MemberID
	// Agreed is the cluster state. Its ring must already assign owners to the partitions.
	Agreed    *state.State
	Type      replica.BucketType
	Partition ring.PartitionID
	// Fallbacks is what the function Fallbacks returns for Partition and Type.N. Callers cache the
	// result and pass it in, because the function is too slow to call for each request.
	Fallbacks []ring.MemberID
	Peers     Peers
	Now       time.Time
	// Deadline is the client's deadline, or zero. If the request's timeout ends earlier, the View uses that time.
	Deadline    time.Time
	ClockBehind time.Duration // as in View
	TimeUnknown bool          // as in View
	// Latest, if not nil, returns the member's current cluster state, and must not block. It lets a
	// request continue when the key's owners change. If Latest is set, the caller must send messages
	// with any non-zero Effects.Epoch, and the op may call Peers while it runs.
	Latest func() *state.State
}

// Peers is what a member has found out about the other members.
type Peers interface {
	// Up reports whether a member can be reached, as far as is known.
	Up(id ring.MemberID) bool
	// Latency returns how long recent answers of a member took: the mean of all, and the 95th percentile of
	// reads. Zero is unknown.
	Latency(now time.Time, id ring.MemberID) (mean, p95 time.Duration)
}

// hedgeAfterMin is the lower bound for View.HedgeAfter. Smaller differences in latency between
// members are just noise.
const hedgeAfterMin = time.Millisecond

// hedgeFactor is View.HedgeAfter as a multiple of the 95th percentile. At the percentile itself,
// ordinary reads would use up the budget of hedges, and leave none for a stall.
const hedgeFactor = 2

// hedgeDelay returns View.HedgeAfter for a read that needs the given number of answers from other
// owners. It sorts p95s, which has their known latencies. Only the fastest owners count: a read does
// not ask the others, so their latencies may still be those of an earlier stall.
func hedgeDelay(p95s []time.Duration, answers int) time.Duration {
	if len(p95s) == 0 {
		return 0
	}
	slices.Sort(p95s)
	asked := min(max(answers, 1), len(p95s))
	return max(hedgeFactor*p95s[asked-1], hedgeAfterMin)
}

// NewView returns what an op needs to know to carry out a request with options o. It returns an
// error if the bucket type does not allow the options.
func NewView(c ViewConfig, o replica.Options) (View, error) {
	owners := c.Agreed.Ring.FirstOwners(c.Partition, c.Type.N)
	q, err := replica.Resolve(c.Type, o)
	if err == nil && len(owners) < c.Type.N {
		q, err = resolveFor(len(owners), c.Type, o)
	}
	if err != nil {
		return View{}, err
	}
	settings := &c.Agreed.Settings
	v := View{
		Self:           c.Self,
		Partition:      c.Partition,
		Epoch:          c.Agreed.Ring.Epoch(),
		Class:          replica.ClassesOf(c.Agreed.Ring).Of(c.Type),
		Quorums:        q,
		Deadline:       earliest(c.Now.Add(q.Timeout), c.Deadline),
		ClockBehind:    c.ClockBehind,
		TimeUnknown:    c.TimeUnknown,
		began:          c.Now,
		ReadAfter:      settings.ReadAfter,
		SloppyAfter:    settings.SloppyAfter,
		SiblingsMax:    settings.SiblingsMax,
		ObjectBytesMax: settings.ObjectBytesMax,
		ValueBytesMax:  settings.ValueBytesMax,
		clusterState:   c.Agreed,
		latest:         c.Latest,
		peers:          c.Peers,
		options:        o,
	}
	v.Owners = make([]Candidate, len(owners))
	p95s := make([]time.Duration, 0, usualOwners)
	remoteAnswers := q.R
	for i, id := range owners {
		if id == c.Self {
			v.Owners[i] = Candidate{ID: id, Up: true}
			remoteAnswers--
			continue
		}
		mean, p95 := c.Peers.Latency(c.Now, id)
		v.Owners[i] = Candidate{ID: id, Up: c.Peers.Up(id), Latency: mean}
		if p95 > 0 {
			p95s = append(p95s, p95)
		}
	}
	v.HedgeAfter = hedgeDelay(p95s, remoteAnswers)
	v.Fallbacks = c.firstFallbacks(len(owners) + spareFallbacks)
	if c.Type.Everywhere {
		v.Copies = c.Fallbacks
	}
	return v, nil
}

// resolveFor returns the quorums for a partition that has only the given number of owners, fewer
// than t.N, because replicas are still being added.
func resolveFor(owners int, t replica.BucketType, o replica.Options) (replica.Quorums, error) {
	n := t.N
	t.N = owners
	q, err := replica.Resolve(t, o)
	if err != nil {
		return q, replica.Errorf(replica.KindUnavailable,
			"the key has %d of its %d owners so far, too few for the requested replica count: use quorum, or wait until all replicas are added", owners, n)
	}
	return q, nil
}

// spareFallbacks is how many fallbacks a View lists beyond one per owner, in case some of them
// fail.
const spareFallbacks = 5

// firstFallbacks returns the shortest prefix of the fallbacks in which the given number of members
// is up, or else all of them. This keeps the cost of a request independent of the cluster's size.
func (c *ViewConfig) firstFallbacks(up int) []Candidate {
	if len(c.Fallbacks) == 0 {
		return nil
	}
	out := make([]Candidate, 0, min(up, len(c.Fallbacks)))
	for _, id := range c.Fallbacks {
		next := Candidate{ID: id, Up: id == c.Self || c.Peers.Up(id)}
		out = append(out, next)
		if next.Up {
			up--
		}
		if up == 0 {
			break
		}
	}
	return out
}

// Fallbacks returns the members that stand in for the owners of p's first n replica slots, in
// order. With n=all, these are also the members that hold copies.
func Fallbacks(clusterState *state.State, p ring.PartitionID, n int) []ring.MemberID {
	var members []ring.MemberID
	for id, m := range clusterState.Members {
		if m.StoresForOthers() {
			members = append(members, id)
		}
	}
	return clusterState.Ring.Preference(p, n, members).Fallbacks
}
