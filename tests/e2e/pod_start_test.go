package e2e

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// TestARemovedPodComesBack: a person removes a member whose pod runs. The same process joins again, as a new member.
func TestARemovedPodComesBack(t *testing.T) {
	t.Parallel()
	k8s := kubemock.Start(t, "ringd", 2)
	host, port, _ := net.SplitHostPort(k8s.Addr)
	ca := proctest.NewCA(t)
	pod := func(name string) *proctest.Process {
		// The pods share a certificate, as in docs/kubernetes.md. A removal would revoke one with a single name.
		return proctest.New(t, name, t.TempDir(), proctest.TLS(ca), proctest.Args("--tls-dir", ca.MemberDir("ringd-*")),
			proctest.Wrap("env", "KUBERNETES_SERVICE_HOST="+host, "KUBERNETES_SERVICE_PORT="+port),
			proctest.Args("--kubernetes", "--kubernetes-account-dir", k8s.AccountDir))
	}
	first, second := pod("ringd-0"), pod("ringd-1")
	first.Start("--bootstrap", "--replicas", "1", "--partitions", "8")
	second.Start("--join", first.At.GRPC)

	// Before the first commit, the member has no slots, and can be removed at once.
	admin := proctest.Admin(t, first)
	idOfSecond := func(not string) (id string) {
		wait.For(t, "a new member named ringd-1", func(ctx context.Context) error {
			s, err := admin.Status(ctx, &ringdv1.StatusRequest{})
			i := slices.IndexFunc(s.GetMembers(), func(m *ringdv1.Member) bool { return m.Name == "ringd-1" && m.Id != not && m.StartCount > 0 })
			if i < 0 {
				return fmt.Errorf("the members are %v: %w", s.GetMembers(), err)
			}
			id = s.Members[i].Id
			return nil
		})
		return id
	}
	old := idOfSecond("")
	wait.For(t, "the removal", func(ctx context.Context) error {
		_, err := admin.RemoveMember(ctx, &ringdv1.RemoveMemberRequest{Member: old})
		return err
	})
	idOfSecond(old)
}
