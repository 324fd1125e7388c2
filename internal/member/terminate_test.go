package member

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// statefulSet is a cluster whose members run with Config.Kubernetes. The test plays the kubelet.
type statefulSet struct {
	*testing.T
	api  *kubemock.Server
	pods []*Member
}

func startStatefulSet(t *testing.T, size int, change func(*Config)) *statefulSet {
	s := &statefulSet{T: t, api: kubemock.Start(t, "ringd", size)}
	var join []string
	for i := range size {
		c := configOf(t, fmt.Sprint("ringd-", i), join...)
		c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir = true, s.api.Addr, s.api.AccountDir
		c.stopTimes = stoppolicy.StopDelays{Unready: time.Minute, Unread: time.Minute}
		c.Alarms.Patience = 0.001
		change(&c)
		s.pods = append(s.pods, startConfig(t, c))
		join = []string{s.pods[0].Endpoints().GRPC}
	}
	(&testCluster{members: s.pods}).set(t, func(s *state.Settings) { s.HintEvery = 100 * time.Millisecond })
	commitAll(t, s.pods[0], nil)
	wait.Until(t, "all vote", func() bool { return len(s.pods[0].node.Voters()) == size })
	connect(t, s.pods...)
	return s
}

// terminate is SIGTERM. The channel gets the ordinal when the member may be closed.
func (s *statefulSet) terminate(ctx context.Context, ordinals ...int) <-chan int {
	prepared := make(chan int, len(ordinals))
	for _, i := range ordinals {
		m := s.pods[i]
		go func() { m.PrepareStop(ctx); prepared <- i }()
	}
	return prepared
}

func (s *statefulSet) restart(i int) {
	stop(s.T, s.pods[i])
	s.pods[i] = startConfig(s.T, s.pods[i].config)
}

// waits returns when a member has raised the alarm stop_waits with the given words. It has to be ready then.
func (s *statefulSet) waits(i int, words string) {
	s.Helper()
	wait.For(s.T, "the alarm", func(context.Context) error {
		alarms := s.pods[i].observer.Monitor().Alarms()
		for _, a := range alarms {
			if a.Rule.Name == "stop_waits" && strings.Contains(a.Detail, words) {
				return errOf(s.pods[i].ready())
			}
		}
		return fmt.Errorf("%q is not among %+v", words, alarms)
	})
}

// write writes through the first member until the returned function is called, which checks that nothing failed or is missing.
func (s *statefulSet) write() (check func()) {
	ctx, end := context.WithCancel(s.Context())
	bucket, written := s.pods[0].Client().Bucket("b"), 0
	failed := async(func() error {
		pace := time.NewTicker(100 * time.Millisecond)
		defer pace.Stop()
		for ; ctx.Err() == nil; written++ {
			if _, err := bucket.Put(s.Context(), fmt.Sprint(written), []byte("v"), client.PW(2)); err != nil {
				return err
			}
			select {
			case <-pace.C:
			case <-ctx.Done():
			}
		}
		return nil
	})
	return func() {
		s.Helper()
		end()
		must(s.T, receive(s.T, "the last write", failed))
		for i := range written {
			must(s.T, errOf(bucket.Get(s.Context(), fmt.Sprint(i))))
		}
	}
}

func TestPodsTerminate(t *testing.T) {
	t.Parallel()
	s := startStatefulSet(t, 5, func(*Config) {})
	shrinkToThree(t, s)
	stopInTurns(t, s)
}

func stopInTurns(t *testing.T, s *statefulSet) {
	check := s.write()

	// Of two, one stops. The other waits until the first is back.
	prepared := s.terminate(t.Context(), 1, 2)
	first := receive(t, "the first stop", prepared)
	says(t, errOf(s.pods[first].ready()), "about to stop")
	answer, err := http.Get("http://" + s.pods[first].Endpoints().HTTP + "/v1/buckets/b/keys/absent")
	must(t, err)
	must(t, answer.Body.Close())
	equal(t, "the status of an unready member's answer", answer.StatusCode, http.StatusNotFound)
	equal(t, "the answer closes its connection", answer.Close, true)
	stop(t, s.pods[first])
	s.waits(3-first, fmt.Sprintf("ringd-%d has the turn", first))
	s.restart(first)
	s.restart(receive(t, "the second stop", prepared))

	// A member that is down without a turn holds the stop, too.
	connect(t, s.pods...)
	stop(t, s.pods[1])
	prepared = s.terminate(t.Context(), 2)
	s.waits(2, "ringd-1 does not serve")
	check()

	// The wait ends when the StatefulSet does.
	s.api.Scale(0)
	s.restart(receive(t, "the stop without replicas", prepared))
	s.api.Scale(3)
	s.api.DeleteNamespace()
	s.restart(receive(t, "the stop without a namespace", s.terminate(t.Context(), 2)))

	// A refusal means the end only if no member goes on.
	s.api.Fail(http.StatusForbidden)
	connect(t, s.pods[0], s.pods[2])
	prepared = s.terminate(t.Context(), 2)
	s.waits(2, "refuses the pod's service account")
	receive(t, "the stop of the last", s.terminate(t.Context(), 0))
	receive(t, "the stop of the other", prepared)
}

func shrinkToThree(t *testing.T, s *statefulSet) {
	first := s.pods[0]
	check := s.write()
	staged := map[ring.MemberID]state.Change{first.dir.ID(): {Weight: 2}}
	agree(t, func() error { return first.Apply(t.Context(), state.Command{Stage: &state.Stage{Changes: staged}}) })

	s.api.Scale(3)
	prepared := s.terminate(t.Context(), 3, 4)
	for range 2 {
		s.hasLeft(receive(t, "a leave", prepared))
	}
	check()
	s.pods = s.pods[:3]
	share(t, s.pods...)
	equal(t, "members", len(first.State().Members), 3)
	equal(t, "what a person has staged", first.State().Staged, staged)

	// Three replicas need three members. Once it has a place again, the member only restarts.
	s.api.Scale(2)
	prepared = s.terminate(t.Context(), 2)
	s.waits(2, "has no place for it, but")
	s.api.Scale(3)
	equal(t, "left", s.pods[receive(t, "the stop", prepared)].Left(), false)
	s.restart(2)
}

func (s *statefulSet) hasLeft(i int) {
	s.Helper()
	m := s.pods[i]
	equal(s.T, "left", m.Left(), true)
	says(s.T, errOf(m.ready()), errNotServing.Error())
	wait.Until(s.T, "the member has no vote", func() bool { return !slices.Contains(s.pods[0].node.Voters(), m.dir.ID()) })
	stop(s.T, s.pods[i])
}

func TestKubernetesExcludes(t *testing.T) {
	for words, change := range map[string]func(*Config){
		"leave out --drain":       func(c *Config) { c.Drain = true },
		"leave out --auto-commit": func(c *Config) { c.AutoCommit = true },
		"--role gateway":          func(c *Config) { c.Role = state.RoleGateway },
		"StatefulSet's pod":       func(*Config) {},
	} {
		c := configOf(t, "laptop", "127.0.0.1:1")
		c.Kubernetes = true
		change(&c)
		says(t, c.Validate(), words)
	}
}
