package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/homedir"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/member"
)

// devConfig configures the local cluster that "ringd dev" runs.
type devConfig struct {
	nodes      int
	sites      int
	dir        string
	basePort   int
	partitions int
	replicas   int
	noRestart  bool
	useTLS     bool
	tls        devTLS
	printsJSON bool
	temporary  bool
	// earlier has the addresses that the members had before a reset, by their paths. It is nil without --temporary.
	earlier map[string]member.Endpoints
}

const (
	// devNodesMax keeps a typo from starting hundreds of processes.
	devNodesMax = 32
	// devReadyWithin is the base timeout for all members to join and be assigned partitions. It grows
	// by devReadyEach per member, because the members share the machine's cores.
	devReadyWithin = 2 * time.Minute
	devReadyEach   = 15 * time.Second
	// portsPerMember is the size of each member's port range: gRPC, gossip, HTTP, Redis, Sentinel, and
	// spare ports.
	portsPerMember = 10
)

func dev() *cobra.Command {
	var c devConfig
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster on this machine, as child processes",
		Long: `dev starts members as child processes on 127.0.0.1, joins them, gives them the
partitions, and prints a line that begins with "ready" and then their addresses,
once all of them serve. A second cluster needs its own --dir and --base-port.
Member i, from 0, listens on base-port + 10*i for gRPC, one above for gossip, two
above for HTTP, three above for Redis' clients, and four above for those of Redis
Sentinel; base-port 0 takes free ports. What they store is kept in --dir
and is there again at the next run; members that are new then own nothing until
ringctl join and commit. A member that dies is started again after a second, but
if the first start fails, all end. Ctrl-C stops all. The members share the memory
that one member gets by default, unless RINGD_MEMORY names the memory of each.

With --tls, the members use TLS, and a new cluster has accounts. The CA, the
certificates and the password of the user admin are in certs/ below --dir. After
the "ready" line, dev prints a ringctl command that logs in as admin.

With --sites, dev starts several clusters of --nodes members each. They are named
site1, site2 and so on, and share the default bucket type. The ports of each follow
those of the one before. After the "ready" line, dev prints a ringctl command for each,
in that order. A site dials the earlier ones, so run "ringctl site verify" at the last.

With --json, dev also prints a line of JSON with all addresses of each member.

With --temporary, which is for tests, dev needs no --dir. It ends when its standard
input does, and removes its data. For each line of input, it starts again with empty
members at the same addresses, and prints "ready" again.`,
		Example: `  ringd dev --nodes 3 --dir ./dev --base-port 7600
  ringd dev --sites 2 --dir ./dev`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.validate(); err != nil {
				return err
			}
			if c.temporary {
				return runTemporary(cmd.Context(), c, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			return runDev(cmd.Context(), c, nil, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := cmd.Flags()
	f.IntVar(&c.nodes, "nodes", 3, "number of members")
	f.IntVar(&c.sites, "sites", 1, "number of clusters, which are linked with each other")
	f.StringVar(&c.dir, "dir", "", "directory of the members' data (required without --temporary)")
	f.IntVar(&c.basePort, "base-port", 7600, "first port; 0 takes free ones")
	f.IntVar(&c.partitions, "partitions", 0, "number of partitions of a new cluster (default 256)")
	f.IntVar(&c.replicas, "replicas", 0,
		"members that hold each partition of a new cluster (default 3, or --nodes if that is less)")
	f.BoolVar(&c.noRestart, "no-restart", false, "don't restart a member that died")
	f.BoolVar(&c.useTLS, "tls", false, "make certificates, and use TLS and accounts")
	f.BoolVar(&c.printsJSON, "json", false, "also print all addresses, as one line of JSON")
	f.BoolVar(&c.temporary, "temporary", false, "keep no data, and end when the standard input does")
	return cmd
}

func (c *devConfig) validate() error {
	switch {
	case c.temporary && c.dir != "":
		return fmt.Errorf("--temporary keeps no data: leave out --dir")
	case c.dir == "" && !c.temporary:
		return fmt.Errorf("--dir is missing: name a directory for the members' data")
	case c.nodes < 1 || c.nodes > devNodesMax:
		return fmt.Errorf("--nodes is %d: use 1 to %d", c.nodes, devNodesMax)
	case c.sites < 1 || c.sites > devNodesMax/c.nodes:
		return fmt.Errorf("--sites is %d: use 1 to %d when --nodes is %d", c.sites, devNodesMax/c.nodes, c.nodes)
	case c.basePort < 0 || c.basePort > 65535-portsPerMember*c.members():
		return fmt.Errorf("--base-port is %d: use 0 to pick free ports, or 1 to %d to leave enough ports for %d members",
			c.basePort, 65535-portsPerMember*c.members(), c.members())
	}
	if !c.temporary {
		var err error
		c.dir, err = homedir.Resolve(c.dir, homedir.Of(os.Getenv))
		if err != nil {
			return fmt.Errorf("--dir %w", err)
		}
	}
	if c.partitions == 0 {
		c.partitions = 256
	}
	if c.replicas == 0 {
		c.replicas = min(3, c.nodes)
	}
	return nil
}

// members returns the number of members of all sites.
func (c *devConfig) members() int { return c.sites * c.nodes }

// runDev runs the clusters until ctx ends, or they are ready and resets has a value. With
// --no-restart, members that end are not started again.
func runDev(ctx context.Context, c devConfig, resets <-chan struct{}, stdout, stderr io.Writer) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding this program: %w", err)
	}
	lock, err := c.prepare()
	if err != nil {
		return err
	}
	defer lock.Close()
	if c.useTLS {
		c.tls, err = prepareDevTLS(c.dir)
		if err != nil {
			return fmt.Errorf("--tls: %w", err)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	logs := &lineWriter{to: stderr}
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	ready, stop := context.WithTimeout(ctx, devReadyWithin+time.Duration(c.members())*devReadyEach)
	defer stop()
	sites, err := startSites(ready, c, func(m *memberProcess) {
		m.program = self
		m.logs = logs
		running.Go(func() { m.supervise(ctx) })
	})
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	text := readyText(sites)
	if c.printsJSON || c.temporary {
		members, err := addressesOf(sites)
		if err != nil {
			return err
		}
		if c.printsJSON {
			text += addressesLine(members)
		}
		c.remember(members)
	}
	// Use a single write, so that log lines on the same terminal can't interleave with it.
	if _, err := fmt.Fprint(stdout, text); err != nil && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	select {
	case <-ctx.Done():
	case <-resets:
	}
	return nil
}

// startSites starts the clusters one after another, and sets up replication between them. The
// launch function must run a member in the background.
func startSites(ctx context.Context, c devConfig, launch func(*memberProcess)) (sites []*devSite, err error) {
	config := client.DefaultConfig()
	config.TLSDir = c.tls.adminDir
	config.RingRefresh = time.Second // refresh often: the client can only reach members that are in its ring
	var hashSeed uint64
	for i := range c.sites {
		s := &devSite{devConfig: c, index: i, hashSeed: hashSeed}
		if err := s.startMembers(ctx, launch); err != nil {
			return nil, err
		}
		s.client, err = client.DialConfig(ctx, config, s.addrs...)
		if err != nil {
			return nil, fmt.Errorf("reaching the members: %w", err)
		}
		defer s.client.Close()
		if err := awaitReady(ctx, s.client, c.nodes); err != nil {
			return nil, err
		}
		ring, err := s.client.Admin().Ring(ctx, new(ringdv1.RingRequest))
		if err != nil {
			return nil, err
		}
		sites = append(sites, s)
		hashSeed = ring.Seed
	}
	return sites, linkAll(ctx, sites)
}

// startMembers launches the site's members, and waits until all of them are serving.
func (s *devSite) startMembers(ctx context.Context, launch func(*memberProcess)) (err error) {
	children := make([]*memberProcess, s.nodes)
	first := s.address(0, 0)
	// The other members join through the first member. Wait until it serves in two cases:
	//   - With --base-port 0, its address is unknown until then.
	//   - In a new cluster, the others could join an unrelated cluster that took the port first.
	awaitsFirst := s.basePort == 0 || s.isNew()
	for i := range children {
		children[i] = s.newChild(i)
		if i > 0 {
			children[i].join = first
		}
		launch(children[i])
		if i == 0 && awaitsFirst {
			if first, err = children[0].address(ctx); err != nil {
				return err
			}
		}
	}
	s.addrs = make([]string, len(children))
	for i, m := range children {
		s.addrs[i], err = m.address(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// memberProcess is one member and the process that it runs in.
type memberProcess struct {
	program   string
	args      []string
	name      string
	dir       string
	join      string
	redis     string
	sentinel  string
	noRestart bool
	temporary bool // its data is not kept, so it need not stop cleanly
	logs      *lineWriter
	failed    chan error // receives the error if the first start fails
}

func (s *devSite) newChild(i int) *memberProcess {
	name := s.memberPath(i)
	dir := filepath.Join(s.dir, name)
	args := []string{
		"--data-dir", dir, "--name", filepath.Base(name), "--listen", s.address(i, 0), "--gossip",
		s.address(i, 1), "--http", s.address(i, 2),
	}
	args = append(args, s.tls.args()...)
	if os.Getenv("RINGD_MEMORY") == "" {
		args = append(args, "--memory",
			strconv.FormatInt(max(memory.OfMachine().Default()/int64(s.members()), memory.Min), 10))
	}
	if i == 0 {
		args = append(args, "--bootstrap", "--partitions", strconv.Itoa(s.partitions),
			"--replicas", strconv.Itoa(s.replicas))
	}
	if s.hashSeed != 0 {
		args = append(args, "--hash-seed", strconv.FormatUint(s.hashSeed, 10))
	}
	return &memberProcess{
		args:      args,
		name:      name,
		dir:       dir,
		redis:     s.address(i, 3),
		sentinel:  s.address(i, 4),
		noRestart: s.noRestart,
		temporary: s.temporary,
		failed:    make(chan error, 1),
	}
}

// address returns a listen address of member i. The service argument is the offset into the
// member's port range: 0 for gRPC, 1 for gossip, and so on.
func (s *devSite) address(i, service int) string {
	if at, ok := s.earlier[s.memberPath(i)]; ok {
		return []string{at.GRPC, at.Gossip, at.HTTP, at.Redis, at.RedisSentinel}[service]
	}
	port := 0
	if s.basePort > 0 {
		port = s.basePort + portsPerMember*(s.index*s.nodes+i) + service
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}
