package replica

import (
	"errors"
	"fmt"
	"testing"
)

// Members of earlier releases send and expect exactly these kinds and fields.
func TestReasonsKeepTheirForm(t *testing.T) {
	sent := map[Reason]Error{
		ReasonNone:            {Kind: KindInternal, Message: "m"},
		ReasonTooLarge:        {Kind: KindInvalid, Field: "answer", Message: "answer: m"},
		ReasonKeyFull:         {Kind: KindOverloaded, Field: "once_ids_max", Message: "m"},
		ReasonPositionRefused: {Kind: KindPrecondition, Field: "position", Message: "m"},
		ReasonNoMethod:        {Kind: KindInvalid, Field: "method", Message: "method: m"},
		ReasonUnknownCall:     {Kind: KindInvalid, Field: "kind", Message: "kind: m"},
		ReasonOtherCluster:    {Kind: KindPrecondition, Field: "cluster", Message: "m"},
		ReasonFailedTLS:       {Kind: KindUnavailable, Field: "tls", Message: "m"},
		ReasonLeft:            {Kind: KindPrecondition, Field: "left", Message: "m"},
		ReasonRemoved:         {Kind: KindPrecondition, Field: "removed", Message: "m"},
		ReasonDiskFull:        {Kind: KindOverloaded, Field: "disk_full", Message: "m"},
		ReasonMirror:          {Kind: KindInvalid, Field: "mirror", Message: "mirror: m"},
		ReasonKeyLocked:       {Kind: KindAborted, Field: "locked", Message: "m"},
		ReasonBeingCompared:   {Kind: KindOverloaded, Field: "being_compared", Message: "m"},
		ReasonStarting:        {Kind: KindUnavailable, Field: "starting", Message: "m"},
		ReasonNameTaken:       {Kind: KindPrecondition, Field: "name_taken", Message: "m"},
		ReasonNoBucketType:    {Kind: KindNotFound, Field: "no_bucket_type", Message: "m"},
		ReasonNoUser:          {Kind: KindNotFound, Field: "no_user", Message: "m"},
		ReasonQuota:           {Kind: KindInvalid, Field: "quota", Message: "quota: m"},
		ReasonNoLeader:        {Kind: KindUnavailable, Field: "no_leader", Message: "m"},
		ReasonNoOwners:        {Kind: KindUnavailable, Field: "no_owners", Message: "m"},
		ReasonNoRole:          {Kind: KindNotFound, Field: "no_role", Message: "m"},
		ReasonNoMember:        {Kind: KindNotFound, Field: "no_member", Message: "m"},
		ReasonNoFeed:          {Kind: KindPrecondition, Field: "no_feed", Message: "m"},
		ReasonNotJoined:       {Kind: KindPrecondition, Field: "not_joined", Message: "m"},
		ReasonLeaving:         {Kind: KindPrecondition, Field: "leaving", Message: "m"},
		ReasonOtherwiseStaged: {Kind: KindPrecondition, Field: "otherwise_staged", Message: "m"},
		ReasonDataLoss:        {Kind: KindPrecondition, Field: "data_loss", Message: "m"},
		ReasonHasLeader:       {Kind: KindPrecondition, Field: "has_leader", Message: "m"},
		ReasonRecoverySaved:   {Kind: KindUnknown, Field: "recovery_saved", Message: "m"},
		ReasonNotRemoved:      {Kind: KindPrecondition, Field: "not_removed", Message: "m"},
		ReasonSiteNeedsTLS:    {Kind: KindPrecondition, Field: "site_needs_tls", Message: "m"},
		ReasonDiverged:        {Kind: KindPrecondition, Field: "diverged", Message: "m"},
		ReasonOtherMember:     {Kind: KindUnavailable, Field: "other_member", Message: "m"},
		ReasonMayRevive:       {Kind: KindPrecondition, Field: "may_revive", Message: "m"},
	}
	for r := range Reason(len(reasonEncodings)) {
		want := sent[r]
		if got := r.Errorf("%s", "m"); *got != want {
			t.Errorf("reason %d is sent as %#v, want %#v", r, *got, want)
		}
		if got := ReasonOf(fmt.Errorf("wrapped: %w", &want)); got != r {
			t.Errorf("%#v has reason %d, want %d", want, got, r)
		}
	}
	for _, err := range []error{nil, (*Error)(nil), errors.New("left"), Invalid("key", "is empty")} {
		if got := ReasonOf(err); got != ReasonNone {
			t.Errorf("%#v has reason %d", err, got)
		}
	}
}
