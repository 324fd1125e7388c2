package replica

import (
	"errors"
	"slices"
)

// Reason is a cause of failure that code acts on, where the [Kind] is not precise enough.
type Reason uint8

// The values of Reason.
const (
	ReasonNone            Reason = iota // the kind says all that code needs to know
	ReasonTooLarge                      // a key has more bytes than one answer can carry
	ReasonKeyFull                       // a strict key has reached its limit of remembered exactly-once requests, at every owner
	ReasonPositionRefused               // a position in a feed has expired, or belongs to another feed
	ReasonNoMethod                      // a service lacks the method at this member; another member may have it
	ReasonUnknownCall                   // a member does not know this kind of call between members
	ReasonOtherCluster                  // the caller belongs to another cluster
	ReasonFailedTLS                     // two members don't accept each other's certificates, or only one has TLS
	ReasonLeft                          // the member gave its slots to others, and has left the cluster
	ReasonRemoved                       // the member was removed from the cluster
	ReasonDiskFull                      // an owner has no more free space than disk_reserve_bytes
	ReasonMirror                        // a client wrote to a bucket type that is read-only at this site
	ReasonKeyLocked                     // a transaction has locked a strict key
	ReasonBeingCompared                 // a vnode is in another anti-entropy session, which ends by itself if it stalls
	ReasonStarting                      // the member is starting or stopping, and serves no requests
	ReasonNameTaken                     // a joining member has the name of another member
	ReasonNoBucketType                  // the bucket type does not exist
	ReasonNoUser                        // the user does not exist
	ReasonQuota                         // a client wrote to a bucket whose storage quota is used up
	ReasonNoLeader                      // the members have no raft leader, so the cluster state can't change
	ReasonNoOwners                      // the first plan has not been committed
	ReasonNoRole                        // the role does not exist
	ReasonNoMember                      // the member does not exist
	ReasonNoFeed                        // the bucket type keeps no change feed
	ReasonNotJoined                     // a change needs a member whose join is staged or committed
	ReasonLeaving                       // a change is for a member that is leaving
	ReasonOtherwiseStaged               // a change contradicts the one that is staged for the member
	ReasonDataLoss                      // a plan may lose acknowledged writes
	ReasonHasLeader                     // a disaster recovery is refused, because the members have a leader
	ReasonRecoverySaved                 // a disaster recovery is saved, and has no leader yet
	ReasonNotRemoved                    // a data directory can't be salvaged, because its member was not removed
	ReasonSiteNeedsTLS                  // the other site requires TLS, and the link has none
	ReasonDiverged                      // a site has lost data, and a person has to choose between the sites
	ReasonOtherMember                   // a client's call is for another member than the one that it has reached
	ReasonMayRevive                     // a link may bring deleted keys back, and was not confirmed
)

// reasonEncoding holds the values of Error.Kind and Error.Field that together represent one Reason.
type reasonEncoding struct {
	kind  Kind
	field string
}

// reasonEncodings maps each Reason to its encoding in an Error. A reason travels in Error.Field,
// because members and clients of every release look for it there. So these words never change, and
// no other error may use them as the name of a field.
var reasonEncodings = [...]reasonEncoding{
	ReasonTooLarge:        {KindInvalid, "answer"},
	ReasonKeyFull:         {KindOverloaded, "once_ids_max"},
	ReasonPositionRefused: {KindPrecondition, "position"},
	ReasonNoMethod:        {KindInvalid, "method"},
	ReasonUnknownCall:     {KindInvalid, "kind"},
	ReasonOtherCluster:    {KindPrecondition, "cluster"},
	ReasonFailedTLS:       {KindUnavailable, "tls"},
	ReasonLeft:            {KindPrecondition, "left"},
	ReasonRemoved:         {KindPrecondition, "removed"},
	ReasonDiskFull:        {KindOverloaded, "disk_full"},
	ReasonMirror:          {KindInvalid, "mirror"},
	ReasonKeyLocked:       {KindAborted, "locked"},
	ReasonBeingCompared:   {KindOverloaded, "being_compared"},
	ReasonStarting:        {KindUnavailable, "starting"},
	ReasonNameTaken:       {KindPrecondition, "name_taken"},
	ReasonNoBucketType:    {KindNotFound, "no_bucket_type"},
	ReasonNoUser:          {KindNotFound, "no_user"},
	ReasonQuota:           {KindInvalid, "quota"},
	ReasonNoLeader:        {KindUnavailable, "no_leader"},
	ReasonNoOwners:        {KindUnavailable, "no_owners"},
	ReasonNoRole:          {KindNotFound, "no_role"},
	ReasonNoMember:        {KindNotFound, "no_member"},
	ReasonNoFeed:          {KindPrecondition, "no_feed"},
	ReasonNotJoined:       {KindPrecondition, "not_joined"},
	ReasonLeaving:         {KindPrecondition, "leaving"},
	ReasonOtherwiseStaged: {KindPrecondition, "otherwise_staged"},
	ReasonDataLoss:        {KindPrecondition, "data_loss"},
	ReasonHasLeader:       {KindPrecondition, "has_leader"},
	ReasonRecoverySaved:   {KindUnknown, "recovery_saved"},
	ReasonNotRemoved:      {KindPrecondition, "not_removed"},
	ReasonSiteNeedsTLS:    {KindPrecondition, "site_needs_tls"},
	ReasonDiverged:        {KindPrecondition, "diverged"},
	ReasonOtherMember:     {KindUnavailable, "other_member"},
	ReasonMayRevive:       {KindPrecondition, "may_revive"},
}

// Errorf returns an error with this reason, and with the kind that belongs to it.
func (r Reason) Errorf(format string, args ...any) *Error {
	form := reasonEncodings[r]
	if form.kind == KindInvalid {
		return Invalid(form.field, format, args...)
	}
	e := Errorf(form.kind, format, args...)
	e.Field = form.field
	return e
}

// NoBucketType returns the error for a bucket type that does not exist.
func NoBucketType(name string) *Error {
	return ReasonNoBucketType.Errorf("there is no bucket type %.80q", name)
}

// AsError returns the Error that err wraps, or else one of KindInternal with the text of err.
func AsError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return Errorf(KindInternal, "%v", err)
}

// ReasonOf returns the reason of err. It is ReasonNone if err wraps no Error.
func ReasonOf(err error) Reason {
	e, _ := errors.AsType[*Error](err)
	if e == nil || e.Field == "" {
		return ReasonNone
	}
	if i := slices.IndexFunc(reasonEncodings[:], func(f reasonEncoding) bool { return f.field == e.Field }); i >= 0 {
		return Reason(i)
	}
	return ReasonNone
}
