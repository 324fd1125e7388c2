package pods

import (
	"errors"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/ring"
)

func TestMembersAgainstPods(t *testing.T) {
	s := &state.State{Members: make(map[ring.MemberID]state.Member)}
	for i, m := range []state.Member{
		{Name: "db-0", Placed: true},
		{Name: "db-1", Placed: true},
		{Name: "db-2~020000", Placed: true}, // after an aborted replacement
		{Name: "db-3"},
		{Name: "db-4", Placed: true, Gone: true},
		{Name: "other-7", Placed: true},
	} {
		m.ID, m.Role = ring.MemberID{byte(i)}, state.RoleStorage
		s.Members[m.ID] = m
	}
	alive := map[ring.MemberID]bool{{0}: true, {3}: true}
	for want, result := range map[string]pollResult{
		"": {set: kube.StatefulSet{Replicas: 3}},
		"the StatefulSet wants pods that have not joined: db-3, db-4":                               {set: kube.StatefulSet{Replicas: 5}},
		"the StatefulSet wants pods that have not joined: db-3, db-4, db-5, db-6, db-7, and 2 more": {set: kube.StatefulSet{Replicas: 10}},
		"member db-2~020000 is down, and the StatefulSet has no place for it: too few":              {set: kube.StatefulSet{Replicas: 2}, stays: map[ring.MemberID]error{{2}: errors.New("too few")}},
		"the members can't be compared with the pods: refused":                                      {err: errors.New("refused")},
	} {
		if got := result.mismatch(s, "db", alive); got != want {
			t.Errorf("the mismatch is %q, want %q", got, want)
		}
	}
	for _, stopped := range []kube.StatefulSet{{Replicas: 0}, {Deleted: true}} {
		if got := orphanedMembers(s, "db", stopped, alive); len(got) != 0 {
			t.Errorf("a stopped StatefulSet leaves members behind: %v", got)
		}
	}
}
