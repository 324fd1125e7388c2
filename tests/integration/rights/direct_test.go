package rights_test

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/ring"
)

// greetDirectly sends a hello of the member from on a direct connection to m, and reports whether m answers it. The
// connection has TLS with the files of tlsDir, unless that is empty.
func greetDirectly(t *testing.T, m *membertest.Member, from ring.MemberID, tlsDir string) bool {
	t.Helper()
	conn, err := net.Dial("tcp", m.Endpoints().GRPC)
	expect.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	expect.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	if tlsDir != "" {
		source, err := certs.Open(certs.Files{Dir: tlsDir}, nil)
		expect.NoError(t, err)
		config := source.Current().ClientConfig("")
		config.NextProtos = []string{peer.DirectProtocol}
		conn = tls.Client(conn, config)
	}
	hello, err := proto.Marshal(&peerpb.Frame{Hello: &peerpb.Hello{
		ClusterId: m.State().ClusterID, Member: from[:], StartCount: m.State().Members[from].Starts, WireMin: wire.VersionMin, WireMax: wire.VersionMax,
	}})
	expect.NoError(t, err)
	expect.NoError(t, expect.ErrOf(conn.Write(append(binary.BigEndian.AppendUint32([]byte{peer.DirectFirstByte}, uint32(len(hello))), hello...))))
	_, err = io.ReadFull(conn, make([]byte, 4))
	return err == nil
}

// With TLS, a direct connection needs the certificate of the member that it speaks for.
func TestDirectConnectionsWithTLS(t *testing.T) {
	ca := proctest.NewCA(t)
	secure := func(c *member.Config) { c.TLS.Dir = ca.MemberDir(c.Name) }
	a := membertest.StartWith(t, "a", secure)
	b := membertest.StartWith(t, "b", secure, a.Endpoints().GRPC)
	wait.Until(t, "the members share a direct connection", func() bool {
		return a.Peers.Reachable(b.ID) && b.Peers.Reachable(a.ID) && a.Peers.Stats()[0].Shared && b.Peers.Stats()[0].Shared
	})
	for what, dir := range map[string]string{
		"no TLS": "", "no certificate": ca.Trusted(t.TempDir()), "a user's certificate": ca.ClientDir("b"), "another member's certificate": ca.MemberDir("c"),
	} {
		expect.Equal(t, "answered with "+what, greetDirectly(t, a, b.ID, dir), false)
	}
	expect.Equal(t, "answered with the member's certificate", greetDirectly(t, a, b.ID, ca.MemberDir("b")), true)
}

// A direct connection without TLS is answered, and counts against the limit for connections of members.
func TestDirectConnectionIsCounted(t *testing.T) {
	m := membertest.StartWith(t, "a", func(*member.Config) {})
	expect.Equal(t, "answered", greetDirectly(t, m, ring.MemberID{1}, ""), true)
	expect.Equal(t, "connections of members", membertest.Connections(m, "grpc", connlimit.Member).Open, 1)
}
