package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/format/knownerror"
)

func checkAddrs(addrs []string) error {
	if len(addrs) == 0 {
		return fmt.Errorf("--addr is empty: name at least one member, as HOST:PORT")
	}
	for _, addr := range addrs {
		if host, port, err := net.SplitHostPort(addr); err != nil || host == "" || port == "" {
			return fmt.Errorf("--addr %q is not a valid address: give HOST:PORT, such as %s", addr, defaultAddr)
		}
	}
	return nil
}

// Connect dials the cluster; the caller closes the client.
func (s *Session) Connect(ctx context.Context) (*client.Client, error) {
	cluster, err := s.ChosenCluster()
	if err != nil {
		return nil, exit.Usagef("%v", err)
	}
	config, err := s.clientConfig(ctx, cluster)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	c, err := client.DialConfig(ctx, config, cluster.Addr...)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Code == client.CodeDenied {
		return nil, loginError(cluster, refusal)
	}
	if err != nil {
		return nil, unreachableError(cluster.Addr, err)
	}
	return c, nil
}

// unreachableError returns a short error that explains why no member could be reached.
func unreachableError(addrs []string, err error) error {
	c, ok := errors.AsType[*client.Error](err)
	if !ok || !errors.Is(err, client.ErrUnavailable) {
		return fmt.Errorf("connecting to %s: %w", strings.Join(addrs, ", "), err)
	}
	why := c.Message
	if c.Field == "port" {
		what, _, _ := strings.Cut(why, "; ") // the rest is advice for a program
		return exit.New(exit.Unavailable, "give --addr the member's gRPC port: that of its --listen, 7600 by default", "%s", what)
	}
	if knownerror.Starting.Matches(c.Field, why) {
		return exit.New(exit.Unavailable, "the member's log says more", "%s: %s", c.Address, why)
	}
	// Strip the text that gRPC wraps around the network error: it does not help the user.
	if _, plain, ok := strings.Cut(why, "Error while dialing: "); ok {
		why = strings.TrimSuffix(plain, `"`)
	}
	return exit.New(exit.Unavailable, "is it running, and is that its address (--addr or "+addrVariable+")?",
		"no member answers at %s (%s)", strings.Join(addrs, ", "), why)
}

// WithClient connects to the cluster and passes the client to the given function. --timeout applies
// to each request, not to the function as a whole.
func (s *Session) WithClient(cmd *cobra.Command, do func(context.Context, *client.Client) error) error {
	c, err := s.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	return do(cmd.Context(), c)
}

// WithAdmin is like WithClient, for the Admin service.
func (s *Session) WithAdmin(cmd *cobra.Command, do func(context.Context, ringdv1.AdminClient) error) error {
	return s.WithClient(cmd, func(ctx context.Context, c *client.Client) error { return do(ctx, c.Admin()) })
}

// RPCMethod is a method of the service S, with the request Q and the response R.
type RPCMethod[S any, Q, R proto.Message] func(S, context.Context, Q, ...grpc.CallOption) (R, error)

// Call connects, calls one method of a service, and prints the response as JSON or with show.
func Call[S any, Q, R proto.Message](
	s *Session,
	cmd *cobra.Command,
	service func(*client.Client) S,
	method RPCMethod[S, Q, R],
	request Q,
	show func(R) error,
) error {
	return s.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		r, err := method(service(c), ctx, request)
		if err != nil {
			return err
		}
		if s.JSON() {
			return printing.Proto(s.Out, r)
		}
		return show(r)
	})
}

// ExplainTimeout bounds a request that only serves to explain a failure or a delay.
const ExplainTimeout = time.Second
