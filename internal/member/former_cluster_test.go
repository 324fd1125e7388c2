package member_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestFirstMemberWithAnEmptyDirectoryCreatesNoSecondCluster(t *testing.T) {
	t.Parallel()
	first := membertest.StartWith(t, "a", func(c *member.Config) { c.SetFormerClusterWait(time.Millisecond) })
	second := membertest.Start(t, "b", first.Endpoints().GRPC)
	membertest.Connect(t, first, second)
	membertest.Stop(t, first)

	config := membertest.ConfigOf(t, "a")
	config.Listen = first.Endpoints().GRPC
	config.SetFormerClusterWait(wait.Within)
	m, err := member.Start(t.Context(), config)
	if err == nil {
		t.Fatalf("the member has created a cluster; closing it: %v", m.Close())
	}
	if !state.IsRefusal(err) {
		t.Fatalf("the start has failed with %v, after which a supervisor would try again", err)
	}
}
