package command

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func checkAddrs(addrs []string) error {
	if len(addrs) == 0 {
		return fmt.Errorf("--addr is empty: name at least one member, as HOST:PORT")
	}
	for _, addr := range addrs {
		if host, port, err := net.SplitHostPort(addr); err != nil || host == "" || port == "" {
			return fmt.Errorf("--addr %q: give HOST:PORT, such as %s", addr, defaultAddr)
		}
	}
	return nil
}

// connect dials the cluster; the caller closes the client.
func (a *app) connect(ctx context.Context) (*client.Client, error) {
	cluster, err := a.chosenCluster()
	if err != nil {
		return nil, exit.Usagef("%v", err)
	}
	config, err := a.clientConfig(ctx, cluster)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	c, err := client.DialConfig(ctx, config, cluster.Addr...)
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Code == client.CodeDenied {
		return nil, notLetIn(cluster, refusal)
	}
	if err != nil {
		return nil, notReached(cluster.Addr, err)
	}
	return c, nil
}

// notReached says in few words why no member could be reached.
func notReached(addrs []string, err error) error {
	c, ok := errors.AsType[*client.Error](err)
	if !ok || !errors.Is(err, client.ErrUnavailable) {
		return fmt.Errorf("connecting to %s: %w", strings.Join(addrs, ", "), err)
	}
	why := c.Message
	if strings.HasPrefix(why, "the member is starting") {
		return exit.New(exit.Unavailable, "its log says more", "%s: %s", c.Address, why)
	}
	// The text that gRPC adds to the error of the network does not help a user.
	if _, plain, ok := strings.Cut(why, "Error while dialing: "); ok {
		why = strings.TrimSuffix(plain, `"`)
	}
	return exit.New(exit.Unavailable, "is it running, and is that its address (--addr or "+addrVariable+")?",
		"no member answers at %s (%s)", strings.Join(addrs, ", "), why)
}

// withClient calls do with a client that bounds each request by --timeout. All requests together, and the
// printing of their answers, may take longer.
func (a *app) withClient(cmd *cobra.Command, do func(context.Context, *client.Client) error) error {
	c, err := a.connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	return do(cmd.Context(), c)
}

// admin does what withClient does, for the Admin service.
func (a *app) admin(cmd *cobra.Command, do func(context.Context, ringdv1.AdminClient) error) error {
	return a.withClient(cmd, func(ctx context.Context, c *client.Client) error { return do(ctx, c.Admin()) })
}

// completeTimeout bounds what pressing Tab waits for.
const completeTimeout = 2 * time.Second

// completeBucketTypes asks the cluster for the names of its bucket types.
func (a *app) completeBucketTypes(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	a.timeout = min(a.timeout, completeTimeout)
	var names []string
	err := a.admin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) error {
		all, err := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
		for _, t := range all.GetBucketTypes() {
			if strings.HasPrefix(t.GetName(), prefix) {
				names = append(names, t.GetName())
			}
		}
		return err
	})
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
