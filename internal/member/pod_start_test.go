package member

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
	"github.com/ringd/ringd/internal/member/pods"
	"github.com/ringd/ringd/internal/testing/kubemock"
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
	started := make([]*Member, 5)
	configOfPod := func(i int, dir string) Config {
		var join []string
		for _, m := range started {
			if m != nil && m.ctx.Err() == nil {
				join = append(join, m.Endpoints().GRPC)
			}
		}
		c := securedConfig(t, ca, fmt.Sprint("ringd-", i), join...)
		c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir, c.DataDir = true, k8s.Addr, k8s.AccountDir, dir
		c.Replicas, c.giveUpAfter, c.podsEvery = 3, time.Millisecond, 500*time.Millisecond
		return c
	}
	start := func(i int, dir string) { started[i] = startConfig(t, configOfPod(i, dir)) }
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
			return !slices.ContainsFunc(started[:n], func(m *Member) bool {
				s := m.State()
				return len(s.Members) != n || len(s.Ring.Members()) != n || len(s.Moves) > 0
			})
		})
		warns("")
	}
	for i := range 3 {
		start(i, t.TempDir())
	}
	commitAll(t, started[0], nil)
	settles(3)
	put(t, started[0], key("k"), "v")

	t.Log("a member that runs is not given up")
	says(t, started[0].node.GiveUp(started[0].State().Members[started[2].dir.ID()]), "still seems to run")

	t.Log("a pod was killed after it had staged its leave")
	leave := &state.Stage{Changes: map[ring.MemberID]state.Change{started[2].dir.ID(): {Leave: true, Own: true}}}
	agree(t, func() error { return started[0].Apply(t.Context(), state.Command{Stage: leave}) })
	stop(t, started[2])
	start(2, started[2].config.DataDir)
	wait.Until(t, "the leave is dropped", func() bool { return !started[0].State().HasStaged() })

	t.Log("a lost volume")
	stop(t, started[2])
	start(2, t.TempDir())
	settles(3)
	equal(t, "the new member has the key", holds(started[2], key("k")), true)

	t.Log("two new pods")
	k8s.Scale(5)
	warns("have not joined: ringd-3, ringd-4")
	start(3, t.TempDir())
	start(4, t.TempDir())
	settles(5)

	t.Log("one leaves, and one is left behind")
	commitAll(t, started[0], map[ring.MemberID]state.Change{started[3].dir.ID(): {Leave: true}})
	equal(t, "the member has left", errors.Is(receive(t, "the end of the leave", started[3].Failed()), cluster.ErrLeft), true)
	stop(t, started[3])
	stop(t, started[4])
	k8s.Scale(3)
	settles(3)

	t.Log("outside Kubernetes, an old volume is refused")
	plain := configOfPod(4, started[4].config.DataDir)
	plain.Kubernetes = false
	says(t, errOf(Start(t.Context(), plain)), "was removed")

	t.Log("old volumes")
	k8s.Scale(5)
	start(3, started[3].config.DataDir)
	start(4, started[4].config.DataDir)
	settles(5)
	equal(t, "directories of the member that left", len(datadir.FormerDirs(started[3].config.DataDir)), 0)
	wait.Until(t, "an alarm names the directory of the removed member", func() bool {
		h, err := started[0].Client().Monitor().Health(t.Context(), &ringdv1.HealthRequest{})
		return err == nil && strings.Contains(h.GetSummary(), "data_set_aside (ringd-4)")
	})
	former := datadir.FormerDirs(started[4].config.DataDir)[0].Path
	must(t, pods.DeleteIfSalvaged(started[4].config.DataDir, former, admin.SalvageProgress{StrictKeysDiffering: 1})) // keeps it for the next line
	must(t, started[4].Salvage(t.Context(), former, func(admin.SalvageProgress) {}))
	equal(t, "directories after the salvage", len(datadir.FormerDirs(started[4].config.DataDir)), 0)
	equal(t, "the value", strings.Join(values(t, started[4], key("k")), ","), "v")

	t.Log("a volume of another cluster")
	stranger := startConfig(t, securedConfig(t, ca, "ringd-5"))
	stop(t, stranger)
	says(t, errOf(Start(t.Context(), configOfPod(5, stranger.config.DataDir))), "a data directory of the right cluster")
	d, err := datadir.Read(stranger.config.DataDir, "")
	must(t, err)
	equal(t, "its member", d.ID(), stranger.dir.ID())
}
