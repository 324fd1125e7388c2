package admin

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
)

func TestAddressWarning(t *testing.T) {
	for _, c := range []struct{ own, others, want string }{
		{"10.0.0.1:7601", "10.0.0.2:7601", ""},
		{"127.0.0.1:7601", "127.0.0.1:7611", ""},
		{"127.0.1.1:7601", "127.0.1.1:7601", "members a and b both advertise 127.0.1.1:7601"},
		{"10.0.0.1:7601", "[::1]:7601", "member b advertises the loopback address [::1]:7601"},
		{"127.0.0.1:7601", "10.0.0.2:7601", "member a advertises the loopback address 127.0.0.1:7601"},
	} {
		warning := addressWarning(
			state.Member{Name: "a", GRPC: "a:7600", Gossip: c.own}, state.Member{Name: "b", GRPC: "b:7600", Gossip: c.others})
		if got, _, _ := strings.Cut(warning, ": "); got != c.want {
			t.Errorf("%s and %s: %q", c.own, c.others, warning)
		}
	}
}
