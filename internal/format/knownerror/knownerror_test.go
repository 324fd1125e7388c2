package knownerror

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestPatternsMatchByReason(t *testing.T) {
	for reason, p := range map[replica.Reason]Pattern{
		replica.ReasonStarting:        Starting,
		replica.ReasonNoBucketType:    NoBucketType,
		replica.ReasonNoUser:          NoUser,
		replica.ReasonQuota:           Quota,
		replica.ReasonNoOwners:        NoOwners,
		replica.ReasonNoRole:          NoRole,
		replica.ReasonNoMember:        NoMember,
		replica.ReasonNoFeed:          NoFeed,
		replica.ReasonNotJoined:       NotJoined,
		replica.ReasonLeaving:         Leaving,
		replica.ReasonOtherwiseStaged: OtherwiseStaged,
		replica.ReasonDataLoss:        DataLoss,
		replica.ReasonHasLeader:       HasLeader,
		replica.ReasonRecoverySaved:   RecoverySaved,
		replica.ReasonNotRemoved:      NotRemoved,
		replica.ReasonSiteNeedsTLS:    SiteNeedsTLS,
		replica.ReasonDiverged:        Diverged,
		replica.ReasonOtherMember:     OtherMember,
		replica.ReasonMayRevive:       MayRevive,
	} {
		if e := reason.Errorf("other words"); !p.Matches(e.Field, e.Message) {
			t.Errorf("%v misses the reworded error %#v", p, e)
		}
		if p.Phrase != "" && !p.Matches("", "another error quotes: "+p.Phrase) {
			t.Errorf("%v misses the quoted error", p)
		}
		if e := replica.Invalid("key", "%s is too long", p.Phrase); p.Matches(e.Field, e.Message) {
			t.Errorf("%v matches %#v", p, e)
		}
		if p.Matches("", "other words") {
			t.Errorf("%v matches any error without a field", p)
		}
	}
}
