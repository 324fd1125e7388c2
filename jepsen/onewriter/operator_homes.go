package onewriter

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/jepsen/onewriter/ledger"
)

// homeRole is a site's role for one bucket type, as set by the operator's commands.
type homeRole struct {
	isHome bool
	// term is that of the site's last promotion.
	term int
	// isUnaware is set if the site may not know of a later home: another site was promoted by
	// force, or its own disks were put back.
	isUnaware bool
}

// isRival reports whether a site may take itself for the home, although another was promoted since.
func (t *sharedType) isRival(s *site) bool { return t.roles[s].isHome && t.roles[s].term < t.term }

// isMoving reports whether the last promoted site is no longer the home: it was demoted, or reset
// to disks from before its promotion.
func (t *sharedType) isMoving() bool { return !t.roles[t.home].isHome || t.isRival(t.home) }

// judgeHome judges a write that only a home may take.
func (r *sitesRun) judgeHome(c *sharedChange, isAcknowledged bool) {
	t, role := c.typ, c.typ.roles[c.site]
	c.Term = t.term
	switch {
	case t.isRival(c.site) && role.isUnaware:
		c.Term = role.term
		c.IsExcused = true // the operator was told to keep clients away
	case isAcknowledged && (!role.isHome || t.isRival(c.site)):
		r.failKey(t, c.key, "there are two homes",
			fmt.Sprintf("%s has taken a write, although no command has warned of a second home", c.site))
	}
}

// moveHomes calls do concurrently for the matching types that have a home. It sometimes skips a
// type.
func (r *sitesRun) moveHomes(fits func(*sharedType) bool, do func(*sharedType) bool) error {
	var isAnyDone atomic.Bool
	each(filter(r.types, func(t *sharedType) bool {
		return t.hasHome() && fits(t) && chance(r.rng, 85)
	}), func(t *sharedType) {
		if do(t) {
			isAnyDone.Store(true)
		}
	})
	return doneIf(isAnyDone.Load())
}

func (r *sitesRun) demote(ctx context.Context) error {
	return r.moveHomes(func(t *sharedType) bool { return !t.isMoving() && t.home.isUp() }, func(t *sharedType) bool {
		if !r.demoteRivals(ctx, t) || !r.demoteAt(ctx, t.home, t) {
			return false
		}
		// A careful operator first asks what a promotion would lose.
		if s := pick(t.rng, r.up()...); chance(t.rng, 60) {
			r.command(ctx, s, t, "site", "promote", t.String(), "--dry-run")
		}
		return true
	})
}

// demoteRivals demotes the former homes that are up. It reports whether none is left.
func (r *sitesRun) demoteRivals(ctx context.Context, t *sharedType) bool {
	for _, s := range filter(r.up(), t.isRival) {
		r.demoteAt(ctx, s, t)
	}
	return !slices.ContainsFunc(r.sites, t.isRival)
}

func (r *sitesRun) demoteAt(ctx context.Context, s *site, t *sharedType) bool {
	_, isDone := r.command(ctx, s, t, "site", "demote", t.String(), "--yes")
	role := t.roles[s]
	role.isHome = role.isHome && !isDone
	t.roles[s] = role
	return isDone
}

// promote ends a move at a site other than the one that was demoted.
func (r *sitesRun) promote(ctx context.Context) error {
	s := pick(r.rng, r.up()...)
	return r.moveHomes(func(t *sharedType) bool {
		return t.isMoving() && t.home != s
	}, func(t *sharedType) bool { return r.promoteAt(ctx, s, t) })
}

// callOff ends a move at the site that was demoted.
func (r *sitesRun) callOff(ctx context.Context) error {
	return r.moveHomes(func(t *sharedType) bool {
		return t.isMoving() && t.home.isUp()
	}, func(t *sharedType) bool { return r.promoteAt(ctx, t.home, t) })
}

// force promotes a site although another one is the home. Mostly, the two can't reach each other.
func (r *sitesRun) force(ctx context.Context) error {
	s := pick(r.rng, r.up()...)
	return r.moveHomes(func(t *sharedType) bool {
		return !t.isMoving() && t.home != s &&
			(!r.pairOf(s, t.home).isUp() || !s.shares(t, t.home) || chance(r.rng, 10))
	}, func(t *sharedType) bool { return r.promoteAt(ctx, s, t) })
}

