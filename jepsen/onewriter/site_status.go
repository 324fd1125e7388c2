package onewriter

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/onewriter/ledger"
)

// reportedWithin is how long a write may take to show in the lag, by the help of "site status".
const reportedWithin = 8 * time.Second

// replicationFlow is a row of "site status": one direction of one type, as one of its two sites sees it.
type replicationFlow struct {
	*ringdv1.LinkFlow
	linked       *ringdv1.LinkedType
	typ          *sharedType
	at, from, to *site
}

func (f replicationFlow) isFollowing() bool {
	cells := f.linked.GetCells()
	return f.linked.GetCellsConnected() == cells && f.GetCellsCopied() == cells &&
		f.GetCellsFailing() == 0 && !f.GetFirstCopy()
}

func (f replicationFlow) problem() string { return cmp.Or(f.linked.GetError(), f.GetError()) }

func (f replicationFlow) String() string {
	if f.LinkFlow == nil {
		return fmt.Sprintf("no link brings %s to %s", f.typ, f.at)
	}
	return fmt.Sprintf("%s says of %s from %s to %s: %d of %d cells connected, %v %s",
		f.at, f.typ, f.from, f.to, f.linked.CellsConnected, f.linked.Cells, f.LinkFlow, f.linked.Error)
}

func (r *sitesRun) siteNamed(name string) *site {
	return filter(r.sites, func(s *site) bool { return s.Name == name })[0]
}

// flowsAt returns the rows of a site's last status.
func (r *sitesRun) flowsAt(s *site) (flows []replicationFlow) {
	for _, link := range s.status.GetLinks() {
		for _, linked := range link.Types {
			other, t := r.siteNamed(link.Site), filter(r.types, func(t *sharedType) bool {
				return t.String() == linked.BucketType
			})[0]
			flows = append(flows, replicationFlow{linked.Incoming, linked, t, s, other, s},
				replicationFlow{linked.Outgoing, linked, t, s, s, other})
		}
	}
	return filter(flows, func(f replicationFlow) bool { return f.LinkFlow != nil })
}

// linked returns what the site's last status has about a type, by the other sites' names.
func (s *site) linked(t *sharedType) map[string]*ringdv1.LinkedType {
	found := map[string]*ringdv1.LinkedType{}
	for _, link := range s.status.GetLinks() {
		for _, linked := range link.Types {
			if linked.BucketType == t.String() {
				found[link.Site] = linked
			}
		}
	}
	return found
}

func (s *site) shares(t *sharedType, other *site) bool { return s.linked(t)[other.Name] != nil }

// onlyReceives reports whether the site is a standby for a type that is not strict.
func (s *site) onlyReceives(t *sharedType) bool {
	all := s.linked(t)
	for _, linked := range all {
		if linked.Outgoing != nil {
			return false
		}
	}
	return len(all) > 0 && t.kind != strict
}

// pollStatus requests the status of the sites that are up. From then on, each site must show the writes
// that have arrived according to the reported lag.
func (r *sitesRun) pollStatus(ctx context.Context) {
	up := r.up()
	each(up, func(s *site) { r.askStatus(ctx, s) })
	for _, s := range up {
		for _, f := range r.flowsAt(s) {
			r.recordFlowClaim(f, s.askedAt-f.Lag.AsDuration()-reportedWithin, "following, with its lag")
		}
	}
}

func (r *sitesRun) askStatus(ctx context.Context, s *site, flags ...string) bool {
	asked, status := r.now(), new(ringdv1.ListSitesResponse)
	out, err := s.Ctl().Command(ctx, append([]string{"site", "status", "-o", "json"}, flags...)...).Output()
	if err != nil || (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(out, status) != nil {
		return false
	}
	s.status = status
	s.askedAt = asked
	return true
}

// recordFlowClaim records the claim of a flow in the state "following": every write that its sender held at
// the given time has arrived.
func (r *sitesRun) recordFlowClaim(f replicationFlow, before time.Duration, promise string) {
	// Over a silent connection, a site can't learn that the other site has lost data since.
	if !f.isFollowing() || before < max(f.from.damagedAt, f.to.damagedAt) {
		return
	}
	r.report.increment(r.report.Promises, promise)
	compared := f.ComparedAt.AsTime().Sub(r.began)
	r.arrive(f.typ,
		ledger.Arrival{From: f.from.Name, To: f.to.Name, Before: before, Compared: compared}, "status at "+f.at.Name)
}

// arrive records a claimed arrival in the ledger, and in the traces of the affected keys.
func (r *sitesRun) arrive(t *sharedType, a ledger.Arrival, source string) {
	changed := t.Arrive(a, r.now())
	for _, k := range t.keys {
		if slices.Contains(changed, k.Key) {
			text := fmt.Sprintf("the %s says that %s has what %s had at %.1f", source, a.To, a.From, a.Before.Seconds())
			k.trace = append(k.trace, traceLine{at: r.now(), text: text})
		}
	}
}

// waitForLinks runs "site status --wait". If that succeeds, all earlier writes have to be there.
func (r *sitesRun) waitForLinks(ctx context.Context) error {
	s, began := pick(r.rng, r.up()...), r.now()
	if r.askStatus(ctx, s, "--wait", "12s") {
		for _, f := range r.flowsAt(s) {
			r.recordFlowClaim(f, began, "site status --wait")
		}
	}
	r.pollStatus(ctx)
	r.review(ctx, 100, r.types, r.up()...)
	return nil
}

// awaitReasons waits until each of the flows is in the state "following", or has reported a problem
// several times in a row.
func (r *sitesRun) awaitReasons(ctx context.Context, s *site, flows []replicationFlow) {
	for began, inARow := r.now(), 0; inARow < 4 && ctx.Err() == nil; sleep(ctx, 700*time.Millisecond) {
		r.pollStatus(ctx)
		silent := filter(r.flowsAt(s), func(f replicationFlow) bool {
			isWatched := slices.ContainsFunc(flows, func(was replicationFlow) bool {
				return was.typ == f.typ && was.from == f.from
			})
			return isWatched && !f.isFollowing() && f.problem() == ""
		})
		switch {
		case len(silent) == 0:
			inARow++
		case r.now()-began < 20*time.Second:
			inARow = 0
		default:
			r.fail(silent[0].typ, "a link is stuck, and gives no reason", silent[0].String())
			return
		}
	}
	r.report.increment(r.report.Promises, "a link that is stuck says why")
}
