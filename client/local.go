package client

import (
	"context"
	"math"
	"net"

	"google.golang.org/grpc"
)

// Local is a member in the same process. Programs get its client from [github.com/ringd/ringd.Member.Client].
type Local interface {
	// Invoke carries out a unary gRPC call, without encoding it.
	Invoke(ctx context.Context, method string, request, response any) error
	// Dial returns a connection for streams.
	Dial(ctx context.Context) (net.Conn, error)
}

// localAddress is the address that errors show for an embedded member.
const localAddress = "the local member"

// DialLocal returns a client that sends all requests to a member in the same process. That member
// coordinates them. The client reaches no other member itself, so [Client.AdminOf] works only for
// the local one. DialLocal has no timeout other than ctx, because a local member can be slow but
// never unreachable.
func DialLocal(ctx context.Context, member Local) (*Client, error) {
	config := DefaultConfig()
	// Leave admission control to the member. With a limit in the client, pending service calls
	// could use up the capacity that their handlers need for their own reads and writes.
	config.InFlightMax, config.InFlightBytesMax = math.MaxInt32, math.MaxInt32
	config.FirstOwner = true // there is no other member to prefer
	config.DialOptions = []grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return member.Dial(ctx) }),
	}
	return dial(ctx, config, member, []string{localAddress})
}

// localViewLocked returns a ringView that routes every partition to the embedded member.
func (t *topologyWatcher) localViewLocked() *ringView {
	self := t.mu.dialed[:1]
	v := &ringView{
		members: self,
		owners:  make([][]*endpoint, len(t.mu.ring.GetRows())),
		byID:    make(map[string]*endpoint),
	}
	for p := range v.owners {
		v.owners[p] = self
	}
	if who := self[0].identity.Load(); who != nil {
		v.byID[who.member] = self[0]
	}
	return v
}
