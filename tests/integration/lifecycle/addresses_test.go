package lifecycle_test

import (
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/member/ports"
	"github.com/ringd/ringd/internal/testing/membertest"
)

// TestTellsReachableAddresses: a member that listens on all addresses tells others one of the
// host's.
func TestTellsReachableAddresses(t *testing.T) {
	t.Parallel()
	ip, err := ports.HostAddress(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Skip(err)
	}
	for _, all := range []string{"0.0.0.0:0", "[::]:0", ":0"} {
		m := membertest.StartWith(t, "all", func(c *member.Config) {
			c.Listen, c.Gossip, c.HTTP, c.Insecure = all, all, all, true
		})
		at := m.Endpoints()
		for _, addr := range []string{at.GRPC, at.Gossip, at.HTTP} {
			if host, _, err := net.SplitHostPort(addr); err != nil || host != ip {
				t.Errorf("with --listen %s it tells others %+v: not %s", all, at, ip)
			}
		}
		if got := m.State().Members[m.ID].GRPC; got != at.GRPC {
			t.Errorf("the cluster knows it at %s, not at %s", got, at.GRPC)
		}
	}
}

// TestStartsWithoutItsNameInDNS: some orchestrators publish it once the member is ready.
func TestStartsWithoutItsNameInDNS(t *testing.T) {
	t.Parallel()
	m := membertest.StartWith(t, "unknown", func(c *member.Config) { c.Advertise = "unknown.invalid:7600" })
	if at := m.Endpoints(); at.GRPC != "unknown.invalid:7600" || !strings.HasPrefix(at.Gossip, "127.0.0.1:") {
		t.Errorf("it tells others %+v", at)
	}
}
