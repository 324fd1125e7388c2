// Package knownerror recognises the errors of members that clients act on.
//
// An error names its reason in its field: see replica.Reason, which clients don't import. An error
// that is quoted in another one keeps only its text, so most errors here also have a phrase.
package knownerror

import "strings"

// Pattern describes one error.
type Pattern struct {
	// Field is the error's reason. It is empty if the error has none.
	Field string
	// Phrase is a part of the error's text that identifies it without the field. It is empty if the error
	// always arrives with its field.
	Phrase string
}

// Matches reports whether an error with the given field and text is the one that p describes.
func (p Pattern) Matches(field, text string) bool {
	if p.Field != "" && field != "" {
		return field == p.Field
	}
	return p.Phrase != "" && strings.Contains(text, p.Phrase)
}

// Starting is the refusal of a member that does not serve yet.
var Starting = Pattern{Field: "starting"}

// These errors may also arrive quoted, as in the report of an import or from another site.
var (
	NoBucketType    = Pattern{"no_bucket_type", `there is no bucket type "`}
	NoUser          = Pattern{"no_user", `there is no user "`}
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
	OtherMember     = Pattern{"other_member", "the call is for another member"}
	Quota           = Pattern{"quota", "have the quota raised"}
	MayRevive       = Pattern{"may_revive", "may bring deleted keys back"}
)

// These errors come only from earlier releases, and have no reason.
var (
	// LargeResult is how release 0.8 refuses an exactly-once call whose result it can't remember.
	LargeResult = Pattern{Phrase: "for an exactly-once call"}
	// NoMending is how a site of a release up to 0.3 closes a connection that is to mend it.
	NoMending = Pattern{Phrase: "without a message that is known"}
)
