package peer

import (
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"
)

const (
	// windowBytes is how much may be sent on a stream before the other side reads it. With a round
	// trip of a millisecond, it allows 1 GB/s. It is fixed, because it also bounds the memory for a
	// peer that stopped reading. gRPC could adapt it, but that costs a ping for each burst.
	windowBytes = 1 << 20
	// connWindowBytes is the flow control window of a whole connection. It leaves room for control
	// calls and raft if a stream has filled its window.
	connWindowBytes = 2 * windowBytes
	// grpcBytesMax bounds the contents of a gRPC message, such as a control call with a cluster state.
	grpcBytesMax = 64 << 20
	// socketBytes is the size of the buffers for sockets. A full frame fits into one.
	socketBytes = 64 << 10
	// A host that vanishes does not close its connections. So the transport pings the other side
	// after keepaliveAfter without a message, and closes the connection if no answer comes. gRPC
	// does not allow a shorter interval. On a direct connection, each side sends a heartbeat once
	// in keepaliveAfter.
	keepaliveAfter   = 10 * time.Second
	keepaliveTimeout = 5 * time.Second
	// idleMax is how long a connection may be open without a call. Clients connect again when they need to.
	idleMax = 5 * time.Minute
)

// messageOverhead is added to the limits on message size, to allow for framing.
const messageOverhead = 64 << 10

// ServerOptions returns the options that the member's gRPC server needs, besides its credentials:
// flow control windows, the maximum message size, and the keepalive policy.
func (c *Config) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.StaticStreamWindowSize(windowBytes),
		grpc.StaticConnWindowSize(connWindowBytes),
		grpc.ReadBufferSize(socketBytes),
		grpc.WriteBufferSize(socketBytes),
		grpc.MaxRecvMsgSize(grpcBytesMax + messageOverhead),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: idleMax,
			Time:              keepaliveAfter,
			Timeout:           keepaliveTimeout,
		}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime:             keepaliveAfter / 2,
			PermitWithoutStream: true,
		}),
	}
}

func (c *Config) dialOptions() []grpc.DialOption {
	out := []grpc.DialOption{
		grpc.WithStaticStreamWindowSize(windowBytes),
		grpc.WithStaticConnWindowSize(connWindowBytes),
		grpc.WithReadBufferSize(socketBytes),
		grpc.WithWriteBufferSize(socketBytes),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(grpcBytesMax + messageOverhead)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveAfter, Timeout: keepaliveTimeout}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay:  c.BackoffMin,
				Multiplier: 2,
				Jitter:     0.5,
				MaxDelay:   c.BackoffMax,
			},
			MinConnectTimeout: c.DialTimeout,
		}),
		grpc.WithDisableServiceConfig(),
		grpc.WithNoProxy(),
	}
	if c.Dial != nil {
		out = append(out, grpc.WithContextDialer(c.Dial))
	}
	return out
}
