package member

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
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

func whoAmI(ctx context.Context, conn *grpc.ClientConn) error {
	return errOf(ringdv1.NewAccountsClient(conn).WhoAmI(ctx, &ringdv1.WhoAmIRequest{}))
}

// nextMillisecond waits until a certificate would be later than all that has happened.
func nextMillisecond(t *testing.T) {
	now := time.Now().UnixMilli()
	wait.Until(t, "the clock moves on", func() bool { return time.Now().UnixMilli() > now })
}

func TestRemovedUserStaysOut(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	open, old := s.newUser(t, "shop", nil), s.ca.ClientDir("shop")
	must(t, whoAmI(ctx, open))
	before, err := s.accounts.ExportAccounts(ctx, &ringdv1.ExportAccountsRequest{})
	must(t, err)
	must(t, errOf(s.accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "shop"})))

	imported, err := s.accounts.ImportAccounts(ctx, &ringdv1.ImportAccountsRequest{Accounts: before.Accounts, SkipRemoved: true})
	must(t, err)
	equal(t, "users that the import leaves out", len(imported.UsersRemoved), 1)

	nextMillisecond(t)
	must(t, whoAmI(ctx, s.newUser(t, "shop", nil)))
	refusedWith(t, whoAmI(ctx, open), codes.Unauthenticated, "is revoked")
	refusedWith(t, whoAmI(ctx, connectWith(t, s.Member, old)), codes.Unauthenticated, "is revoked")
}

// dirFromTheFuture returns a directory with a certificate that "ringctl cert client" issues two hours from now.
func (s securedMember) dirFromTheFuture(t *testing.T, user string) string {
	caDir, dir := s.ca.Dir(s.ca.Pair, nil), s.ca.ClientDir(user)
	load := func(dir string) tls.Certificate {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certs.CertFile), filepath.Join(dir, certs.KeyFile))
		must(t, err)
		return pair
	}
	cert, issued := load(dir).Leaf, time.Now().Add(2*time.Hour)
	cert.NotBefore = issued.Add(-24 * time.Hour)
	cert.URIs[0].Path = fmt.Sprint("/", issued.UnixMilli())
	der, err := x509.CreateCertificate(rand.Reader, cert, s.ca.Cert, cert.PublicKey, load(caDir).PrivateKey)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, certs.CertFile), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	return dir
}

func TestRemovedUserStaysOutIfTheCAsClockIsAhead(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	s.newUser(t, "shop", nil)
	ahead := connectWith(t, s.Member, s.dirFromTheFuture(t, "shop"))
	must(t, whoAmI(ctx, ahead))
	must(t, errOf(s.accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "shop"})))
	s.newUser(t, "shop", nil)
	refusedWith(t, whoAmI(ctx, ahead), codes.Unauthenticated, "is revoked")
}

func TestGrantsEndWithTheirBucketType(t *testing.T) {
	t.Parallel()
	s, ctx := startSecured(t), t.Context()
	cache := s.State().BucketTypes["default"]
	cache.Name = "cache"
	create := func(ctx context.Context) error { return s.Apply(ctx, state.Command{CreateBucketType: &cache}) }
	must(t, create(ctx))
	kv := ringdv1.NewKVClient(s.newUser(t, "shop", &ringdv1.Range{BucketType: "cache"}, toRead))
	must(t, errOf(s.accounts.Grant(ctx, &ringdv1.GrantRequest{User: "shop", Actions: []ringdv1.Action{toRead}, Range: oneBucket("b")})))
	get := &ringdv1.GetRequest{Key: &ringdv1.Key{BucketType: "cache", Bucket: []byte("b"), Key: []byte("k")}}
	must(t, errOf(kv.Get(ctx, get)))

	must(t, s.Apply(ctx, state.Command{DeleteBucketType: &state.DeleteBucketType{Name: "cache"}}))
	equal(t, "grants after the deletion", len(s.State().AccountSet().Users["shop"].Grants), 1)
	wait.For(t, "the name is free", create)
	refusedWith(t, errOf(kv.Get(ctx, get)), codes.PermissionDenied, "no grant")
	must(t, errOf(kv.Get(ctx, &ringdv1.GetRequest{Key: keyInBucket("b")})))
}

