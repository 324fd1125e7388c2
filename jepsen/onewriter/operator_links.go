package onewriter

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/jepsen/onewriter/ledger"
)

// sitePair is two sites, which may be linked, and the proxy between them.
type sitePair struct {
	dialler, dialled *site
	line             *siteProxy
	// isGivenUp is set if the link was ended for the type with last-write-wins, and not made again.
	isGivenUp bool
}

func (p *sitePair) has(s *site) bool { return s == p.dialler || s == p.dialled }

func (p *sitePair) isUp() bool {
	return p.dialler.isUp() && p.dialled.isUp() && p.line.state() == proxyUp
}

func (r *sitesRun) addPair(a, b *site) error {
	if chance(r.rng, 30) {
		a, b = b, a
	}
	l, err := openLine()
	if err == nil {
		r.pairs = append(r.pairs, &sitePair{dialler: a, dialled: b, line: l})
	}
	return err
}

func (r *sitesRun) pairsOf(s *site) []*sitePair {
	return filter(r.pairs, func(p *sitePair) bool { return p.has(s) })
}

func (r *sitesRun) pairOf(a, b *site) *sitePair {
	return filter(r.pairsOf(a), func(p *sitePair) bool { return p.has(b) })[0]
}

// cutAny breaks the connection between two sites, or all connections of one site.
func (r *sitesRun) cutAny(context.Context) error {
	pairs := r.pairsOf(pick(r.rng, r.sites...))
	return doneIf(r.cutLines(pairs[:1+r.rng.IntN(len(pairs))]...))
}

func (r *sitesRun) cutLines(pairs ...*sitePair) (isAnyCut bool) {
	for _, p := range filter(pairs, func(p *sitePair) bool { return p.line.state() == proxyUp }) {
		state := pick(r.rng, proxyReset, proxyReset, proxySilent)
		p.line.set(state)
		r.recordEvent(nil, "the line between %s and %s %s",
			p.dialler, p.dialled, map[proxyState]string{proxyReset: "is cut", proxySilent: "falls silent"}[state])
		isAnyCut = true
	}
	for _, s := range r.sites {
		if s.isolatedAt == 0 &&
			!slices.ContainsFunc(r.pairsOf(s), func(p *sitePair) bool { return p.line.state() == proxyUp }) {
			s.isolatedAt = r.now()
		}
	}
	return isAnyCut
}

func (r *sitesRun) healAny(context.Context) error {
	return doneIf(r.healLines(r.pairsOf(pick(r.rng, r.sites...))...))
}

func (r *sitesRun) healLines(pairs ...*sitePair) (isAnyHealed bool) {
	for _, p := range filter(pairs, func(p *sitePair) bool { return p.line.state() != proxyUp }) {
		p.dialler.isolatedAt = 0
		p.dialled.isolatedAt = 0
		isAnyHealed = true
		p.line.set(proxyUp)
		r.recordEvent(nil, "the line between %s and %s is up", p.dialler, p.dialled)
	}
	return isAnyHealed
}

// linkAny links all types again, or for the first time. That also turns a strict type towards its mirror.
func (r *sitesRun) linkAny(ctx context.Context) error {
	p, ok := draw(r.rng, r.pairs, (*sitePair).isUp)
	return doneIf(ok && r.link(ctx, p, r.types, ""))
}

// turn changes the direction of the types that can travel either way.
func (r *sitesRun) turn(ctx context.Context) error {
	p, ok := draw(r.rng, r.pairs, (*sitePair).isUp)
	if !ok {
		return errNotNow
	}
	types := filter(r.types, func(t *sharedType) bool { return t.kind != strict && p.dialler.shares(t, p.dialled) })
	direction, flags := pick(r.rng, "both", "pull", "pull", "push"), []string{}
	if direction == "pull" && r.knows("read-only") && chance(r.rng, 30) {
		flags = append(flags, "--read-only")
	}
	return doneIf(r.link(ctx, p, types, direction, flags...))
}

// announcement matches the notice that is printed for a type when a link begins to send it.
var announcement = regexp.MustCompile(`bucket type (\S+): .* will get (.*delet.*)`)

