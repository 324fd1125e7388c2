package member

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/rawsock"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/ring"
)

// ioModes returns the I/O modes that the member uses for its disk and the network, for its status.
func (m *Member) ioModes() admin.IO {
	if !m.serving.Load() {
		return admin.IO{}
	}
	modes := admin.IO{Sockets: socketMode(), Transport: transportMode(m.peers.Stats(), m.node.NameOf)}
	if !m.isGateway() {
		modes.Syncs = m.data.Syncs()
	}
	return modes
}

func socketMode() reports.Way {
	if !rawsock.Supported {
		return reports.Way{Name: "ordinary", Reason: "raw system calls need Linux"}
	}
	return reports.Way{Name: "raw"}
}

// transportMode reports whether client requests reach the connected members over direct connections
// or over gRPC.
func transportMode(links []peer.Stats, nameOf func(ring.MemberID) string) reports.Way {
	var mode reports.Way
	var indirect []string
	for _, l := range links {
		switch {
		case l.Connected == 0:
		case l.Direct:
			mode.Name = "direct"
		default:
			indirect = append(indirect, nameOf(l.Peer))
		}
	}
	if len(indirect) == 0 {
		return mode
	}
	slices.Sort(indirect)
	return reports.Way{Name: "grpc", Reason: "no direct connection to " + strings.Join(indirect, ", ")}
}
