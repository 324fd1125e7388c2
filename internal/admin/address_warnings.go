package admin

import (
	"fmt"
	"net/netip"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// addressWarning explains how the addresses of the two members can keep self from seeing other. It returns ""
// if they look right.
func addressWarning(self, other state.Member) string {
	const advice = "restart with --listen and --advertise IP:PORT, at addresses that the other hosts can reach"
	for _, at := range []struct{ own, others string }{{self.GRPC, other.GRPC}, {self.Gossip, other.Gossip}} {
		switch {
		case at.own == "" || at.others == "":
		case at.own == at.others:
			return fmt.Sprintf("members %s and %s both advertise %s: if both run, %s", self.Name, other.Name, at.own, advice)
		case isLoopback(at.others) && isRemote(at.own):
			return fmt.Sprintf("member %s advertises the loopback address %s: %s", other.Name, at.others, advice)
		case isLoopback(at.own) && isRemote(at.others):
			return fmt.Sprintf("member %s advertises the loopback address %s: %s", self.Name, at.own, advice)
		}
	}
	return ""
}

// isLoopback reports whether addr has a loopback IP address. For a host name, it and isRemote are both false.
func isLoopback(addr string) bool {
	at, err := netip.ParseAddrPort(addr)
	return err == nil && at.Addr().IsLoopback()
}

// isRemote reports whether addr has an IP address that other hosts may reach.
func isRemote(addr string) bool {
	at, err := netip.ParseAddrPort(addr)
	return err == nil && !at.Addr().IsLoopback()
}

// unseenAddressWarning returns the addressWarning of the first member that has one, among those that self does
// not see.
func unseenAddressWarning(clusterState *state.State, self ring.MemberID, unseen []string) string {
	for _, name := range unseen {
		for id, other := range clusterState.Members {
			isPredecessor := other.OwnName() == clusterState.Members[self].OwnName()
			if other.Name != name || id == self || isPredecessor {
				continue
			}
			if warning := addressWarning(clusterState.Members[self], other); warning != "" {
				return warning
			}
		}
	}
	return ""
}
