// Package cluster runs the members that a run breaks. They are real ringd processes, each in a network
// namespace or on an address of loopback. Package process starts and stops them. This package adds
// what faults need: hosts, hooks, changes of the topology, and a record of the members that died.
//
// Faults claim the members that they stop or start, so that no fault starts a member which another one
// has killed.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/workload"
)

// Config describes a cluster.
type Config struct {
	Program string // path of ringd
	Ringctl string // path of ringctl, for CtlAt
	Data    string // directory of the members' data directories
	Logs    string // directory of the members' logs
	// Network has a host for each member. If it is nil, the members are on loopback.
	Network *hosts.Network
	// FirstAddress keeps the clusters of one process apart on loopback. The members get the
	// addresses after it, up to 254.
	FirstAddress int
	// Members is how many members the cluster begins with. Replicas is how many owners a partition has.
	Members, Replicas, Partitions int
	// Args are arguments for every start of every member.
	Args []string
	// IsSlow is set if disks or links will be slow.
	IsSlow bool
	// Hooks prepare each member before its first start, one after the other.
	Hooks []Hook
	// Since returns the time since the run began.
	Since func() time.Duration
}

// DefaultConfig has five members. So a majority is left when two are broken, and there are members
// that own nothing of a key.
func DefaultConfig() Config {
	return Config{Members: 5, Replicas: 3, Partitions: 32}
}

// Hook prepares a member for faults that need something from the start, such as a file system below
// the data directory. It may change Dir and Program, and add to Args and Wrap. The function that it
// returns, if not nil, undoes that after the member has ended permanently.
type Hook func(ctx context.Context, m *Member) (undo func() error, err error)

// Cluster is a set of members. Several goroutines may use it.
type Cluster struct {
	config Config

	// Order of locks: a member's mu comes before this one.
	mu struct {
		sync.Mutex
		members []*Member     // including removed members
		clients []*hosts.Host // the hosts of client processes
		undo    []func() error
		died    []string
	}
	// dataLossPermit is held by a fault that destroys data. Two at the same time could destroy the last copy.
	dataLossPermit chan struct{}
	// growing is held while a member is added. It is locked before mu.
	growing sync.Mutex
	// changes is held while a change of members is staged and committed.
	changes sync.Mutex
}

// New returns a cluster. Start starts its members.
func New(config Config) *Cluster {
	return &Cluster{config: config, dataLossPermit: make(chan struct{}, 1)}
}

// Network returns the network of the members' hosts, or nil on loopback.
func (c *Cluster) Network() *hosts.Network { return c.config.Network }

// Since returns the time since the run began.
func (c *Cluster) Since() time.Duration { return c.config.Since() }

// Data returns a directory for copies that faults make of other directories.
func (c *Cluster) Data() string { return c.config.Data }

// CtlAt returns a ringctl that asks the member at addr.
func (c *Cluster) CtlAt(addr string) process.Ctl {
	return process.IsolatedCtl(c.config.Ringctl, c.config.Data, "--addr", addr)
}

// Start starts the members and assigns the partitions to them.
func (c *Cluster) Start(ctx context.Context) error {
	for i := range c.config.Members {
		m, err := c.AddStopped(ctx)
		if err != nil {
			return err
		}
		args := process.BootstrapArgs(c.config.Replicas, c.config.Partitions)
		if i > 0 {
			args = c.JoinArgs(m)
		}
		if err := m.Start(ctx, args...); err != nil {
			return err
		}
	}
	if err := c.commitFirst(ctx); err != nil {
		return err
	}
	return c.WaitServing(ctx)
}

// Add starts one more member. It joins and owns nothing yet.
func (c *Cluster) Add(ctx context.Context) (*Member, error) {
	m, err := c.AddStopped(ctx)
	if err != nil {
		return nil, err
	}
	return m, m.Start(ctx, c.JoinArgs(m)...)
}

// AddClaimed is Add for a member that is claimed from its start, so that no other fault touches it.
func (c *Cluster) AddClaimed(ctx context.Context) (*Member, error) {
	m, err := c.AddStopped(ctx)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	m.mu.claimed = true
	m.mu.Unlock()
	return m, m.Start(ctx, c.JoinArgs(m)...)
}