// joining returns the configuration of a further member, with the certificate in tlsDir.
func (s securedMember) joining(t *testing.T, name, tlsDir string) Config {
	c := securedConfig(t, s.ca, name, s.Endpoints().GRPC)
	c.TLS.Dir = tlsDir
	return c
}

// checkRevoked checks that the certificate in tlsDir opens neither the service of clients nor that of members.
func (s securedMember) checkRevoked(t *testing.T, name, tlsDir string) {
	t.Helper()
	refusedWith(t, whoAmI(t.Context(), connectWith(t, s.Member, tlsDir)), codes.Unauthenticated, "is revoked")
	id, clusterID := ring.MemberID{1}, s.State().ClusterID
	hello := &peerpb.Hello{Member: id[:], WireMin: wire.VersionMin, WireMax: wire.VersionMax}
	for kind, call := range map[string]map[string]any{
		"state": {"from": id, "cluster": clusterID},
		"join":  {"from": id, "member": state.Member{ID: id, Name: name}},
	} {
		body, err := json.Marshal(call)
		must(t, err)
		answer, err := peerpb.NewPeerClient(connectWith(t, s.Member, tlsDir)).Control(t.Context(),
			&peerpb.ControlRequest{Hello: hello, Kind: kind, Body: body})
		must(t, err)
		var decoded struct{ Error struct{ Message string } }
		must(t, json.Unmarshal(answer.Body, &decoded))
		says(t, errors.New(decoded.Error.Message), "is revoked")
	}
	for method, first := range map[string]any{
		peerpb.Peer_Exchange_FullMethodName: &peerpb.Frame{Hello: hello},
		peerpb.Peer_Raft_FullMethodName:     &peerpb.Bytes{Hello: hello},
	} {
		says(t, connectWith(t, s.Member, tlsDir).Invoke(t.Context(), method, first, new(peerpb.Frame)), "is revoked")
	}
}

// The member that leaves is one of two voters, so the cluster needs it until raft has dropped it.
func TestCertificateEndsWithItsMember(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	old := s.ca.MemberDir("b")
	config := s.joining(t, "b", old)
	b := startConfig(t, config)
	wait.Until(t, "both members vote", func() bool { return len(s.node.Voters()) == 2 })
	commitAll(t, s.Member, map[ring.MemberID]state.Change{b.dir.ID(): {Join: true}})
	commitAll(t, s.Member, map[ring.MemberID]state.Change{b.dir.ID(): {Leave: true}})
	equal(t, "why the member ends", receive(t, "the end of the member", b.Failed()), cluster.ErrLeft)
	stop(t, b)
	wait.Until(t, "raft has dropped the member", func() bool { return len(s.node.Voters()) == 1 })
	s.checkRevoked(t, "b", old)
	equal(t, "a restart learns that the member is out", IsOut(errOf(Start(t.Context(), config))), true)

	nextMillisecond(t)
	startConfig(t, s.joining(t, "b", s.ca.MemberDir("b")))
	s.checkRevoked(t, "b", old)
}

func TestOnlyAnOperatorRevokesAGatewaysCertificate(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	own, shared := s.ca.MemberDir("front"), s.ca.MemberDir("fr*")
	run := func(tlsDir string) {
		config := s.joining(t, "front", tlsDir)
		config.Role = state.RoleGateway
		stop(t, startConfig(t, config))
	}
	run(own)
	run(own) // The cluster removes the former gateway by itself.
	must(t, errOf(admin.NewAdmin(s.Member).RemoveMember(t.Context(), &ringdv1.RemoveMemberRequest{Member: "front"})))
	s.checkRevoked(t, "front", own)
	run(shared)
}
