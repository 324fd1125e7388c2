package onewriter

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/liveness"
	"github.com/ringd/ringd/jepsen/internal/slowlink"
)

// patientTimeout is the timeout of writes that must not fail. On slow disks, a transaction with a
// receipt may need more than the default.
const patientTimeout = 20 * time.Second

// hasDisks reports whether the members' disks can be made slow. That costs CPU time all through a
// run, so only every third seed has such disks, unless the user has asked for them.
func (r *clusterRun) hasDisks() bool {
	isOnByDefault := len(r.Faults) == 0 && r.Seed%3 == 0
	return r.Network != "" && (isOnByDefault || slices.Contains(r.Faults, "slow-disks"))
}

// mountDisk is the hook that puts a file system below a member's data directory.
func (r *clusterRun) mountDisk(_ context.Context, m *cluster.Member) (undo func() error, err error) {
	if !r.hasDisks() {
		return nil, nil
	}
	if _, err := faultfs.RemoveAbandoned(); err != nil {
		return nil, err
	}
	disk, err := faultfs.Mount(m.Dir, m.Dir+".disk")
	if err != nil {
		return nil, err
	}
	r.disks = append(r.disks, disk)
	return disk.Close, nil
}

func slowDisks(ctx context.Context, e *episode, meanwhile func()) error {
	for _, disk := range e.disks {
		heal, err := disk.Inject(faultfs.Fault{Ops: faultfs.Sync, Delay: liveness.SlowSync})
		if err != nil {
			return err
		}
		defer heal()
	}
	e.whileSlow(ctx, "disks", meanwhile)
	return nil
}

func narrowLinks(ctx context.Context, e *episode, meanwhile func()) error {
	var all []*hosts.Host
	for _, m := range e.members {
		all = append(all, m.Host)
	}
	f, err := e.cluster.Network().Slow(hosts.OneWay(all, all), slowlink.Shape{
		BytesPerSecond: liveness.NarrowBytesPerSecond,
	})
	if err != nil {
		return err
	}
	e.whileSlow(ctx, "links", meanwhile)
	return f.Heal()
}

// whileSlow writes, and then reads.
func (e *episode) whileSlow(ctx context.Context, what string, write func()) {
	e.recordEvent("all %s are slow", what)
	write()
	e.readAll(ctx, readPlan{gets: true, listings: 1})
	e.recordEvent("the %s are fast again", what)
}

// timeoutText returns the request's timeout as a parameter. It is empty for the default.
func (q *request) timeoutText() string {
	if q.timeout == 0 {
		return ""
	}
	return q.timeout.String()
}
