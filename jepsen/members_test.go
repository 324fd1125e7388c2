package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

func TestMain(m *testing.M) {
	if os.Getenv(visitorVariable) != "" {
		visit()
		return
	}
	proctest.Main(m)
}

// The exit codes of ringctl. "ringctl help exit-codes" explains them.
const (
	exitOK          = 0
	exitUnknown     = 4
	exitUnavailable = 5
	exitSiblings    = 7
	exitDenied      = 8
)

// callWithin limits one call of ringctl. It is more than the limit that ringctl has itself.
const callWithin = 30 * time.Second

// member is a ringd process on a host of its own.
type member struct {
	*proctest.Process
	host *hosts.Host
	t    testing.TB
	// connect has the flags with which ringctl connects. By default, they name the member's address.
	connect []string
}

// newHosts makes hosts, and removes them at the end of the test. It skips the test where hosts can't
// be made.
func newHosts(t testing.TB, n int) (*hosts.Network, []*hosts.Host) {
	t.Helper()
	if err := hosts.Available(); err != nil {
		t.Skip(err)
	}
	net, err := hosts.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := net.Close(); err != nil {
			t.Error(err)
		}
	})
	list := make([]*hosts.Host, n)
	for i := range list {
		if list[i], err = net.AddHost(); err != nil {
			t.Fatal(err)
		}
	}
	return net, list
}

// startCluster starts a member on each host and assigns the partitions, each with three owners.
func startCluster(t testing.TB, on []*hosts.Host) []*member {
	t.Helper()
	dir := t.TempDir()
	var members []*member
	for i, h := range on {
		name := fmt.Sprintf("m%d", i)
		m := &member{host: h, t: t, Process: proctest.New(t, name, filepath.Join(dir, name),
			proctest.Host(h.IP), proctest.Wrap(h.Enter()...), proctest.Args("--insecure"))}
		if i == 0 {
			m.Start(process.BootstrapArgs(3, 64)...)
		} else {
			m.Start("--join", members[0].At.GRPC)
		}
		members = append(members, m)
	}
	members[0].waitSeen("all members to be known", func(s status) bool { return len(s.Members) == len(members) })
	members[0].waitSays(exitOK, "", "commit", "--yes")
	waitWhole(members)
	return members
}

// waitWhole waits until every member knows the owners and sees all others.
func waitWhole(members []*member) {
	for _, m := range members {
		m.waitSeen(m.Name+" to serve and see the others", func(s status) bool {
			return s.HasOwners && s.alive() == len(members)
		})
	}
}

// status has the fields of "ringctl status -o json" that the tests need.
type status struct {
	ClusterID string `json:"cluster_id"`
	Leader    string `json:"leader"`
	HasOwners bool   `json:"has_owners"`
	Members   []struct {
		Name     string `json:"name"`
		GRPC     string `json:"grpc_address"`
		Liveness string `json:"liveness"`
	} `json:"members"`
}

// addrs returns the members' addresses, in the order of their names.
func (s status) addrs() []string {
	var addrs []string
	for _, m := range s.Members {
		addrs = append(addrs, m.GRPC)
	}
	return addrs
}

func (s status) alive() int {
	n := 0
	for _, m := range s.Members {
		if m.Liveness == "ALIVE" {
			n++
		}
	}
	return n
}

func (m *member) waitSeen(what string, seen func(status) bool) {
	m.t.Helper()
	wait.For(m.t, what, func(context.Context) error {
		code, out := m.ringctl("status", "-o", "json")
		if code != exitOK {
			return fmt.Errorf("exit code %d\n%s", code, out)
		}
		var s status
		if err := json.Unmarshal(out, &s); err != nil {
			return err
		}
		if !seen(s) {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
}

// ringctl runs ringctl on the member's host, and tells it of this member only. It returns the exit
// code and the output. If ringctl hangs, the test fails.
func (m *member) ringctl(args ...string) (int, []byte) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), callWithin)
	defer cancel()
	connect := m.connect
	if connect == nil {
		connect = []string{"--addr", m.At.GRPC}
	}
	ringctl := proctest.NewCtl(m.t, connect...)
	ringctl.Wrap = m.Wrap
	r := ringctl.Run(ctx, args...)
	if r.Code < 0 {
		m.t.Fatalf("ringctl %q by %s: %v\n%s", args, m.Name, errors.Join(ctx.Err(), r.Err), r.Stdout)
	}
	return r.Code, []byte(r.Output())
}

// put writes a value, expects one of the exit codes, and returns how long it took.
func (m *member) put(key, value string, want []int, flags ...string) time.Duration {
	m.t.Helper()
	began := time.Now()
	code, out := m.ringctl(append([]string{"put", "b", key, value}, flags...)...)
	took := time.Since(began)
	if !slices.Contains(want, code) {
		m.t.Errorf("put %s=%s %q by %s: exit code %d after %v, want one of %v\n%s", key, value, flags, m.Name, code, took, want, out)
	}
	return took
}

// object has the fields of "ringctl get -o json" that the tests need.
type object struct {
	Context  string `json:"context"`
	Siblings []struct {
		Value string `json:"value"`
	} `json:"siblings"`
}

func (o object) values() []string {
	var values []string
	for _, s := range o.Siblings {
		values = append(values, s.Value)
	}
	slices.Sort(values)
	return values
}

// getAll reads a key from all of its owners. It repeats that until all have answered.
func (m *member) getAll(key string) object {
	m.t.Helper()
	var o object
	wait.For(m.t, "an answer of all owners of "+key, func(context.Context) error {
		code, out := m.ringctl("get", "b", key, "--r", "all", "-o", "json")
		if code != exitOK && code != exitSiblings {
			return fmt.Errorf("exit code %d\n%s", code, out)
		}
		o = object{}
		return json.Unmarshal(out, &o)
	})
	return o
}
