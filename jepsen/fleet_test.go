package main

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

// The members of a fleet have one host name and one port. The port is free, because each host is new.
const (
	fleetName = "ringd.test"
	fleetPort = 7600
	fleetAddr = fleetName + ":7600"
)

// fleet is a set of members on hosts of their own, which expect three members. Their flags are the same, except for
// --name and --data-dir: the hosts share the machine's host name and file system.
type fleet struct {
	t       *testing.T
	members []*member
	outside *hosts.Host // for clients
	names   hosts.Names
}

// newFleet prepares n members with further arguments. It does not start them, and fleetName is not known yet.
func newFleet(t *testing.T, n int, args ...string) *fleet {
	_, on := newHosts(t, n+1)
	f := &fleet{t: t, outside: on[n], names: hosts.Names(t.TempDir())}
	f.publish()
	dir := t.TempDir()
	for i, h := range on[:n] {
		name := fmt.Sprint("m", i)
		p := proctest.New(t, name, filepath.Join(dir, name), proctest.Host("0.0.0.0"), proctest.Wrap(h.EnterWith(f.names)...),
			proctest.Args("--bootstrap-expect", "3", "--partitions", "16"), proctest.Args(args...))
		p.Port = fleetPort
		f.members = append(f.members, &member{Process: p, host: h, t: t})
	}
	return f
}

func (f *fleet) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// publish makes fleetName stand for the addresses of these members.
func (f *fleet) publish(members ...*member) {
	var ips []string
	for _, m := range members {
		ips = append(ips, m.host.IP)
	}
	f.check(f.names.Set(fleetName, ips...))
}

// move gives the members new addresses, each a prefix and a number, and publishes them.
func (f *fleet) move(prefix string, numbers ...int) {
	for i, m := range f.members {
		f.check(m.host.SetIP(fmt.Sprint(prefix, numbers[i])))
	}
	f.check(f.outside.SetIP(prefix + "200"))
	f.publish(f.members...)
}

func (f *fleet) launch() {
	for _, m := range f.members {
		m.Launch()
	}
}

func (f *fleet) kill() {
	for _, m := range f.members {
		m.Kill()
	}
}

// waitOneCluster waits until all members serve, see each other at their present addresses, and have a leader. It
// checks that they are in one cluster, whose id it returns, and that each of them can write to all owners.
func (f *fleet) waitOneCluster() string {
	f.t.Helper()
	var addrs, ids []string
	for _, m := range f.members {
		m.WaitServing()
		addrs = append(addrs, m.addr())
	}
	for _, m := range f.members {
		m.waitSeen(m.Name+" to see all members", func(s status) bool {
			ids = append(ids, s.ClusterID)
			return s.HasOwners && s.Leader != "" && s.alive() == len(addrs) && slices.Equal(s.addrs(), addrs)
		})
		m.waitSays(exitOK, "", "put", "b", m.Name, "v", "--overwrite", "--w", "all", "--sloppy=false")
	}
	if ids = slices.Compact(ids); len(ids) != 1 || ids[0] == "" {
		f.t.Fatalf("the members are in the clusters %q", ids)
	}
	return ids[0]
}

// addr returns the present address of a member of a fleet.
func (m *member) addr() string { return net.JoinHostPort(m.host.IP, fmt.Sprint(fleetPort)) }

// waitSays runs ringctl until it ends with the exit code, and its output contains text.
func (m *member) waitSays(want int, text string, args ...string) {
	m.t.Helper()
	wait.For(m.t, fmt.Sprintf("ringctl %q by %s", args, m.Name), func(context.Context) error {
		if code, out := m.ringctl(args...); code != want || !strings.Contains(string(out), text) {
			return fmt.Errorf("exit code %d\n%s", code, out)
		}
		return nil
	})
}

// waitLogs waits until the member's log contains text.
func (m *member) waitLogs(text string) {
	m.t.Helper()
	wait.For(m.t, "the log of "+m.Name, func(context.Context) error {
		if !strings.Contains(m.Log(), text) {
			return fmt.Errorf("it lacks %q", text)
		}
		return nil
	})
}
