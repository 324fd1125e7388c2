package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/replica"
)

const (
	// moveEvery is about how often the operator moves the home. In some runs it is twice or four times as long.
	moveEvery = 7 * time.Second
	// promoteAttemptsMax is how often the operator tries to promote one site.
	promoteAttemptsMax = 16
)

// homeOperator simulates an operator who moves a type's home site by handover or by force, and sometimes
// cancels the move. Package home decides the outcome of each command.
type homeOperator struct {
	f        *federation
	typeName string
	// goal is the site that is to be promoted, or nil. attempts counts the tries, and isAttempting
	// says that one is in flight.
	goal         *world
	attempts     int
	isAttempting bool
	// homeTerms counts the promotions.
	homeTerms int
}

func (f *federation) runHomes(typeName string) {
	h := &homeOperator{f: f, typeName: typeName, homeTerms: 1}
	f.homes, f.home().homeTerm = h, 1
	f.every(moveEvery<<f.rng.IntN(3), h.beginMove)
	f.every(400*time.Millisecond, h.maintain)
}

func (h *homeOperator) typeAt(w *world) replica.BucketType {
	return w.raft.state.BucketTypes[h.typeName]
}

// claimants returns the sites that take themselves for the home.
func (h *homeOperator) claimants() []*world {
	return slices.DeleteFunc(slices.Clone(h.f.sites), func(w *world) bool { return h.typeAt(w).Sharing.HomeElsewhere })
}

// latest returns the site that was promoted last.
func (h *homeOperator) latest() *world {
	return slices.MaxFunc(h.f.sites, func(a, b *world) int { return a.homeTerm - b.homeTerm })
}

// anyWriter returns a site to which a client sends a write that needs the home.
func (h *homeOperator) anyWriter() *world {
	if all := h.claimants(); len(all) > 0 && h.f.rng.IntN(8) > 0 {
		return all[h.f.rng.IntN(len(all))]
	}
	return h.f.anySite()
}

func (h *homeOperator) beginMove() {
	f, from := h.f, h.latest()
	if from.healed || h.goal != nil {
		return
	}
	if f.rng.IntN(3) == 0 {
		f.isolate(from, f.upTo(siteCutMax+onceWindow)) // the isolated site keeps acting as the home
	} else {
		h.demote(from)
	}
	h.aimAt(f.anySite())
	if h.goal == from {
		h.aimAt(f.anySite()) // few moves are called off
	}
}

func (h *homeOperator) aimAt(w *world) { h.goal, h.attempts = w, 0 }

// change gives a site the next Sharing, unless its type is no longer t. It reports whether that was done.
func (h *homeOperator) change(w *world, t replica.BucketType, next replica.Sharing, why string) bool {
	if h.typeAt(w).Sharing != t.Sharing || next == t.Sharing {
		return false
	}
	if err := w.raft.apply(home.Command(w.raft.state, t, next)); err != nil {
		w.check.violate("site %s can't record that it %s: %v", w.site, why, err)
	}
	w.log("site %s %s: %+v", w.site, why, next)
	return true
}

func (h *homeOperator) demote(w *world) {
	t := h.typeAt(w)
	h.change(w, t, home.Demote(t.Sharing, w.now), "is demoted")
}

// needsPromotion reports whether the type has no home. A former home without links does not count:
// nothing can tell it of its successor, and no mirror can follow it.
func (h *homeOperator) needsPromotion() bool {
	counts := func(w *world) bool { return w == h.latest() || h.f.mirrors == nil || h.f.mirrors.hasLink(w) }
	return !slices.ContainsFunc(h.claimants(), counts)
}

func (h *homeOperator) maintain() {
	switch {
	case h.isAttempting:
	case h.goal == nil && h.needsPromotion(), h.attempts > promoteAttemptsMax:
		h.aimAt(h.f.anySite())
	case h.goal != nil:
		h.attempts++
		h.tryPromote(h.goal)
	}
}

