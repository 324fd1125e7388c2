package member

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestFirstMemberWithAnEmptyDirectoryCreatesNoSecondCluster(t *testing.T) {
	t.Parallel()
	first := startMemberWith(t, "a", func(c *Config) { c.formerClusterWait = time.Millisecond })
	second := startMember(t, "b", first.Endpoints().GRPC)
	connect(t, first, second)
	stop(t, first)

	config := configOf(t, "a")
	config.Listen = first.Endpoints().GRPC
	config.formerClusterWait = wait.Within
	m, err := Start(t.Context(), config)
	if err == nil {
		t.Fatalf("the member has created a cluster; closing it: %v", m.Close())
	}
	if !state.IsRefusal(err) {
		t.Fatalf("the start has failed with %v, after which a supervisor would try again", err)
	}
}
