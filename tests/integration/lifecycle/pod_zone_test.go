package lifecycle_test

import (
	"testing"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestZoneOfNode(t *testing.T) {
	t.Parallel()
	api := kubemock.Start(t, "ringd", 3)
	c := membertest.ConfigOf(t, "ringd-0")
	c.ZoneOfNode = "unlabelled"
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), c)), "needs --kubernetes")
	c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir = true, api.Addr, api.AccountDir
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), c)), "has no label topology.kubernetes.io/zone")

	c.ZoneOfNode = "in-east"
	m := membertest.StartConfig(t, c)
	expect.Equal(t, "the zone", m.Node.State().Members[m.ID].Zone, "east")
	membertest.Stop(t, m)

	t.Log("a member that has joined starts without the API server")
	c.KubernetesAccountDir = kubemock.Start(t, "another", 3).AccountDir
	api.SetToken("one that the member lacks")
	membertest.StartConfig(t, c)
}