// tryPromote makes one attempt to promote w. It asks the other sites, and then finds out what w has copied.
func (h *homeOperator) tryPromote(w *world) {
	t, f := h.typeAt(w), h.f
	if !t.Sharing.HomeElsewhere {
		h.aimAt(nil)
		return
	}
	var others []home.Site
	for _, other := range f.sites {
		if other == w {
			continue
		}
		s := home.Site{Name: other.site, ClusterID: other.raft.state.ClusterID, IsSilent: true}
		if f.reaches(w, other) {
			s = siteOf(other, h.typeAt(other))
		}
		if l := f.linkOf(w, other); f.mirrors == nil && l.carries(other, w) {
			s.IsSource, s.IsCopied = true, !l.caughtUp(h.typeName, other).IsZero()
		}
		others = append(others, s)
	}
	if f.mirrors == nil {
		h.promote(w, t, others)
		return
	}
	h.isAttempting = true
	f.mirrors.noteSource(w, others, func(err error) {
		h.isAttempting = false
		if err == nil {
			h.promote(w, t, others)
		}
	})
}

// reaches reports whether one site gets an answer of another, perhaps through the third.
func (f *federation) reaches(a, b *world) bool {
	isLinked := func(a, b *world) bool { return len(b.serving()) > 0 && !f.linkOf(a, b).isCut() }
	return isLinked(a, b) ||
		slices.ContainsFunc(f.sites, func(via *world) bool { return isLinked(a, via) && isLinked(via, b) })
}

func siteOf(w *world, t replica.BucketType) home.Site {
	return home.Site{Name: w.site, ClusterID: w.raft.state.ClusterID, Sharing: t.Sharing, KeepsTerms: true}
}

func (h *homeOperator) promote(w *world, t replica.BucketType, others []home.Site) {
	f, self := h.f, w.raft.state.ClusterID
	plan, with := home.Decide(self, t.Sharing, others), w
	if i := slices.IndexFunc(f.sites, func(w *world) bool { return w.site == plan.With.Name }); i >= 0 {
		with = f.sites[i]
	}
	switch theirs := h.typeAt(with); {
	case plan.Verdict == home.StillHome:
		h.demote(with)
	case plan.Verdict == home.Declined:
		h.aimAt(with)
	case plan.Verdict == home.Copying:
	case plan.Ask != home.Request{}:
		h.change(with, theirs, home.Answer(theirs.Sharing, self, plan.Ask), "answers site "+w.site)
		if w.chance(15) {
			h.aimAt(with) // the operator cancels the move
		}
	case h.change(w, t, home.Promote(t.Sharing, others, f.now, f.rng.Uint64()), "is promoted"):
		kind := map[home.Verdict]string{
			home.Forced:   "forced",
			home.Handover: "handed over",
			home.CallOff:  "called off",
		}[plan.Verdict]
		f.log("the move is %s, confirmed: %v", kind, plan.IsConfirmed)
		f.reach("sites: move of the home " + kind)
		if f.mirrors != nil {
			f.mirrors.checker.notePromotion(w, with, plan)
		}
		h.homeTerms++
		w.homeTerm = h.homeTerms
		h.aimAt(nil)
		if w == f.fragile() && f.losesFragile {
			f.after(f.upTo(moveEvery), f.emptyFragile)
		}
	}
}

// handshake performs the handshake of a connection, whose direction d is from a's point of view. It
// reports whether the connection may open.
func handshake(a, b siteEndpoint, d state.Direction) bool {
	if !a.of.NeedsHome() {
		return true
	}
	mayA, mayB := a.hear(b, d), b.hear(a, d.Reversed())
	return mayA && mayB
}

func (t siteEndpoint) hear(from siteEndpoint, d state.Direction) bool {
	m, other := t.m, siteOf(from.m.w, from.of)
	next := home.Hear(m.state.ClusterID, t.of, other)
	if next == t.of.Sharing {
		return home.CheckLine(t.of, other, d) == nil
	}
	m.w.raft.propose(m, home.Command(m.state, t.of, next), func(err error) {
		if err == nil && !t.of.Sharing.HomeElsewhere {
			m.reach("sites: old home steps down")
		}
	})
	return false
}

// unsettled describes what the operator still has to do or to wait for, or returns "".
func (h *homeOperator) unsettled() string {
	switch {
	case h.goal != nil:
		return "site " + h.goal.site + " can't be promoted"
	case len(h.claimants()) != 1:
		return "the type does not have one home"
	case h.f.mirrors != nil:
		return h.f.mirrors.unsettled()
	}
	return ""
}
