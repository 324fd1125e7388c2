package member

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// clusterTransport adapts a peer.Transport to the interface cluster.Transport. It translates the
// transport's refusals into the errors that package cluster knows.
type clusterTransport struct{ *peer.Transport }

var _ cluster.Transport = clusterTransport{}

// Call implements cluster.Transport.
func (t clusterTransport) Call(ctx context.Context, addr, kind string, body []byte) ([]byte, error) {
	out, err := t.Transport.Call(ctx, addr, kind, body)
	if errors.Is(err, version.ErrOldRelease) {
		return nil, cluster.OldReleaseError(addr)
	}
	if errors.Is(err, peer.ErrRefused) {
		return nil, replica.ReasonOtherCluster.Errorf("%v", err)
	}
	if errors.Is(err, peer.ErrTLS) {
		return nil, replica.ReasonFailedTLS.Errorf("%v", err)
	}
	return out, err
}

// Lookup implements cluster.Transport.
func (t clusterTransport) Lookup(ctx context.Context, addr string) ([]string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || net.ParseIP(host) != nil {
		return []string{addr}, err
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	for i, ip := range ips {
		ips[i] = net.JoinHostPort(ip, port)
	}
	return ips, err
}

// DialRaft implements cluster.Transport.
func (t clusterTransport) DialRaft(ctx context.Context, id ring.MemberID, addr, log string) (net.Conn, error) {
	conn, err := t.DialRaftTo(ctx, id, addr, log)
	if errors.Is(err, peer.ErrOtherLog) {
		err = fmt.Errorf("%w: %w", cluster.ErrOtherLog, err)
	}
	return conn, err
}
