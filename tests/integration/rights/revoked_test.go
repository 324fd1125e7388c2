package rights_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

func whoAmI(ctx context.Context, conn *grpc.ClientConn) error {
	return expect.ErrOf(ringdv1.NewAccountsClient(conn).WhoAmI(ctx, &ringdv1.WhoAmIRequest{}))
}

// nextMillisecond waits until a certificate would be later than all that has happened.
func nextMillisecond(t *testing.T) {
	now := time.Now().UnixMilli()
	wait.Until(t, "the clock moves on", func() bool { return time.Now().UnixMilli() > now })
}

func TestRemovedUserStaysOut(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	open, old := s.NewUser(t, "shop", nil), s.CA.ClientDir("shop")
	expect.NoError(t, whoAmI(ctx, open))
	before, err := s.Accounts.ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	expect.NoError(t, err)
	expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "shop"})))

	imported, err := s.Accounts.ImportAccounts(ctx, &ringdv1.ImportAccountsRequest{Accounts: before.Accounts, SkipRemoved: true})
	expect.NoError(t, err)
	expect.Equal(t, "users that the import leaves out", len(imported.UsersRemoved), 1)

	nextMillisecond(t)
	expect.NoError(t, whoAmI(ctx, s.NewUser(t, "shop", nil)))
	expect.RefusedWith(t, whoAmI(ctx, open), codes.Unauthenticated, "is revoked")
	expect.RefusedWith(t, whoAmI(ctx, membertest.Dial(t, s.Member, old)), codes.Unauthenticated, "is revoked")
}

// dirFromTheFuture returns a directory with a certificate that "ringctl cert client" issues two hours from now.
func (s securedMember) dirFromTheFuture(t *testing.T, user string) string {
	caDir, dir := s.CA.Dir(s.CA.Pair, nil), s.CA.ClientDir(user)
	load := func(dir string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certs.CertFile), filepath.Join(dir, certs.KeyFile))
		expect.NoError(t, err)
		return pair
	}
	cert, issued := load(dir).Leaf, time.Now().Add(2*time.Hour)
	cert.NotBefore = issued.Add(-24 * time.Hour)
	cert.URIs[0].Path = fmt.Sprint("/", issued.UnixMilli())
	der, err := x509.CreateCertificate(rand.Reader, cert, s.CA.Cert, cert.PublicKey, load(caDir).PrivateKey)
	expect.NoError(t, err)
	expect.NoError(t, os.WriteFile(filepath.Join(dir, certs.CertFile), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	return dir
}

func TestRemovedUserStaysOutIfTheCAsClockIsAhead(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	s.NewUser(t, "shop", nil)
	ahead := membertest.Dial(t, s.Member, s.dirFromTheFuture(t, "shop"))
	expect.NoError(t, whoAmI(ctx, ahead))
	expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "shop"})))
	s.NewUser(t, "shop", nil)
	expect.RefusedWith(t, whoAmI(ctx, ahead), codes.Unauthenticated, "is revoked")
}

func TestGrantsEndWithTheirBucketType(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	cache := s.State().BucketTypes["default"]
	cache.Name = "cache"
	create := func(ctx context.Context) error { return s.Apply(ctx, state.Command{CreateBucketType: &cache}) }
	expect.NoError(t, create(ctx))
	kv := ringdv1.NewKVClient(s.NewUser(t, "shop", &ringdv1.Range{BucketType: "cache"}, membertest.ToRead))
	expect.NoError(t, expect.ErrOf(s.Accounts.Grant(ctx, &ringdv1.GrantRequest{User: "shop", Actions: []ringdv1.Action{membertest.ToRead}, Range: membertest.OneBucket("b")})))
	get := &ringdv1.GetRequest{Key: &ringdv1.Key{BucketType: "cache", Bucket: []byte("b"), Key: []byte("k")}}
	expect.NoError(t, expect.ErrOf(kv.Get(ctx, get)))

	expect.NoError(t, s.Apply(ctx, state.Command{DeleteBucketType: &state.DeleteBucketType{Name: "cache"}}))
	expect.Equal(t, "grants after the deletion", len(s.State().AccountSet().Users["shop"].Grants), 1)
	wait.For(t, "the name is free", create)
	expect.RefusedWith(t, expect.ErrOf(kv.Get(ctx, get)), codes.PermissionDenied, "no grant")
	expect.NoError(t, expect.ErrOf(kv.Get(ctx, &ringdv1.GetRequest{Key: membertest.KeyInBucket("b")})))
}

// joining returns the configuration of a further member, with the certificate in tlsDir.
func (s securedMember) joining(t *testing.T, name, tlsDir string) member.Config {
	c := membertest.SecuredConfig(t, s.CA, name, s.Endpoints().GRPC)
	c.TLS.Dir = tlsDir
	return c
}

