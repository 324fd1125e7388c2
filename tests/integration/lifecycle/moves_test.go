package lifecycle_test

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Keys stay readable at all owners while two members join and one leaves. A large Redis key stays whole, also when a member
// then loses its data.
func TestMembersJoinAndLeave(t *testing.T) {
	t.Parallel()
	members := []*membertest.Member{membertest.Start(t, "a")}
	for _, name := range []string{"b", "c"} {
		members = append(members, membertest.Start(t, name, members[0].Endpoints().GRPC))
	}
	wait.Until(t, "three members are known", func() bool { return len(members[0].State().Members) == 3 })
	membertest.CommitAll(t, members[0], nil)
	for _, m := range members {
		wait.Until(t, "all know the owners", func() bool { return m.State().Ring.HasOwners() })
	}
	put := func(m *membertest.Member, i int) {
		_, err := m.Write(t.Context(), replica.Write{
			Key: replica.Key{Type: "default", Bucket: "b", Key: fmt.Sprint(i)}, Value: []byte(fmt.Sprint("value ", i)),
			Request: [16]byte{1, byte(i), byte(i >> 8)}, Options: replica.Options{Timeout: time.Minute},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range 500 {
		put(members[i%3], i)
	}
	checkLargeKey := membertest.StoreLargeRedisKey(t, members[0])
	for _, name := range []string{"d", "e"} {
		members = append(members, membertest.Start(t, name, members[0].Endpoints().GRPC))
	}
	joined := map[ring.MemberID]state.Change{members[3].ID: {Join: true}, members[4].ID: {Join: true}}
	membertest.CommitAll(t, members[1], joined)
	settled := func() bool {
		for _, m := range members {
			if len(m.State().Moves) > 0 || m.State().Version != members[0].State().Version {
				return false
			}
		}
		return true
	}
	wait.Until(t, "all slots have moved", settled)
	check := func(m *membertest.Member) {
		for i := range 500 {
			g, err := m.Get(t.Context(), replica.Get{Key: replica.Key{Type: "default", Bucket: "b", Key: fmt.Sprint(i)}, Options: replica.Options{R: replica.All, Timeout: time.Minute}})
			if err != nil || len(g.Object.Siblings) != 1 || string(g.Object.Siblings[0].Value) != fmt.Sprint("value ", i) {
				t.Fatalf("key %d: %+v, %v", i, g, err)
			}
		}
	}
	check(members[4])
	checkLargeKey(members[4])
	membertest.CommitAll(t, members[2], map[ring.MemberID]state.Change{members[0].ID: {Leave: true}})
	wait.Until(t, "the member that leaves is out", func() bool { return members[2].State().Removed[members[0].ID] })
	check(members[3])
	checkLargeKey(members[3])

	membertest.Stop(t, members[4])
	config := members[4].Config
	expect.NoError(t, os.RemoveAll(members[4].Path("store")))
	config.Join = []string{members[1].Endpoints().GRPC}
	repaired := membertest.StartConfig(t, config)
	wait.Until(t, "the lost data is back", func() bool { return repaired.Self().StartCommitted && holdsAllPages(t, repaired) })
	membertest.Stop(t, members[3])
	checkLargeKey(repaired)
}

// holdsAllPages reports whether a member has its copies of all pages of Redis' keys.
func holdsAllPages(t *testing.T, m *membertest.Member) bool {
	for p := range ring.PartitionID(m.State().Ring.Partitions()) {
		pages, err := m.Scan(t.Context(), p, replica.Parts{Key: replica.Key{Type: state.RedisPagesType, Bucket: "0"}, Limit: 100}, replica.Options{R: replica.All})
		if err != nil {
			return false
		}
		for _, page := range pages.Parts {
			k := replica.Key{Type: state.RedisPagesType, Bucket: "0", Key: page.Name}
			if page.Object.Live() && slices.Contains(m.State().Ring.Owners(p), m.ID) && !membertest.Holds(m, k) {
				return false
			}
		}
	}
	return true
}