// These patterns match the guarantees in the output of a promotion.
var (
	hasAllOf   = regexp.MustCompile(`his site has the [a-z -]+ that site "(\w+)" took`)
	namesSite  = regexp.MustCompile(`Nothing is lost[^\n]* site "(\w+)"`)
	losesSince = regexp.MustCompile(`that have reached site "(\w+)" in the last (\w+) may be lost`)
)

// promoteAt promotes a site, and records the guarantees that the command has printed.
func (r *sitesRun) promoteAt(ctx context.Context, s *site, t *sharedType) bool {
	if t.roles[s].isHome && !r.demoteAt(ctx, s, t) {
		return false
	}
	began := r.now()
	said, isDone := r.command(ctx, s, t, "site", "promote", t.String(), "--yes")
	if !isDone {
		return false
	}
	arrive := func(from string, before time.Duration) {
		r.arrive(t, ledger.Arrival{From: from, To: s.Name, Before: before, IsOfHomes: true}, "promotion")
	}
	for _, m := range losesSince.FindAllStringSubmatch(said, -1) {
		if span, err := time.ParseDuration(m[2]); err == nil {
			r.report.increment(r.report.Promises, "only the last writes may be lost")
			arrive(m[1], began-span)
		}
	}
	if m := hasAllOf.FindStringSubmatch(said); m != nil {
		arrive(m[1], began)
	}
	isLossless := !strings.Contains(said, "may be lost")
	if isLossless {
		r.report.increment(r.report.Promises, "Nothing is lost")
		giver := s
		if m := namesSite.FindStringSubmatch(said); m != nil {
			giver = r.siteNamed(m[1])
		}
		// A site guarantees nothing about a home that it could not have learned of. The operator was warned
		// of that.
		isLossless = !t.roles[giver].isUnaware || s == t.home ||
			(s.shares(t, t.home) && t.home.shares(t, s))
		if isLossless && t.kind == strict { // increments may still be in flight
			for _, other := range r.sites {
				if other == t.home || (s.shares(t, other) && other.shares(t, s)) {
					arrive(other.Name, began)
				}
			}
		}
	}
	r.review(ctx, 100, []*sharedType{t}, s)
	if !isLossless || strings.Contains(said, "within once_window") {
		t.Excuse(s.Name, func(w *ledger.Write) bool { return w.Term != 0 })
	}
	for _, other := range r.sites {
		role := t.roles[other]
		role.isUnaware = role.isUnaware || !isLossless
		t.roles[other] = role
	}
	t.term++
	t.home, t.roles[s] = s, homeRole{isHome: true, term: t.term}
	return true
}

// stopped returns a flow whose mirror has stopped, because it can't tell which site is right.
func (r *sitesRun) stopped() (replicationFlow, bool) {
	var flows []replicationFlow
	for _, s := range r.up() {
		flows = append(flows, r.flowsAt(s)...)
	}
	return draw(r.rng, flows, func(f replicationFlow) bool {
		return f.to == f.at && f.typ.kind == strict && strings.Contains(f.problem(), "diverged")
	})
}

// follow gives up the keys of a mirror that has stopped.
func (r *sitesRun) follow(ctx context.Context) error {
	f, ok := r.stopped()
	if !ok {
		return errNotNow
	}
	said, isDone := r.command(ctx, f.to, f.typ, "site", "follow", f.typ.String(), "--yes")
	if isDone && strings.Contains(said, "lost") {
		f.typ.Excuse(f.from.Name, func(*ledger.Write) bool { return true })
	}
	r.pollStatus(ctx)
	return doneIf(isDone)
}

// promoteStopped keeps the keys of a mirror that has stopped.
func (r *sitesRun) promoteStopped(ctx context.Context) error {
	f, ok := r.stopped()
	if !ok || !r.pairOf(f.from, f.to).isUp() {
		return errNotNow
	}
	if t := f.typ; t.home.isUp() && t.roles[t.home].isHome {
		r.demoteAt(ctx, t.home, t)
	}
	r.demoteRivals(ctx, f.typ)
	return doneIf(r.promoteAt(ctx, f.to, f.typ) && r.link(ctx, r.pairOf(f.from, f.to), []*sharedType{f.typ}, ""))
}