// link links types. If ringd refuses them together, it tries them one by one.
func (r *sitesRun) link(
	ctx context.Context, p *sitePair, types []*sharedType, direction string, flags ...string,
) (isAnyLinked bool) {
	if len(types) == 0 {
		return false
	}
	for _, t := range types {
		r.demoteRivals(ctx, t)
	}
	args := append([]string{
		"site", "link", p.dialled.Name, p.line.addr(), "--as", p.dialler.Name, "--bucket-type", names(types),
	}, flags...)
	if direction != "" {
		args = append(args, "--direction", direction)
	}
	if r.knows("read-only") { // the release that added this command also asks for confirmation
		args = append(args, "--yes")
	}
	var about *sharedType
	if len(types) == 1 {
		about = types[0]
	}
	said, isDone := r.command(ctx, p.dialler, about, args...)
	if !isDone {
		for _, t := range types {
			if about == nil && r.link(ctx, p, []*sharedType{t}, direction, flags...) {
				isAnyLinked = true
			}
		}
		return isAnyLinked
	}
	for _, t := range types {
		isAnnounced := slices.ContainsFunc(announcement.FindAllStringSubmatch(said, -1), func(m []string) bool {
			// The numbers are about the two sites, and a third one may have more to lose.
			return m[1] == t.String() &&
				(!strings.Contains(m[2], " 0 changed keys and 0 deletions") || len(r.sites) > 2)
		})
		if isAnnounced {
			t.Release(p.dialler.Name)
			t.Release(p.dialled.Name)
		}
		p.isGivenUp = p.isGivenUp && t.kind != lww
	}
	sleep(ctx, time.Second) // until all members have heard of it
	r.pollStatus(ctx)
	return true
}

// unlink ends a link at either of its sites, or takes one type out of it.
func (r *sitesRun) unlink(ctx context.Context) error {
	p := pick(r.rng, r.pairs...)
	s, other := p.dialler, p.dialled
	if chance(r.rng, 30) {
		s, other = other, s
	}
	types := filter(r.types, func(t *sharedType) bool { return s.shares(t, other) })
	if len(types) == 0 {
		return errNotNow
	}
	if chance(r.rng, 50) {
		types = []*sharedType{pick(r.rng, types...)}
	}
	return doneIf(r.unlinkAt(ctx, s, other, types...))
}

func (r *sitesRun) unlinkAt(ctx context.Context, s, other *site, types ...*sharedType) bool {
	_, isDone := r.command(ctx, s, nil, "site", "unlink", other.Name, "--bucket-type", names(types))
	for _, t := range types {
		if isDone && t.kind == lww {
			t.GiveUp()
			r.pairOf(s, other).isGivenUp = true
		}
	}
	r.pollStatus(ctx)
	return isDone
}

func (r *sitesRun) compare(ctx context.Context) error {
	if !r.knows("compare") {
		return errNotNow
	}
	_, isDone := r.command(ctx, pick(r.rng, r.up()...), nil, "site", "compare")
	return doneIf(isDone)
}

// mend discards the writes that a standby has taken itself.
func (r *sitesRun) mend(ctx context.Context) error {
	p, ok := draw(r.rng, r.pairs, (*sitePair).isUp)
	if !ok || !r.knows("mend") {
		return errNotNow
	}
	flows := filter(r.flowsAt(p.dialler), func(f replicationFlow) bool {
		return f.typ.kind != strict && p.has(f.from) && p.has(f.to)
	})
	f, ok := draw(r.rng, flows, func(f replicationFlow) bool {
		return f.linked.Incoming == nil || f.linked.Outgoing == nil
	})
	if !ok {
		return errNotNow
	}
	said, isDone := r.command(ctx, p.dialler, f.typ, "site", "mend", p.dialled.Name,
		"--bucket-type", f.typ.String(), "--yes")
	if strings.Contains(said, "discards") {
		f.typ.Excuse(f.from.Name, func(w *ledger.Write) bool { return w.Site == f.to.Name })
	}
	return doneIf(isDone)
}
