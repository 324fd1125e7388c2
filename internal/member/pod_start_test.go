package member_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/member/pods"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// TestPodsComeAndGo takes one StatefulSet through new pods, a lost volume, a member that is left behind, and old volumes.
// As in the chart, each pod has a certificate that names only itself.
//
// The test is not parallel, because it expects no warnings. A member warns about the memory of its whole process, which the
// parallel tests take to several GiB under the race detector.
func TestPodsComeAndGo(t *testing.T) {
	k8s, ca := kubemock.Start(t, "ringd", 3), proctest.NewCA(t)
	started := make([]*membertest.Member, 5)
	configOfPod := func(i int, dir string) member.Config {
		var join []string
		for _, m := range started {
			if m != nil && !m.IsClosed() {
				join = append(join, m.Endpoints().GRPC)
			}
		}
		c := membertest.SecuredConfig(t, ca, fmt.Sprint("ringd-", i), join...)
		c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir, c.DataDir = true, k8s.Addr, k8s.AccountDir, dir
		c.Replicas = 3
		c.SetGiveUpAfter(time.Millisecond)
		c.SetPodsEvery(500 * time.Millisecond)
		return c
	}
	start := func(i int, dir string) { started[i] = membertest.StartConfig(t, configOfPod(i, dir)) }
	warns := func(words string) {
		t.Helper()
		wait.For(t, "a warning of status", func(ctx context.Context) error {
			s, err := admin.NewAdmin(started[0]).Status(ctx, &ringdv1.StatusRequest{})
			if all := strings.Join(s.GetWarnings(), "; "); err == nil && (!strings.Contains(all, words) || words == "" && all != "") {
				return fmt.Errorf("the warnings are %q", all)
			}
			return err
		})
	}
	settles := func(n int) {
		t.Helper()
		wait.Until(t, fmt.Sprint(n, " members own all slots"), func() bool {
			return !slices.ContainsFunc(started[:n], func(m *membertest.Member) bool {
				s := m.State()
				return len(s.Members) != n || len(s.Ring.Members()) != n || len(s.Moves) > 0
			})
		})
		warns("")
	}
	for i := range 3 {
		start(i, t.TempDir())
	}
	membertest.CommitAll(t, started[0], nil)
	settles(3)
	membertest.Put(t, started[0], membertest.Key("k"), "v")

	t.Log("a member that runs is not given up")
	expect.Says(t, started[0].Node.GiveUp(started[0].State().Members[started[2].ID]), "still seems to run")

	t.Log("a pod was killed after it had staged its leave")
	leave := &state.Stage{Changes: map[ring.MemberID]state.Change{started[2].ID: {Leave: true, Own: true}}}
	membertest.Agree(t, func() error { return started[0].Apply(t.Context(), state.Command{Stage: leave}) })
	membertest.Stop(t, started[2])
	start(2, started[2].Config.DataDir)
	wait.Until(t, "the leave is dropped", func() bool { return !started[0].State().HasStaged() })

	t.Log("a lost volume")
	membertest.Stop(t, started[2])
	start(2, t.TempDir())
	settles(3)
	expect.Equal(t, "the new member has the key", membertest.Holds(started[2], membertest.Key("k")), true)

	t.Log("two new pods")
	k8s.Scale(5)
	warns("have not joined: ringd-3, ringd-4")
	start(3, t.TempDir())
	start(4, t.TempDir())
	settles(5)

	t.Log("one leaves, and one is left behind")
	membertest.CommitAll(t, started[0], map[ring.MemberID]state.Change{started[3].ID: {Leave: true}})
	expect.Equal(t, "the member has left", errors.Is(wait.Receive(t, "the end of the leave", started[3].Failed()), cluster.ErrLeft), true)
	membertest.Stop(t, started[3])
	membertest.Stop(t, started[4])
	k8s.Scale(3)
	settles(3)

	t.Log("outside Kubernetes, an old volume is refused")
	plain := configOfPod(4, started[4].Config.DataDir)
	plain.Kubernetes = false
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), plain)), "was removed")

	t.Log("old volumes")
	k8s.Scale(5)
	start(3, started[3].Config.DataDir)
	start(4, started[4].Config.DataDir)
	settles(5)
	expect.Equal(t, "directories of the member that left", len(datadir.FormerDirs(started[3].Config.DataDir)), 0)
	wait.Until(t, "an alarm names the directory of the removed member", func() bool {
		h, err := started[0].Client().Monitor().Health(t.Context(), &ringdv1.HealthRequest{})
		return err == nil && strings.Contains(h.GetSummary(), "data_set_aside (ringd-4)")
	})
	former := datadir.FormerDirs(started[4].Config.DataDir)[0].Path
	expect.NoError(t, pods.DeleteIfSalvaged(started[4].Config.DataDir, former, reports.SalvageProgress{StrictKeysDiffering: 1})) // keeps it for the next line
	expect.NoError(t, started[4].Salvage(t.Context(), reports.SalvageScope{Directory: former}, func(reports.SalvageProgress) {}))
	expect.Equal(t, "directories after the salvage", len(datadir.FormerDirs(started[4].Config.DataDir)), 0)
	expect.Equal(t, "the value", strings.Join(membertest.Values(t, started[4], membertest.Key("k")), ","), "v")

	t.Log("a volume of another cluster")
	stranger := membertest.StartConfig(t, membertest.SecuredConfig(t, ca, "ringd-5"))
	membertest.Stop(t, stranger)
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), configOfPod(5, stranger.Config.DataDir))), "a data directory of the right cluster")
	d, err := datadir.Read(stranger.Config.DataDir, "")
	expect.NoError(t, err)
	expect.Equal(t, "its member", d.ID(), stranger.ID)
}
