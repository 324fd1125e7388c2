package member_test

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
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// statefulSet is a cluster whose members run with Config.Kubernetes. The test plays the kubelet.
type statefulSet struct {
	*testing.T
	api  *kubemock.Server
	pods []*membertest.Member
}

func startStatefulSet(t *testing.T, size int, change func(*member.Config)) *statefulSet {
	s := &statefulSet{T: t, api: kubemock.Start(t, "ringd", size)}
	var join []string
	for i := range size {
		c := membertest.ConfigOf(t, fmt.Sprint("ringd-", i), join...)
		c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir = true, s.api.Addr, s.api.AccountDir
		c.SetStopTimes(stoppolicy.StopDelays{Unready: time.Minute, Unread: time.Minute})
		c.Alarms.Patience = 0.001
		change(&c)
		s.pods = append(s.pods, membertest.StartConfig(t, c))
		join = []string{s.pods[0].Endpoints().GRPC}
	}
	(&membertest.Cluster{Members: s.pods}).Set(t, func(s *state.Settings) { s.HintEvery = 100 * time.Millisecond })
	membertest.CommitAll(t, s.pods[0], nil)
	wait.Until(t, "all vote", func() bool { return len(s.pods[0].Node.Voters()) == size })
	membertest.Connect(t, s.pods...)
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
	membertest.Stop(s.T, s.pods[i])
	s.pods[i] = membertest.StartConfig(s.T, s.pods[i].Config)
}

// waits returns when a member has raised the alarm stop_waits with the given words. It has to be ready then.
func (s *statefulSet) waits(i int, words string) {
	s.Helper()
	wait.For(s.T, "the alarm", func(context.Context) error {
		alarms := s.pods[i].Observer.Monitor().Alarms()
		for _, a := range alarms {
			if a.Rule.Name == "stop_waits" && strings.Contains(a.Detail, words) {
				return expect.ErrOf(s.pods[i].Ready())
			}
		}
		return fmt.Errorf("%q is not among %+v", words, alarms)
	})
}

// write writes through the first member until the returned function is called, which checks that nothing failed or is missing.
func (s *statefulSet) write() (check func()) {
	ctx, end := context.WithCancel(s.Context())
	bucket, written := s.pods[0].Client().Bucket("b"), 0
	failed := wait.Async(func() error {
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
		expect.NoError(s.T, wait.Receive(s.T, "the last write", failed))
		for i := range written {
			expect.NoError(s.T, expect.ErrOf(bucket.Get(s.Context(), fmt.Sprint(i))))
		}
	}
}

func TestPodsTerminate(t *testing.T) {
	t.Parallel()
	s := startStatefulSet(t, 5, func(*member.Config) {})
	shrinkToThree(t, s)
	stopInTurns(t, s)
}

func stopInTurns(t *testing.T, s *statefulSet) {
	check := s.write()

	// Of two, one stops. The other waits until the first is back.
	prepared := s.terminate(t.Context(), 1, 2)
	first := wait.Receive(t, "the first stop", prepared)
	expect.Says(t, expect.ErrOf(s.pods[first].Ready()), "about to stop")
	answer, err := http.Get("http://" + s.pods[first].Endpoints().HTTP + "/v1/buckets/b/keys/absent")
	expect.NoError(t, err)
	expect.NoError(t, answer.Body.Close())
	expect.Equal(t, "the status of an unready member's answer", answer.StatusCode, http.StatusNotFound)
	expect.Equal(t, "the answer closes its connection", answer.Close, true)
	membertest.Stop(t, s.pods[first])
	s.waits(3-first, fmt.Sprintf("ringd-%d has the turn", first))
	s.restart(first)
	s.restart(wait.Receive(t, "the second stop", prepared))

	// A member that is down without a turn holds the stop, too.
	membertest.Connect(t, s.pods...)
	membertest.Stop(t, s.pods[1])
	prepared = s.terminate(t.Context(), 2)
	s.waits(2, "ringd-1 does not serve")
	check()

	// The wait ends when the StatefulSet does.
	s.api.Scale(0)
	s.restart(wait.Receive(t, "the stop without replicas", prepared))
	s.api.Scale(3)
	s.api.DeleteNamespace()
	s.restart(wait.Receive(t, "the stop without a namespace", s.terminate(t.Context(), 2)))

	// A refusal means the end only if no member goes on.
	s.api.Fail(http.StatusForbidden)
	membertest.Connect(t, s.pods[0], s.pods[2])
	prepared = s.terminate(t.Context(), 2)
	s.waits(2, "refuses the pod's service account")
	wait.Receive(t, "the stop of the last", s.terminate(t.Context(), 0))
	wait.Receive(t, "the stop of the other", prepared)
}

func shrinkToThree(t *testing.T, s *statefulSet) {
	first := s.pods[0]
	check := s.write()
	staged := map[ring.MemberID]state.Change{first.ID: {Weight: 2}}
	membertest.Agree(t, func() error { return first.Apply(t.Context(), state.Command{Stage: &state.Stage{Changes: staged}}) })

	s.api.Scale(3)
	prepared := s.terminate(t.Context(), 3, 4)
	for range 2 {
		s.hasLeft(wait.Receive(t, "a leave", prepared))
	}
	check()
	s.pods = s.pods[:3]
	membertest.Share(t, s.pods...)
	expect.Equal(t, "members", len(first.State().Members), 3)
	expect.Equal(t, "what a person has staged", first.State().Staged, staged)

	// Three replicas need three members. Once it has a place again, the member only restarts.
	s.api.Scale(2)
	prepared = s.terminate(t.Context(), 2)
	s.waits(2, "has no place for it, but")
	s.api.Scale(3)
	expect.Equal(t, "left", s.pods[wait.Receive(t, "the stop", prepared)].Left(), false)
	s.restart(2)
}

func (s *statefulSet) hasLeft(i int) {
	s.Helper()
	m := s.pods[i]
	expect.Equal(s.T, "left", m.Left(), true)
	expect.Says(s.T, expect.ErrOf(m.Ready()), member.ErrNotServing.Error())
	wait.Until(s.T, "the member has no vote", func() bool { return !slices.Contains(s.pods[0].Node.Voters(), m.ID) })
	membertest.Stop(s.T, s.pods[i])
}

func TestKubernetesExcludes(t *testing.T) {
	for words, change := range map[string]func(*member.Config){
		"leave out --drain":       func(c *member.Config) { c.Drain = true },
		"leave out --auto-commit": func(c *member.Config) { c.AutoCommit = true },
		"--role gateway":          func(c *member.Config) { c.Role = state.RoleGateway },
		"StatefulSet's pod":       func(*member.Config) {},
	} {
		c := membertest.ConfigOf(t, "laptop", "127.0.0.1:1")
		c.Kubernetes = true
		change(&c)
		expect.Says(t, c.Validate(), words)
	}
}
