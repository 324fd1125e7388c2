package command

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// setWires gives the members the wire versions, and makes them require TLS. node1 is a gateway.
func (s *session) setWires(wires ...uint32) {
	s.cluster.SetMembership(fakecluster.Membership{Plan: replacing(), Change: func(all []*ringdv1.Member) {
		for i, m := range all {
			m.WireVersion, m.Capabilities = wires[i], []string{"tls-only"}
		}
		all[1].Role, all[1].Slots = "gateway", 0
	}})
}

func TestMemberThatKeepsItsCertificateIsReported(t *testing.T) {
	s := start(t)
	s.setWires(11, 12, 12)
	s.ok("leave", "node2")
	for line, name := range map[string]string{"commit --yes": "node2", "remove node1": "node1"} {
		code, _, errOut := s.run(words(line)...)
		if code != exit.Precondition || !strings.Contains(errOut, "certificates of "+name+" stay valid") {
			t.Errorf("ringctl %s: exit code %d\n%s", line, code, errOut)
		}
	}
	if len(s.cluster.Commits()) != 1 || len(s.cluster.Removed()) != 1 {
		t.Errorf("a removal was blocked: commits %v, removed %v", s.cluster.Commits(), s.cluster.Removed())
	}

	s.setWires(12, 12, 12)
	s.ok("leave", "node2")
	s.ok("commit", "--yes")
	s.ok("remove", "node1")
}

func TestMemberOf08IsNotTrustedWithRevocations(t *testing.T) {
	s := &session{t: t}
	// node2 plays release 0.9 during an upgrade, and the others play release 0.8.
	play := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		_, removes := request.(*ringdv1.RemoveUserRequest)
		if p, _ := peer.FromContext(ctx); removes && p.LocalAddr.String() == s.cluster.Addresses()[2] {
			return nil, fakecluster.Refusal(codes.FailedPrecondition, "first upgrade node0")
		}
		if removes {
			return &ringdv1.RemoveUserResponse{}, nil
		}
		return next(ctx, request)
	}
	s.cluster = fakecluster.New(t, 3, grpc.ChainUnaryInterceptor(play))
	s.env = map[string]string{addrVariable: s.cluster.Addresses()[0]}

	s.setWires(11, 11, 12)
	s.fails(exit.Precondition, "first upgrade node0", words("user remove shop")...)
	s.setWires(11, 11, 11)
	s.fails(exit.Precondition, "remove it again", words("user remove shop")...)
	s.setWires(12, 12, 12)
	s.ok(words("user remove shop")...)
}

func TestOldGrantsOpenNoNewBucketTypeDuringAnUpgrade(t *testing.T) {
	on := func(bucketType string) []*ringdv1.Grant {
		return []*ringdv1.Grant{{Range: &ringdv1.Range{BucketType: bucketType}}}
	}
	listGrants := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		switch request.(type) {
		case *ringdv1.ListUsersRequest:
			return &ringdv1.ListUsersResponse{Users: []*ringdv1.User{{Grants: on("carts")}}}, nil
		case *ringdv1.ListRolesRequest:
			return &ringdv1.ListRolesResponse{Roles: []*ringdv1.Role{{Grants: on("orders")}}}, nil
		}
		return next(ctx, request)
	}
	s := &session{t: t, cluster: fakecluster.New(t, 3, grpc.ChainUnaryInterceptor(listGrants)), in: strings.NewReader("")}
	s.env = map[string]string{addrVariable: s.cluster.Addresses()[0]}

	s.setWires(11, 11, 11)
	s.fails(exit.Precondition, "would open the new one", words("bucket-type create carts")...)
	s.fails(exit.Precondition, "would open the new one", words("bucket-type create orders")...)
	backup := emptyBackupOf(t, "orders")
	s.fails(exit.Precondition, "would open the new one", "restore", backup)
	s.ok(words("bucket-type create fresh")...)
	s.setWires(12, 12, 12)
	s.ok("restore", backup)
	s.ok(words("bucket-type create carts")...)
}
