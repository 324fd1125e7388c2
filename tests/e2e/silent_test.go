package e2e

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
)

func TestSilentConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	plain, secured := proctest.Start(t, 1).Members[0].At, proctest.StartTLS(t, proctest.NewCA(t), 1).Members[0].At
	conns := make(map[string]net.Conn)
	for port, addr := range map[string]string{"gRPC": plain.GRPC, "HTTP": plain.HTTP, "gossip": plain.Gossip, "gRPC with TLS": secured.GRPC, "HTTPS": secured.HTTP} {
		conns[port] = surely(net.Dial("tcp", addr))
	}
	for port, conn := range conns {
		_ = conn.SetDeadline(time.Now().Add(proctest.Within))
		if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection is still open", port)
		}
		_ = conn.Close()
	}
}
