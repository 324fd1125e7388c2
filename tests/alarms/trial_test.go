package alarms

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/faultfs"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// partitions is small, so that many clusters can run at once.
const partitions = 8

// trial is one run of a scenario.
type trial struct {
	*testing.T
	*proctest.Cluster
	// patience is the --alarm-patience of members that start from now on.
	patience float64
	client   *client.Client
	// monitors has a connection for each address that was asked.
	monitors map[string]ringdv1.MonitorClient
	rows     []row
	// followed names the alarms whose advice the scenario has typed.
	followed []string
}

// flags returns the flags that all members need.
func (t *trial) flags() proctest.Option {
	return proctest.Args("--alarm-patience", fmt.Sprint(t.patience))
}

// start starts a cluster of n members, named m0, m1 and so on. Each partition has up to three copies.
func (t *trial) start(n int, options ...proctest.Option) {
	t.Helper()
	t.Cluster = proctest.StartPartitioned(t.T, n, partitions, append(options, t.flags())...)
	t.client = t.Client()
}

// startOnFaultyDisk does what start does, and returns the file system of the last member's data directory.
func (t *trial) startOnFaultyDisk(n int, options ...proctest.Option) *faultfs.FS {
	t.Helper()
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Geteuid() != 0 {
		t.Skip("a faulty disk needs root and /dev/fuse")
	}
	dir := t.TempDir()
	disk, err := faultfs.Mount(dir, t.TempDir())
	if err != nil {
		t.Skipf("a faulty disk needs FUSE: %v", err)
	}
	t.Cleanup(func() {
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	})
	t.start(n, append(options, only(n-1, func(p *proctest.Process) { p.Dir = dir }))...)
	return disk
}

// only applies options to the member with the index i.
func only(i int, options ...proctest.Option) proctest.Option {
	return func(p *proctest.Process) {
		if p.Name == fmt.Sprint("m", i) {
			for _, o := range options {
				o(p)
			}
		}
	}
}

func (t *trial) firstRunning() *proctest.Process {
	return t.Members[slices.IndexFunc(t.Members, (*proctest.Process).Running)]
}

// monitor returns the Monitor service of the first member that runs.
func (t *trial) monitor() ringdv1.MonitorClient {
	m := t.firstRunning()
	if t.monitors == nil {
		t.monitors = make(map[string]ringdv1.MonitorClient)
	}
	if t.monitors[m.At.GRPC] == nil {
		t.monitors[m.At.GRPC] = ringdv1.NewMonitorClient(proctest.Conn(t.T, m))
	}
	return t.monitors[m.At.GRPC]
}

// member returns the member with the given name.
func (t *trial) member(name string) *proctest.Process {
	return t.Members[slices.IndexFunc(t.Members, func(p *proctest.Process) bool { return p.Name == name })]
}

// set changes a setting of the cluster.
func (t *trial) set(name, value string) {
	t.Helper()
	wait.For(t.T, "the setting "+name, func(ctx context.Context) error {
		_, err := t.client.Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: map[string]string{name: value}})
		return err
	})
}

// put writes a key of the bucket that all scenarios use.
func (t *trial) put(key string, value []byte, options ...client.PutOption) {
	t.Helper()
	_, err := t.client.Bucket(bucket).Put(within(t.T), key, value, options...)
	check(t.T, err)
}

// locate returns the partition of a key, and the members that its indexes refer to.
func (t *trial) locate(key *ringdv1.Key) (*ringdv1.RingResponse_Partition, []*ringdv1.Member) {
	t.Helper()
	ring, err := t.client.Admin().Ring(within(t.T), &ringdv1.RingRequest{Key: key})
	check(t.T, err)
	return ring.Rows[0], ring.Members
}

// keysIn returns n keys of one partition.
func (t *trial) keysIn(partition uint32, n int) (keys []*ringdv1.Key) {
	for i := 0; len(keys) < n; i++ {
		if p, _ := t.locate(keyOf(i)); p.Id == partition {
			keys = append(keys, keyOf(i))
		}
	}
	return keys
}

const bucket = "b"

// keyOf returns a key of the bucket that all scenarios use. Its name is the printed form of name.
func keyOf(name any) *ringdv1.Key {
	return &ringdv1.Key{Bucket: []byte(bucket), Key: fmt.Append(nil, name)}
}
