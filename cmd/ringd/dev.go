package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/homedir"
	"github.com/ringd/ringd/internal/base/memory"
)

// devConfig configures a cluster on this machine.
type devConfig struct {
	nodes      int
	dir        string
	basePort   int
	partitions int
	replicas   int
	noRestart  bool
	useTLS     bool
	tls        devTLS
}

const (
	// devNodesMax keeps a typing error from starting hundreds of processes.
	devNodesMax = 32
	// devReadyWithin bounds the time until all members have joined and own slots. Each member adds devReadyEach,
	// because all share the machine's cores.
	devReadyWithin = 2 * time.Minute
	devReadyEach   = 15 * time.Second
	// portsPerMember: gRPC, gossip, HTTP, Redis, Sentinel, and room.
	portsPerMember = 10
)

func dev() *cobra.Command {
	var c devConfig
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster on this machine, as child processes",
		Long: `dev starts members as child processes on 127.0.0.1, joins them, gives them the
partitions, and prints a line that begins with "ready" and then their addresses.
Member i, from 0, listens on base-port + 10*i for gRPC, one above for gossip, two
above for HTTP, three above for Redis' clients, and four above for those of Redis
Sentinel; base-port 0 takes free ports. What they store is kept in --dir
and is there again at the next run; members that are new then own nothing until
ringctl join and commit. A member that dies is started again after a second, but
if the first start fails, all end. Ctrl-C stops all. The members share the memory
that one member gets by default, unless RINGD_MEMORY names the memory of each.

With --tls, the members use TLS, and a new cluster has accounts. The CA, the
certificates and the password of the user admin are in certs/ below --dir. After
the "ready" line, dev prints a ringctl command that logs in as admin.`,
		Example: `  ringd dev --nodes 3 --dir ./dev --base-port 7600`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.validate(); err != nil {
				return err
			}
			return runDev(cmd.Context(), c, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := cmd.Flags()
	f.IntVar(&c.nodes, "nodes", 3, "number of members")
	f.StringVar(&c.dir, "dir", "", "directory of the members' data (required)")
	f.IntVar(&c.basePort, "base-port", 7600, "first port; 0 takes free ones")
	f.IntVar(&c.partitions, "partitions", 0, "number of partitions of a new cluster (default 256)")
	f.IntVar(&c.replicas, "replicas", 0, "members that hold each partition of a new cluster (default 3, or --nodes if that is less)")
	f.BoolVar(&c.noRestart, "no-restart", false, "leave a member that died as it is")
	f.BoolVar(&c.useTLS, "tls", false, "make certificates, and use TLS and accounts")
	return cmd
}

func (c *devConfig) validate() error {
	switch {
	case c.dir == "":
		return fmt.Errorf("--dir is missing: name a directory for the members' data")
	case c.nodes < 1 || c.nodes > devNodesMax:
		return fmt.Errorf("--nodes is %d: use 1 to %d", c.nodes, devNodesMax)
	case c.basePort < 0 || c.basePort > 65535-portsPerMember*c.nodes:
		return fmt.Errorf("--base-port is %d: use 0, or 1 to %d for %d members", c.basePort, 65535-portsPerMember*c.nodes, c.nodes)
	}
	var err error
	if c.dir, err = homedir.Resolve(c.dir, homedir.Of(os.Getenv)); err != nil {
		return fmt.Errorf("--dir %w", err)
	}
	if c.partitions == 0 {
		c.partitions = 256
	}
	if c.replicas == 0 {
		c.replicas = min(3, c.nodes)
	}
	return nil
}

// runDev runs the cluster until ctx ends. With --no-restart, members that end are not started again.
func runDev(ctx context.Context, c devConfig, stdout, stderr io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding this program: %w", err)
	}
	if c.useTLS {
		if c.tls, err = prepareDevTLS(c.dir); err != nil {
			return fmt.Errorf("--tls: %w", err)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	logs := &lineWriter{to: stderr}
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	ready, stop := context.WithTimeout(ctx, devReadyWithin+time.Duration(c.nodes)*devReadyEach)
	defer stop()
	children := make([]*child, c.nodes)
	first := c.address(0, 0)
	for i := range children {
		children[i] = newChild(self, c, i, logs)
		if i > 0 {
			children[i].join = first
		}
		running.Go(func() { children[i].supervise(ctx) })
		if i == 0 && c.basePort == 0 {
			// The other members need its address to join.
			if first, err = children[0].address(ready); err != nil {
				return err
			}
		}
	}
	addrs := make([]string, len(children))
	for i, m := range children {
		if addrs[i], err = m.address(ready); err != nil {
			return err
		}
	}
	if err := commitDev(ready, addrs, c.nodes, c.tls.adminDir); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	// This is a single write, since the log may go to the same place.
	fmt.Fprintf(stdout, "ready: %d members %s\n%s", c.nodes, strings.Join(addrs, " "), c.tls.command(addrs[0]))
	<-ctx.Done()
	return nil
}

// commitDev waits until all members have joined, and assigns the partitions to them if these have no owners
// yet.
func commitDev(ctx context.Context, addrs []string, nodes int, tlsDir string) error {
	config := client.DefaultConfig()
	config.TLSDir = tlsDir
	c, err := client.DialConfig(ctx, config, addrs...)
	if err != nil {
		return fmt.Errorf("reaching the members: %w", err)
	}
	defer c.Close()
	return waitCommitted(ctx, c, nodes)
}

// child is one member and the process that it runs in.
type child struct {
	program   string
	args      []string
	name      string
	dir       string
	join      string
	noRestart bool
	logs      *lineWriter
	failed    chan error // why it never came up
}

func newChild(program string, c devConfig, i int, logs *lineWriter) *child {
	name := "n" + strconv.Itoa(i)
	dir := filepath.Join(c.dir, name)
	args := []string{
		"--data-dir", dir, "--name", name, "--listen", c.address(i, 0), "--gossip", c.address(i, 1), "--http", c.address(i, 2),
		"--redis", c.address(i, 3), "--redis-sentinel", c.address(i, 4),
	}
	args = append(args, c.tls.args()...)
	if os.Getenv("RINGD_MEMORY") == "" {
		args = append(args, "--memory", strconv.FormatInt(max(memory.OfMachine().Default()/int64(c.nodes), memory.Min), 10))
	}
	if i == 0 {
		args = append(args, "--bootstrap", "--partitions", strconv.Itoa(c.partitions), "--replicas", strconv.Itoa(c.replicas))
	}
	return &child{program: program, args: args, name: name, dir: dir, noRestart: c.noRestart, logs: logs, failed: make(chan error, 1)}
}

// address returns the address at which member i listens for one of its services.
func (c *devConfig) address(i, service int) string {
	port := 0
	if c.basePort > 0 {
		port = c.basePort + portsPerMember*i + service
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}