// checkRevoked checks that the certificate in tlsDir opens neither the service of clients nor that of members.
func (s securedMember) checkRevoked(t *testing.T, name, tlsDir string) {
	t.Helper()
	expect.RefusedWith(t, whoAmI(t.Context(), membertest.Dial(t, s.Member, tlsDir)), codes.Unauthenticated, "is revoked")
	id, clusterID := ring.MemberID{1}, s.State().ClusterID
	hello := &peerpb.Hello{Member: id[:], WireMin: wire.VersionMin, WireMax: wire.VersionMax}
	for kind, call := range map[string]map[string]any{
		"state": {"from": id, "cluster": clusterID},
		"join":  {"from": id, "member": state.Member{ID: id, Name: name}},
	} {
		body, err := json.Marshal(call)
		expect.NoError(t, err)
		answer, err := peerpb.NewPeerClient(membertest.Dial(t, s.Member, tlsDir)).Control(t.Context(),
			&peerpb.ControlRequest{Hello: hello, Kind: kind, Body: body})
		expect.NoError(t, err)
		var decoded struct{ Error struct{ Message string } }
		expect.NoError(t, json.Unmarshal(answer.Body, &decoded))
		expect.Says(t, errors.New(decoded.Error.Message), "is revoked")
	}
	for method, first := range map[string]any{
		peerpb.Peer_Exchange_FullMethodName: &peerpb.Frame{Hello: hello},
		peerpb.Peer_Raft_FullMethodName:     &peerpb.Bytes{Hello: hello},
	} {
		expect.Says(t, membertest.Dial(t, s.Member, tlsDir).Invoke(t.Context(), method, first, new(peerpb.Frame)), "is revoked")
	}
}

// The member that leaves is one of two voters, so the cluster needs it until raft has dropped it.
func TestCertificateEndsWithItsMember(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	old := s.CA.MemberDir("b")
	config := s.joining(t, "b", old)
	b := membertest.StartConfig(t, config)
	wait.Until(t, "both members vote", func() bool { return len(s.Node.Voters()) == 2 })
	membertest.CommitAll(t, s.Member, map[ring.MemberID]state.Change{b.ID: {Join: true}})
	membertest.CommitAll(t, s.Member, map[ring.MemberID]state.Change{b.ID: {Leave: true}})
	expect.Equal(t, "why the member ends", wait.Receive(t, "the end of the member", b.Failed()), cluster.ErrLeft)
	membertest.Stop(t, b)
	wait.Until(t, "raft has dropped the member", func() bool { return len(s.Node.Voters()) == 1 })
	s.checkRevoked(t, "b", old)
	expect.Equal(t, "a restart learns that the member is out", member.IsOut(expect.ErrOf(member.Start(t.Context(), config))), true)

	nextMillisecond(t)
	membertest.StartConfig(t, s.joining(t, "b", s.CA.MemberDir("b")))
	s.checkRevoked(t, "b", old)
}

func TestOnlyAnOperatorRevokesAGatewaysCertificate(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	own, shared := s.CA.MemberDir("front"), s.CA.MemberDir("fr*")
	run := func(tlsDir string) {
		config := s.joining(t, "front", tlsDir)
		config.Role = state.RoleGateway
		membertest.Stop(t, membertest.StartConfig(t, config))
	}
	run(own)
	run(own) // The cluster removes the former gateway by itself.
	expect.NoError(t, expect.ErrOf(admin.NewAdmin(s.Member).RemoveMember(t.Context(), &ringdv1.RemoveMemberRequest{Member: "front"})))
	s.checkRevoked(t, "front", own)
	run(shared)
}

// A removal would free the name, and a later user of that name would revive the certificates.
func TestUserIsOnlyLockedOutWhileCertificatesCantBeRevoked(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	config := s.joining(t, "b", s.CA.MemberDir("b"))
	config.WireMax = 11
	b := membertest.StartConfig(t, config)
	old := s.NewUser(t, "shop", membertest.OneBucket("b"), membertest.ToRead)
	get := func() error {
		return expect.ErrOf(ringdv1.NewKVClient(old).Get(ctx, &ringdv1.GetRequest{Key: membertest.KeyInBucket("b")}))
	}
	remove := func(ctx context.Context) error {
		return expect.ErrOf(s.Accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "shop"}))
	}
	expect.NoError(t, get())
	expect.RefusedWith(t, remove(ctx), codes.FailedPrecondition, "first upgrade b")
	expect.RefusedWith(t, get(), codes.PermissionDenied, "no grant")
	expect.Says(t, expect.ErrOf(s.Accounts.CreateUser(ctx, &ringdv1.CreateUserRequest{Name: "shop"})), "exists already")

	membertest.Stop(t, b)
	config.WireMax = wire.VersionMax
	membertest.StartConfig(t, config)
	wait.For(t, "the user is removed", remove)
	nextMillisecond(t)
	s.NewUser(t, "shop", membertest.OneBucket("b"), membertest.ToRead)
	expect.RefusedWith(t, get(), codes.Unauthenticated, "is revoked")
}
