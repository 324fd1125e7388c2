package replica

import "cmp"

// HomeTerm names one unbroken time in which one site is the home of a shared type. Every promotion begins a term. The zero
// value is the term of the first home, and of homes that were promoted by a release without terms.
type HomeTerm struct {
	// Number is above those of all terms that the site knew at its promotion.
	Number uint64 `json:"number"`
	// ID is random. Sites that are promoted without knowing of each other may take the same Number.
	ID uint64 `json:"id"`
}

// Compare returns -1, 0 or 1 if a is earlier than b, the same, or later.
func (a HomeTerm) Compare(b HomeTerm) int {
	return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.ID, b.ID))
}

// Handover is a site's part in moving the home of a shared type. It is the zero value at a home.
type Handover struct {
	Stage HandoverStage `json:"stage,omitempty"`
	// Successor is the cluster id of the site that is to follow this one as the home, or has followed it without a term.
	Successor string `json:"successor,omitempty"`
	// Declined is the Sharing.DemotedAt of another site that has called its move off. This site takes no grant of that move.
	Declined int64 `json:"declined,omitempty"`
}

// HandoverStage says what has become of a former home. It is empty if the site has nothing to hand over, and nothing to keep.
type HandoverStage string

const (
	// HandoverOffered says that the site was demoted, knows of no later home, and has granted nothing.
	HandoverOffered HandoverStage = "offered"
	// HandoverGranted says that only the Successor may take over without force.
	HandoverGranted HandoverStage = "granted"
	// HandoverDeposed says that a later term has ended this site's. The site may have the only copy of some strict writes.
	HandoverDeposed HandoverStage = "deposed"
)
