// Package knownerror recognises the errors of members that clients act on.
//
// An error names its reason in its field: see replica.Reason, which clients don't import. Older
// releases send no reason, so each error here also has a phrase from its text. A phrase describes
// what releases have sent, and never changes.
package knownerror

import "strings"

// Pattern describes one error.
type Pattern struct {
	// Field is the error's reason. It is empty if the error has none in any release.
	Field string
	// Phrase is a part of the error's text in the releases that send no reason.
	Phrase string
}

// Matches reports whether an error with the given field and text is the one that p describes.
func (p Pattern) Matches(field, text string) bool {
	if p.Field != "" && field != "" {
		return field == p.Field
	}
	return strings.Contains(text, p.Phrase)
}

// Releases up to 0.4 send these errors without their reason.
var (
	Starting     = Pattern{"starting", "the member is starting"}
	NoBucketType = Pattern{"no_bucket_type", `there is no bucket type "`}
	NoUser       = Pattern{"no_user", `there is no user "`}
)

// Releases up to 0.6 send these errors without their reason.
var (
	NoOwners        = Pattern{"no_owners", "commit the first plan"}
	NoLeader        = Pattern{"no_leader", "the members have no leader"}
	NoRole          = Pattern{"no_role", `there is no role "`}
	NoMember        = Pattern{"no_member", `there is no member "`}
	NoFeed          = Pattern{"no_feed", "have its feed switched on"}
	NotJoined       = Pattern{"not_joined", "stage its join first"}
	Leaving         = Pattern{"leaving", "cancel its moves to keep it"}
	OtherwiseStaged = Pattern{"otherwise_staged", "drop what is staged first"}
	DataLoss        = Pattern{"data_loss", "bring one of its members back instead"}
	HasLeader       = Pattern{"has_leader", "so that nothing is to be recovered"}
	RecoverySaved   = Pattern{"recovery_saved", "the new recovery generation is saved"}
	NotRemoved      = Pattern{"not_removed", "it brings in what it holds by itself"}
	SiteNeedsTLS    = Pattern{"site_needs_tls", "requires TLS"}
	Diverged        = Pattern{"diverged", "the histories of the sites have diverged"}
)

// OtherMember has always had its reason. Its phrase is for an error that was passed on as text.
var OtherMember = Pattern{"other_member", "the call is for another member"}

// Quota has always had its reason. Its phrase is for an error that was passed on as text.
var Quota = Pattern{"quota", "have the quota raised"}

// MayRevive has always had its reason. Its phrase is for an error that was passed on as text.
var MayRevive = Pattern{"may_revive", "may bring deleted keys back"}

// These errors matter only when they come from an older release, which tells them by text alone.
var (
	// OnlyMergePatches is how releases up to 0.5 refuse another kind of patch. They see an empty one.
	OnlyMergePatches = Pattern{Phrase: "patch: is not JSON"}
	// LargeResult is how releases up to 0.8 refuse an exactly-once call whose result they can't remember.
	LargeResult = Pattern{Phrase: "for an exactly-once call"}
	// NoMending is how a site of a release up to 0.3 closes a connection that is to mend it.
	NoMending = Pattern{Phrase: "without a message that is known"}
	// NoHealthReport is the reason of an Unanswered in which releases up to 0.6 don't set
	// earlier_release.
	NoHealthReport = Pattern{Phrase: "runs an earlier release"}
)