// AddStopped prepares one more member, which is not started yet.
func (c *Cluster) AddStopped(ctx context.Context) (*Member, error) {
	c.growing.Lock()
	defer c.growing.Unlock()
	n := len(c.all())
	name := fmt.Sprintf("m%d", n)
	m := &Member{c: c, Process: process.Process{
		Name:    name,
		Dir:     filepath.Join(c.config.Data, name),
		Program: c.config.Program,
		Host:    loopback(c.config.FirstAddress + n),
		Port:    port,
		Args:    append([]string{"--insecure"}, c.config.Args...),
	}}
	var err error
	if c.config.Network != nil {
		m.Host, err = c.config.Network.AddHost()
		if err != nil {
			return nil, err
		}
		m.Process.Host = m.Host.IP
		m.Wrap = m.Host.Enter()
	}
	if err := errors.Join(os.MkdirAll(c.config.Logs, 0o755), os.MkdirAll(m.Dir, 0o755)); err != nil {
		return nil, err
	}
	m.log, err = os.OpenFile(filepath.Join(c.config.Logs, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	m.Output = m.log
	for _, hook := range c.config.Hooks {
		undo, err := hook(ctx, m)
		if undo != nil {
			c.mu.Lock()
			c.mu.undo = append(c.mu.undo, undo)
			c.mu.Unlock()
		}
		if err != nil {
			return nil, errors.Join(err, m.log.Close())
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.members = append(c.mu.members, m)
	return m, nil
}

// loopback returns a member's address in 127.0.0.0/8. It contains the process id, so that runs of
// different processes don't use the same addresses.
func loopback(member int) string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d", 1+(pid>>8)%254, pid%256, member+1)
}

// JoinArgs returns the arguments that tell a member where the others served last.
func (c *Cluster) JoinArgs(m *Member) []string {
	var args []string
	for _, o := range c.Members() {
		if o == m {
			continue
		}
		o.mu.Lock()
		if o.mu.at != "" {
			args = append(args, "--join", o.mu.at)
		}
		o.mu.Unlock()
	}
	return args
}

func (c *Cluster) all() []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.mu.members)
}

// Members returns the members that have served once and belong to the cluster, whether they run now or
// not.
func (c *Cluster) Members() []*Member {
	return slices.DeleteFunc(c.all(), func(m *Member) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.mu.gone || m.mu.conn == nil
	})
}

// Clients returns the members that clients may ask: all that run, also those that were removed and run
// on. If none runs, it returns all, because a client has to ask somebody.
func (c *Cluster) Clients() []workload.Member {
	var up, all []workload.Member
	for _, m := range c.all() {
		w, ok := m.client()
		if !ok {
			continue
		}
		all = append(all, w)
		if m.Running() {
			up = append(up, w)
		}
	}
	if len(up) == 0 {
		return all
	}
	return up
}

// AddClientHost adds a host for a client that is a process. It returns the beginning of a command
// line that runs a program there, which is empty on loopback.
func (c *Cluster) AddClientHost() ([]string, error) {
	if c.config.Network == nil {
		return nil, nil
	}
	h, err := c.config.Network.AddHost()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.clients = append(c.mu.clients, h)
	return h.Enter(), nil
}

// ClientHosts returns the hosts that AddClientHost has added.
func (c *Cluster) ClientHosts() []*hosts.Host {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.mu.clients)
}

// Claim claims up to n random members that run and that no other fault has claimed. The caller
// releases them.
func (c *Cluster) Claim(rng *rand.Rand, n int) []*Member {
	members := c.Members()
	rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	var claimed []*Member
	for _, m := range members {
		if len(claimed) == n {
			break
		}
		m.mu.Lock()
		if !m.mu.claimed && m.Running() {
			m.mu.claimed = true
			claimed = append(claimed, m)
		}
		m.mu.Unlock()
	}
	return claimed
}

// Release ends the claim of members.
func (c *Cluster) Release(members ...*Member) {
	for _, m := range members {
		m.mu.Lock()
		m.mu.claimed = false
		m.mu.Unlock()
	}
}

// Together calls do for all the members at the same time, and waits for the calls.
func Together(members []*Member, do func(*Member) error) error {
	errs := make([]error, len(members))
	var running sync.WaitGroup
	for i, m := range members {
		running.Go(func() { errs[i] = do(m) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// Alone waits until no other fault destroys data, and keeps others from doing so until release is
// called. release must be called once.
func (c *Cluster) Alone(ctx context.Context) (release func(), err error) {
	select {
	case c.dataLossPermit <- struct{}{}:
		return func() { <-c.dataLossPermit }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting for another fault that destroys data: %w", ctx.Err())
	}
}

// Died returns which members ended by themselves, when, and how.
func (c *Cluster) Died() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.mu.died)
}

func (c *Cluster) noteDeath(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.died = append(c.mu.died, text)
}

// Close kills all members and undoes what the hooks did.
func (c *Cluster) Close() error {
	var errs []error
	for _, m := range c.all() {
		m.Kill()
		m.mu.Lock()
		if m.mu.conn != nil {
			errs = append(errs, m.mu.conn.Close())
		}
		m.mu.Unlock()
		errs = append(errs, m.log.Close())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, undo := range slices.Backward(c.mu.undo) {
		errs = append(errs, undo())
	}
	return errors.Join(errs...)
}
