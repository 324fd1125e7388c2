package member_test

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// The configuration reaches the cluster state and the listeners, and a second process disturbs nothing.
func TestStartAppliesTheConfig(t *testing.T) {
	t.Parallel()
	config := membertest.ConfigOf(t, "a")
	config.Zone, config.Weight, config.Partitions, config.Replicas, config.WireMax = "z", 3, 16, 1, wire.VersionMin
	config.ClientsMax, config.SweepEvery = 1, time.Millisecond
	config.GossipKey, config.BootstrapWait = base64.StdEncoding.EncodeToString([]byte("0123456789abcdef")), time.Hour

	// A start that fails releases the directory.
	broken := config
	broken.HTTP = membertest.Occupy(t)
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), broken)), "--http")
	broken.Listen = broken.HTTP
	expect.NoError(t, member.Endpoints{}.Write(config.DataDir)) // as a killed process leaves them
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), broken)), "--listen")
	expect.Says(t, expect.ErrOf(member.ReadEndpoints(config.DataDir)), "no member is serving")
	broken.Weight = 0
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), broken)), "--weight")

	m := membertest.StartConfig(t, config)
	expect.Says(t, expect.ErrOf(member.Start(t.Context(), config)), "in use")
	at, err := member.ReadEndpoints(config.DataDir)
	expect.NoError(t, err)
	got := m.State().Members[m.Self().ID]
	expect.Equal(t, "member", got, state.Member{
		ID: m.ID, Name: "a", GRPC: at.GRPC, Gossip: at.Gossip, HTTP: at.HTTP, Zone: "z", Weight: 3, Role: state.RoleStorage,
		Starts: 1, WireVersion: wire.VersionMin, Capabilities: state.ReleaseCapabilities, Nonce: got.Nonce, JoinedAt: got.JoinedAt,
	})
	// A single member shows no effect of these two settings. Package cluster tests their effects.
	passed := reflect.ValueOf(m.Node).Elem().FieldByName("config")
	expect.Equal(t, "gossip key", string(passed.FieldByName("GossipKey").Bytes()), "0123456789abcdef")
	expect.Equal(t, "bootstrap wait", time.Duration(passed.FieldByName("BootstrapWait").Int()), time.Hour)
	expect.Equal(t, "partitions", m.State().Ring.Partitions(), 16)
	expect.Equal(t, "repair before the first commit", m.Repair(t.Context(), reports.RepairScope{}, func(reports.RepairProgress) {}), m.State().CheckOwners())

	for _, want := range []codes.Code{codes.OK, codes.ResourceExhausted} {
		conn, err := grpc.NewClient("passthrough:///"+at.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
		expect.NoError(t, err)
		defer conn.Close()
		expect.Equal(t, "client", status.Code(expect.ErrOf(ringdv1.NewAdminClient(conn).Status(t.Context(), &ringdv1.StatusRequest{}))), want)
		r, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{})
		expect.NoError(t, err)
		expect.Equal(t, "health", r.Status, healthpb.HealthCheckResponse_SERVING)
	}
	for listener, addr := range map[string]string{"http": at.HTTP, "gossip": at.Gossip} {
		conn, err := net.Dial("tcp", addr)
		expect.NoError(t, err)
		if listener == "http" {
			fmt.Fprint(conn, "GET /readyz HTTP/1.1\r\nHost: a\r\n\r\n")
			line, _ := bufio.NewReader(conn).ReadString('\n')
			expect.Equal(t, "ready without owners", line, "HTTP/1.1 200 OK\r\n")
		}
		wait.Until(t, "the connection counts as unused", func() bool {
			return m.Metric(t, "connections", listener, connlimit.Unused.String()) > 0
		})
		expect.NoError(t, conn.Close())
	}

	membertest.CommitAll(t, m, nil)
	for name, ttl := range map[string]time.Duration{"expired": -time.Second, "live": time.Hour} {
		w := membertest.WriteOf(membertest.Key(name), "v")
		w.Expiry = time.Now().Add(ttl).UnixMilli()
		expect.NoError(t, expect.ErrOf(m.Write(t.Context(), w)))
	}
	wait.Until(t, "the sweep deletes a key", func() bool { return m.Metrics.Expired.Load() > 0 })
	expect.Equal(t, "values", membertest.Values(t, m, membertest.Key("live")), []string{"v"})
}

// Package cluster recognises the refusals of another cluster and of another raft log.
func TestRefusalsOfStrangers(t *testing.T) {
	t.Parallel()
	quick := func(c *member.Config) { c.StartWithin = 0 }
	a, b := membertest.StartWith(t, "a", quick), membertest.StartWith(t, "b", quick)
	_, err := member.NewClusterTransport(a.Peers).Call(t.Context(), b.Endpoints().GRPC, "state", nil)
	expect.Equal(t, "field", expect.FailsWith(t, "call", err, replica.KindPrecondition).Field, "cluster")
	joined := membertest.Start(t, "c", a.Endpoints().GRPC)
	if _, err := member.NewClusterTransport(joined.Peers).DialRaft(t.Context(), a.ID, a.Endpoints().GRPC, "another"); !errors.Is(err, cluster.ErrOtherLog) {
		t.Errorf("dialing another log: %v", err)
	}
	addrs, err := member.NewClusterTransport(nil).Lookup(t.Context(), "localhost:7")
	expect.NoError(t, err)
	expect.Equal(t, "a name resolves with its port", slices.Contains(addrs, "127.0.0.1:7"), true)
}
