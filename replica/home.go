package replica

import "cmp"

// HomeTerm identifies an uninterrupted period in which one site is the home (the primary site) of a
// replicated bucket type. Every promotion begins a new term. The first home has the zero term, as
// do homes promoted by a release that predates terms.
type HomeTerm struct {
	// Number is higher than that of any term known to the site when it was promoted.
	Number uint64 `json:"number"`
	// ID is a random tie-breaker, because two sites that are promoted independently may choose the same
	// Number.
	ID uint64 `json:"id"`
}

// Compare returns -1, 0 or 1 if a is earlier than b, the same, or later.
func (a HomeTerm) Compare(b HomeTerm) int {
	return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.ID, b.ID))
}

// Handover is a site's progress in passing the role of home (primary site) for a bucket type to
// another site. It is zero at the current home.
type Handover struct {
	Stage HandoverStage `json:"stage,omitempty"`
	// Successor is the cluster id of the site that will be the next home (primary site), or that became
	// the home without starting a new HomeTerm.
	Successor string `json:"successor,omitempty"`
	// Declined identifies a handover that another site has cancelled, by the time at which that site
	// stepped down as primary (its Sharing.DemotedAt). If a permission to take over still arrives
	// from that handover, this site ignores it.
	Declined int64 `json:"declined,omitempty"`
}

// HandoverStage is the state of a site that used to be the home (primary site) of a bucket type. It
// is empty if the site has nothing to hand over or to preserve.
type HandoverStage string

const (
	// HandoverOffered means that the site was demoted, knows of no newer primary site, and has not yet
	// permitted any site to take over.
	HandoverOffered HandoverStage = "offered"
	// HandoverGranted means that only the site in Handover.Successor may take over without a forced
	// promotion.
	HandoverGranted HandoverStage = "granted"
	// HandoverDeposed means that another site was promoted in a later term. This site may hold the only
	// copy of some strict writes.
	HandoverDeposed HandoverStage = "deposed"
)
