package alarms

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// startPods starts n members that are named like pods. Only the one with the given ordinal runs with --kubernetes.
func (t *trial) startPods(n, ordinal int) *kubemock.Server {
	api := kubemock.Start(t.T, "ringd", n)
	host, port, _ := net.SplitHostPort(api.Addr)
	t.start(n, only(ordinal, proctest.Args("--kubernetes", "--kubernetes-account-dir", api.AccountDir),
		proctest.Wrap("env", "KUBERNETES_SERVICE_HOST="+host, "KUBERNETES_SERVICE_PORT="+port)),
		func(p *proctest.Process) { p.Name = "ringd-" + strings.TrimPrefix(p.Name, "m") })
	return api
}

func missingPod(t *trial) {
	api := t.startPods(3, 1)
	t.show(problem{
		what:   "the StatefulSet wants a pod that never starts",
		cause:  func() { api.Scale(4) },
		mend:   func() { api.Scale(3) },
		raises: []alarm{{"pods_differ", "", "have not joined: ringd-3"}},
	})
}

func oldVolume(t *trial) {
	t.startPods(4, 3)
	pod := t.Members[3]
	ctl := func(at *proctest.Process, args ...string) {
		slowly(3*time.Minute).For(t.T, args[0], func(ctx context.Context) error {
			out, err := proctest.NewCtl(t.T, "--addr", at.At.GRPC).Command(ctx, args...).CombinedOutput()
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	}
	t.show(problem{
		what: "a pod starts on the volume of a member that was removed",
		cause: func() {
			pod.Kill()
			ctl(t.Members[0], "remove", pod.Name)
			ctl(t.Members[0], "commit", "--yes")
			ctl(t.Members[0], "status", "--wait", "5s")
			pod.Start("--join", t.Members[0].At.GRPC)
		},
		mend: func() {
			ctl(t.Members[0], "status", "--wait", "5s")
			t.followAt(pod, "data_set_aside", "In the pod ringd-3: ringctl salvage")
		},
		raises:   []alarm{{"data_set_aside", pod.Name, "former"}},
		mayRaise: []string{"member_unreachable", "copies_missing", "pods_differ"}, restarts: true,
	})
}

// heldStop does without trial.show, because the mend ends the one member that has the alarm.
func heldStop(t *trial) {
	t.startPods(3, 1)
	pod, other := t.Members[1], t.Members[2]
	want := alarm{"stop_waits", pod.Name, "ringd-2 does not serve"}
	limits := slowly(3*time.Minute + time.Duration(float64(5*time.Minute)*t.patience))

	caused := time.Now()
	other.Kill()
	pod.Signal(syscall.SIGTERM)
	limits.For(t.T, "the alarm to be raised", func(ctx context.Context) error {
		health, err := t.monitor().Health(ctx, &ringdv1.HealthRequest{})
		if !slices.ContainsFunc(health.GetAlarms(), func(a *ringdv1.Alarm) bool { return want.is(a) && strings.Contains(a.Detail, want.detail) }) {
			return cmp.Or(err, fmt.Errorf("%v is not among %v", want, health.GetAlarms()))
		}
		return nil
	})
	raised := time.Since(caused)
	t.waitForMetric(pod.Name, want, `1`)
	t.waitForEvent("alarm_raised", want, caused)

	mended := time.Now()
	other.Start()
	pod.Ended()
	pod.Start()
	limits.For(t.T, "all to be well", func(ctx context.Context) error {
		health, err := t.monitor().Health(ctx, &ringdv1.HealthRequest{})
		return cmp.Or(err, t.trouble(problem{}, health))
	})
	t.rows = append(t.rows, row{want.name, t.Name(), "a pod gets SIGTERM while another member is down", raised, time.Since(mended)})
}
