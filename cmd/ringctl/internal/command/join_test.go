package command

import (
	"sync/atomic"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

func TestJoinTakesAddresses(t *testing.T) {
	s := start(t)
	s.cluster.SetMembership(fakecluster.Membership{Change: func(all []*ringdv1.Member) {
		all[2].GrpcAddress = "127.0.0.1:7600"
		all[2].GossipAddress = "127.0.0.1:7601"
		all[2].HttpAddress = "localhost:7602"
	}})
	for i, address := range []string{"127.0.0.1:7600", "localhost:7601", "localhost:7602"} {
		s.ok("join", address)
		if got := s.cluster.Staged()[i].GetMember(); got != "node2" {
			t.Errorf("join %s has staged %s", address, got)
		}
	}
}

func TestJoinWaitsForANewMember(t *testing.T) {
	s := start(t)
	var lists atomic.Int32
	s.cluster.SetMembership(fakecluster.Membership{Change: func(all []*ringdv1.Member) {
		if lists.Add(1) > 10 {
			all[2].Name = "late"
		}
	}})
	s.ok("join", "node1", "late")
}
