package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/testing/process"
)

// A cluster is a set of members that are children of this program.
type cluster struct {
	config
	dir     string
	members []*process.Process
	client  *client.Client
	log     *os.File
	cgroup  string
	// site is the cluster that is linked to this one, or nil.
	site *cluster
}

// start starts n members of the given kind. The caller has to call close, also after an error.
func (c *cluster) start(ctx context.Context, kind string, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if c.log, err = os.Create(c.dir + ".log"); err != nil {
		return err
	}
	how := process.BootstrapArgs(min(n, 3), 16)
	for i := range n {
		name := fmt.Sprint("m", i)
		m := &process.Process{
			Name:    name,
			Dir:     filepath.Join(c.dir, name),
			Wrap:    []string{self},
			Program: kind,
			Host:    "127.0.0.1",
			Args:    []string{"--memory", "512MiB", "--redis", "127.0.0.1:0"},
			Output:  c.log,
		}
		if err := m.Begin(how...); err != nil {
			return err
		}
		c.members = append(c.members, m)
		if err := m.Serving(ctx); err != nil {
			return err
		}
		how = []string{"--join", c.members[0].At.GRPC}
	}
	if err := c.run(ctx, "commit --yes", "status --wait 1m"); err != nil {
		return err
	}
	c.client, err = client.Dial(ctx, c.members[0].At.GRPC)
	return err
}

// run runs commands of ringctl.
func (c *cluster) run(ctx context.Context, commands ...string) error {
	ringctl := process.Ctl{Program: c.ringctl, Flags: []string{"--addr", c.members[0].At.GRPC}}
	for _, command := range commands {
		if out, err := ringctl.Command(ctx, strings.Fields(command)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ringctl %s: %w: %s", command, err, out)
		}
	}
	return nil
}

func (c *cluster) limit() (err error) {
	var pids []int
	for _, m := range c.members {
		pids = append(pids, m.Pid())
	}
	c.cgroup, err = limitCPU(c.cores, pids)
	return err
}

// pause stops the last two members, or the only one, for the time d.
func (c *cluster) pause(ctx context.Context, d time.Duration) (err error) {
	paused := c.members[max(len(c.members)-2, 0):]
	for _, m := range paused {
		err = errors.Join(err, m.Pause())
	}
	clock.Sleep(ctx, d)
	for _, m := range paused {
		err = errors.Join(err, m.Resume())
	}
	return err
}

// cpuSeconds returns the CPU time that all members have used.
func (c *cluster) cpuSeconds() (sum float64, _ error) {
	for _, m := range c.members {
		used, err := process.CPU(m.Pid())
		if err != nil {
			return 0, err
		}
		sum += used.Seconds()
	}
	return sum, nil
}

// metric returns the sum of a metric over all members.
func (c *cluster) metric(ctx context.Context, name string) (sum int, _ error) {
	for _, m := range c.members {
		n, err := process.Metric(ctx, m.At.HTTP, name)
		if err != nil {
			return 0, err
		}
		sum += int(n)
	}
	return sum, nil
}

// close ends the members, and removes all but their log.
func (c *cluster) close() {
	if c.site != nil {
		c.site.close()
	}
	if c.client != nil {
		_ = c.client.Close()
	}
	for _, m := range c.members {
		m.Kill()
	}
	if c.cgroup != "" {
		_ = os.Remove(c.cgroup)
	}
	_ = c.log.Close()
	_ = os.RemoveAll(c.dir)
}
