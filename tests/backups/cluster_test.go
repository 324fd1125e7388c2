//go:build nightly

package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
)

// cluster is a cluster that serves HTTP and Redis' clients, and that a test operates with ringctl.
type cluster struct {
	*harness
	*proctest.Cluster
	args []string // of each member
}

// startSource starts a cluster that backs itself up to a directory whenever it is asked to, and keeps all backups.
func startSource(t *testing.T) *cluster {
	location := filepath.Join(t.TempDir(), "backups")
	keyFile := filepath.Join(t.TempDir(), "key")
	h := &harness{t: t, programs: programsToTest(t, ""), place: []string{location, "--key-file", keyFile}}
	h.mustCtl(slices.Concat([]string{"backup", "init"}, h.place)...)
	c := h.startCluster(members, partitions, "--backup-to", location, "--backup-key-file", keyFile)
	c.administer("settings", "set", "backup_every", "0")
	return c
}

func (h *harness) startCluster(size, partitions int, args ...string) *cluster {
	c := &cluster{harness: h, Cluster: proctest.Of(h.t), args: args}
	for range size {
		c.addMember()
	}
	c.Bootstrap(partitions)
	return c
}

// addMember describes a further member, and does not start it.
func (c *cluster) addMember() *proctest.Process {
	host := proctest.RandomHost()
	m := proctest.New(c.t, fmt.Sprint("m", len(c.Members)), c.t.TempDir(), c.ringd(),
		proctest.Host(host), proctest.Args("--redis", host+":0"), proctest.Args(c.args...))
	c.Members = append(c.Members, m)
	return m
}

// running returns the addresses of the members that run.
func (c *cluster) running() (all []proctest.Endpoints) {
	for _, m := range c.Members {
		if m.Running() {
			all = append(all, m.At)
		}
	}
	return all
}

// restartKilled starts all killed members on their former ports.
func restartKilled(c *proctest.Cluster) {
	for _, m := range c.Members {
		if !m.Running() {
			m.Start("--listen", m.At.GRPC, "--gossip", m.At.Gossip, "--http", m.At.HTTP, "--redis="+m.At.Redis)
		}
	}
	c.WaitServing()
}

// addressed returns the arguments of ringctl for a command to this cluster.
func (c *cluster) addressed(args ...string) []string {
	return append([]string{"--addr", strings.Join(c.Addrs(), ",")}, args...)
}

// administer repeats a command of ringctl until it succeeds, because the cluster may have no leader. It returns the output.
func (c *cluster) administer(args ...string) (out []byte) {
	c.t.Helper()
	patiently.For(c.t, "ringctl to succeed", func(context.Context) (err error) {
		out, err = c.ctl(c.addressed(args...)...)
		if err != nil {
			c.t.Logf("repeating %.400v", err)
		}
		return err
	})
	return out
}

// backUp has the members make a backup.
func (c *cluster) backUp() (b *backup) {
	c.t.Helper()
	c.must(json.Unmarshal(c.administer("backup", "now", "-o", "json"), &b))
	var status struct {
		ClusterID string `json:"cluster_id"`
	}
	c.must(json.Unmarshal(c.administer("status", "-o", "json"), &status))
	b.Cluster = status.ClusterID
	return b
}

// restore restores a whole backup, which has to succeed at the first attempt. It returns ringctl's notes.
func (c *cluster) restore(b *backup, flags ...string) string {
	c.t.Helper()
	state := filepath.Join(c.t.TempDir(), "state")
	r := c.runCtl(slices.Concat(c.addressed("restore", "--from-cluster", b.Cluster, "--number", fmt.Sprint(b.Number), "--state", state), c.place, flags))
	if r.Err != nil {
		c.t.Fatalf("restoring %v %v: %v", b, flags, r.Err)
	}
	return r.Stderr
}
