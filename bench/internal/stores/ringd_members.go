package stores

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"github.com/ringd/ringd/internal/testing/process"
)

// startsAtOnce is how many members start at the same time. They share the cores of one machine.
const startsAtOnce = 10

// Add starts n more members, and waits until they serve. It gives them no slots.
func (c *RingdCluster) Add(ctx context.Context, n int) error {
	had := len(c.Members)
	for i := had; i < had+n; i++ {
		name := fmt.Sprintf("m%d", i)
		m := &process.Process{Name: name, Dir: filepath.Join(c.dir, name), Program: c.config.Program, Host: "127.0.0.1", Wrap: c.config.Wrap, Args: c.args}
		if c.config.Zones > 0 {
			m.Args = append(slices.Clone(c.args), "--zone", fmt.Sprintf("z%d", i%c.config.Zones))
			// Connections come from 127.0.0.1, so none of them can take the port of a member whose zone is down.
			m.Host = fmt.Sprintf("127.0.%d.%d", 1+i/250, 1+i%250)
		}
		if i == 0 {
			m.Args = slices.Concat(m.Args, c.config.FirstArgs)
		}
		log, err := os.Create(m.Dir + ".log")
		if err != nil {
			return err
		}
		m.Output, c.logs, c.Members = log, append(c.logs, log), append(c.Members, m)
	}
	if had == 0 {
		if err := startAll(ctx, c.Members[:1], c.bootstrap); err != nil {
			return err
		}
	}
	return startAll(ctx, c.Members[max(had, 1):], func(m *process.Process) error { return m.Begin("--join", c.Members[0].At.GRPC) })
}

func (c *RingdCluster) bootstrap(m *process.Process) error {
	how := []string{"--bootstrap", "--replicas", strconv.Itoa(min(members, c.config.Members))}
	if c.config.Partitions > 0 {
		how = append(how, "--partitions", strconv.Itoa(c.config.Partitions))
	}
	return m.Begin(how...)
}

// Zone returns the members of one of RingdConfig.Zones.
func (c *RingdCluster) Zone(zone int) (in []*process.Process) {
	for i := zone; i < len(c.Members); i += c.config.Zones {
		in = append(in, c.Members[i])
	}
	return in
}

// Kill ends members at the same moment, as kill -9 does.
func Kill(all ...*process.Process) {
	var killing sync.WaitGroup
	for _, m := range all {
		killing.Go(m.Kill)
	}
	killing.Wait()
}

// StartAgain starts members that have ended on their former addresses, and waits until they serve.
func StartAgain(ctx context.Context, ended ...*process.Process) error {
	return startAll(ctx, ended, func(m *process.Process) error {
		return m.Begin("--listen", m.At.GRPC, "--gossip", m.At.Gossip, "--http", m.At.HTTP)
	})
}

func startAll(ctx context.Context, all []*process.Process, begin func(*process.Process) error) error {
	for group := range slices.Chunk(all, startsAtOnce) {
		for _, m := range group {
			if err := begin(m); err != nil {
				return err
			}
		}
		for _, m := range group {
			if err := m.Serving(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}
