package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/api"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/datadir"
	"github.com/ringd/ringd/internal/kube"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// TestPodsComeAndGo takes one StatefulSet through new pods, a lost volume, a member that is left behind, and old volumes.
// As in the chart, each pod has a certificate that names only itself.
func TestPodsComeAndGo(t *testing.T) {
	t.Parallel()
	k8s, ca := kubemock.Start(t, "ringd", 3), proctest.NewCA(t)
	pods := make([]*Member, 5)
	configOfPod := func(i int, dir string) Config {
		var join []string
		for _, m := range pods {
			if m != nil && m.ctx.Err() == nil {
				join = append(join, m.Endpoints().GRPC)
			}
		}
		c := securedConfig(t, ca, fmt.Sprint("ringd-", i), join...)
		c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir, c.DataDir = true, k8s.Addr, k8s.AccountDir, dir
		c.Replicas, c.giveUpAfter, c.podsEvery = 3, time.Millisecond, 500*time.Millisecond
		return c
	}
	start := func(i int, dir string) { pods[i] = startConfig(t, configOfPod(i, dir)) }
	warns := func(words string) {
		t.Helper()
		wait.For(t, "a warning of status", func(ctx context.Context) error {
			s, err := api.NewAdmin(pods[0]).Status(ctx, &ringdv1.StatusRequest{})
			if all := strings.Join(s.GetWarnings(), "; "); err == nil && (!strings.Contains(all, words) || words == "" && all != "") {
				return fmt.Errorf("the warnings are %q", all)
			}
			return err
		})
	}
	settles := func(n int) {
		t.Helper()
		wait.Until(t, fmt.Sprint(n, " members own all slots"), func() bool {
			return !slices.ContainsFunc(pods[:n], func(m *Member) bool {
				s := m.State()
				return len(s.Members) != n || len(s.Ring.Members()) != n || len(s.Moves) > 0
			})
		})
		warns("")
	}
	for i := range 3 {
		start(i, t.TempDir())
	}
	commitAll(t, pods[0], nil)
	settles(3)
	put(t, pods[0], key("k"), "v")

	t.Log("a member that runs is not given up")
	says(t, pods[0].node.GiveUp(pods[0].State().Members[pods[2].dir.ID()]), "still seems to run")

	t.Log("a pod was killed after it had staged its leave")
	leave := &state.Stage{Changes: map[ring.MemberID]state.Change{pods[2].dir.ID(): {Leave: true, Own: true}}}
	agree(t, func() error { return pods[0].Apply(t.Context(), state.Command{Stage: leave}) })
	stop(t, pods[2])
	start(2, pods[2].config.DataDir)
	wait.Until(t, "the leave is dropped", func() bool { return !pods[0].State().HasStaged() })

	t.Log("a lost volume")
	stop(t, pods[2])
	start(2, t.TempDir())
	settles(3)
	equal(t, "the new member has the key", holds(pods[2], key("k")), true)

	t.Log("two new pods")
	k8s.Scale(5)
	warns("have not joined: ringd-3, ringd-4")
	start(3, t.TempDir())
	start(4, t.TempDir())
	settles(5)

	t.Log("one leaves, and one is left behind")
	commitAll(t, pods[0], map[ring.MemberID]state.Change{pods[3].dir.ID(): {Leave: true}})
	equal(t, "the member has left", errors.Is(receive(t, "the end of the leave", pods[3].Failed()), cluster.ErrLeft), true)
	stop(t, pods[3])
	stop(t, pods[4])
	k8s.Scale(3)
	settles(3)

	t.Log("outside Kubernetes, an old volume is refused")
	plain := configOfPod(4, pods[4].config.DataDir)
	plain.Kubernetes = false
	says(t, errOf(Start(t.Context(), plain)), "was removed")

	t.Log("old volumes")
	k8s.Scale(5)
	start(3, pods[3].config.DataDir)
	start(4, pods[4].config.DataDir)
	settles(5)
	equal(t, "directories of the member that left", len(datadir.FormerDirs(pods[3].config.DataDir)), 0)
	wait.Until(t, "an alarm names the directory of the removed member", func() bool {
		h, err := pods[0].Client().Monitor().Health(t.Context(), &ringdv1.HealthRequest{})
		return err == nil && strings.Contains(h.GetSummary(), "data_set_aside (ringd-4)")
	})
	former := datadir.FormerDirs(pods[4].config.DataDir)[0].Path
	must(t, pods[4].deleteIfSalvaged(former, api.SalvageProgress{StrictKeysDiffering: 1})) // keeps it for the next line
	must(t, pods[4].Salvage(t.Context(), former, func(api.SalvageProgress) {}))
	equal(t, "directories after the salvage", len(datadir.FormerDirs(pods[4].config.DataDir)), 0)
	equal(t, "the value", strings.Join(values(t, pods[4], key("k")), ","), "v")

	t.Log("a volume of another cluster")
	stranger := startConfig(t, securedConfig(t, ca, "ringd-5"))
	stop(t, stranger)
	says(t, errOf(Start(t.Context(), configOfPod(5, stranger.config.DataDir))), "a data directory of the right cluster")
	d, err := cluster.ReadDir(stranger.config.DataDir, "")
	must(t, err)
	equal(t, "its member", d.ID(), stranger.dir.ID())
}

func TestMembersAgainstPods(t *testing.T) {
	s := &state.State{Members: make(map[ring.MemberID]state.Member)}
	for i, m := range []state.Member{
		{Name: "db-0", Placed: true},
		{Name: "db-1", Placed: true},
		{Name: "db-2", Placed: true},
		{Name: "db-3"},
		{Name: "db-4", Placed: true, Gone: true},
		{Name: "other-7", Placed: true},
	} {
		m.ID, m.Role = ring.MemberID{byte(i)}, state.RoleStorage
		s.Members[m.ID] = m
	}
	alive := map[ring.MemberID]bool{{0}: true, {3}: true}
	for want, look := range map[string]podLook{
		"": {set: kube.StatefulSet{Replicas: 3}},
		"the StatefulSet wants pods that have not joined: db-3, db-4":                               {set: kube.StatefulSet{Replicas: 5}},
		"the StatefulSet wants pods that have not joined: db-3, db-4, db-5, db-6, db-7, and 2 more": {set: kube.StatefulSet{Replicas: 10}},
		"member db-2 is down, and the StatefulSet has no place for it: too few":                     {set: kube.StatefulSet{Replicas: 2}, stays: map[ring.MemberID]error{{2}: errors.New("too few")}},
		"the members can't be compared with the pods: refused":                                      {err: errors.New("refused")},
	} {
		equal(t, "the mismatch", look.mismatch(s, "db", alive), want)
	}
	for _, stopped := range []kube.StatefulSet{{Replicas: 0}, {Deleted: true}} {
		equal(t, "members left behind by a stopped StatefulSet", len(leftBehind(s, "db", stopped, alive)), 0)
	}
}
