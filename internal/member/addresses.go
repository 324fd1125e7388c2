package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/event"
)

const (
	// nameWithin is how long a member waits until DNS knows a name of this host. During a boot, and in a new
	// container, that may take some seconds.
	nameWithin = 30 * time.Second
	// advertisedWithin is how long a member waits for the name in --advertise. It is shorter, because the
	// member can start without that address, and some orchestrators publish a member's name only once the
	// member is ready.
	advertisedWithin = 3 * time.Second
	// nameEvery is the time between two attempts.
	nameEvery = 250 * time.Millisecond
)

// listen binds an address of this host. If the address has a host name, listen waits until DNS knows that name.
func listen(ctx context.Context, log *slog.Logger, flag, addr string) (net.Listener, error) {
	addr, err := resolve(ctx, log, flag, addr)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	return l, nil
}

// resolve returns addr with its host name replaced by the IP address that the name stands for.
func resolve(ctx context.Context, log *slog.Logger, flag, addr string) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "", fmt.Errorf("--%s %q: use host:port", flag, addr)
	}
	if host == "" {
		return addr, nil
	}
	ip, err := lookup(ctx, host, nameWithin, func(err error) {
		event.HostUnresolved.Report(log, "flag", "--"+flag, "address", addr, "for", nameWithin, "error", err)
	})
	if err != nil {
		return "", fmt.Errorf("--%s %s: %w", flag, addr, err)
	}
	return net.JoinHostPort(ip, port), nil
}

// lookup returns the IP address that a host name stands for, IPv4 if there is one. If the name is not known,
// lookup asks again until the time within has passed. It calls late after the first failure.
func lookup(ctx context.Context, host string, within time.Duration, late func(error)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	tick := time.NewTicker(nameEvery)
	defer tick.Stop()
	for {
		ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
		if err == nil {
			i := max(0, slices.IndexFunc(ips, func(ip net.IPAddr) bool { return ip.IP.To4() != nil }))
			return ips[i].String(), nil
		}
		if late != nil {
			late(err)
			late = nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return "", err
		}
	}
}

// reachable returns the addresses at which other hosts reach this member. These are the addresses of its
// listeners, unless --advertise names another for gRPC. A wildcard address is replaced by an address of this host.
func (c *Config) reachable(at Endpoints) (Endpoints, error) {
	if c.Advertise != "" {
		at.GRPC = c.Advertise
	}
	host, port, err := net.SplitHostPort(at.GRPC)
	if err != nil {
		return at, err
	}
	if unspecified(host) {
		if host, err = hostAddress(c.Logger); err != nil {
			return at, fmt.Errorf("--listen %s: %w", c.Listen, err)
		}
		at.GRPC = net.JoinHostPort(host, port)
	}
	for _, addr := range []*string{&at.HTTP, &at.Redis, &at.RedisSentinel} {
		if bound, port, err := net.SplitHostPort(*addr); err == nil && unspecified(bound) {
			*addr = net.JoinHostPort(host, port)
		}
	}
	return at, nil
}

// gossipHost returns the IP address that gossip advertises to other members. It returns "" if gossip should
// advertise the address that it listens on.
func (c *Config) gossipHost(ctx context.Context, at Endpoints) (string, error) {
	host, _, err := net.SplitHostPort(at.GRPC)
	if err != nil {
		return "", err
	}
	bound, _, err := net.SplitHostPort(c.Gossip)
	if err != nil {
		return "", fmt.Errorf("--gossip %q: use host:port", c.Gossip)
	}
	if c.Advertise == "" && !unspecified(bound) {
		return "", nil
	}
	ip, err := lookup(ctx, host, advertisedWithin, nil)
	if err == nil {
		return ip, nil
	}
	own := "" // the bound one
	if unspecified(bound) {
		var hostErr error
		if own, hostErr = hostAddress(c.Logger); hostErr != nil {
			return "", fmt.Errorf("--advertise %s: %w", c.Advertise, errors.Join(err, hostErr))
		}
	}
	event.AdvertiseUnresolved.Report(c.Logger,
		"advertise", c.Advertise, "error", err)
	return own, nil
}

func unspecified(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || (ip != nil && ip.IsUnspecified())
}
