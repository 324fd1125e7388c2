package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/wait"
)

var formingTries = flag.Int("forming-tries", 2, "number of tries of TestFormsOneCluster; 7 cover all orders")

// TestFormsOneCluster starts three members with the same list in --join, all at once or in some order. One of them is
// killed at a random moment, and started again.
func TestFormsOneCluster(t *testing.T) {
	t.Parallel()
	orders := [][]int{nil, {2, 1, 0}, {0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}}
	for try := range *formingTries {
		t.Run(fmt.Sprint(try), func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 3, "--insecure", "--join", "10.77.0.1:7600,10.77.0.2:7600,10.77.0.3:7600")
			order := orders[try%len(orders)]
			if order == nil {
				f.launch()
			} else {
				for _, i := range order[:2] {
					f.members[i].Launch()
					f.members[i].waitLogs("waiting for 3 storage members")
				}
				f.members[order[2]].Launch()
			}
			// Choosing the founder takes a moment, and the rest some seconds. Half of the kills aim at the former.
			victim, after := f.members[rand.IntN(3)], rand.N([]time.Duration{4 * time.Second, 400 * time.Millisecond}[try%2])
			time.Sleep(after)
			if !victim.Running() {
				t.Fatalf("%s has ended by itself", victim.Name)
			}
			victim.Kill()
			t.Logf("order %v; %s was killed after %v, with this log:\n%s", order, victim.Name, after, victim.Log())
			time.Sleep(rand.N(2 * time.Second))
			victim.Launch()
			f.waitOneCluster()
		})
	}
}

// TestFormsDespiteALateKill kills the first member that logs one of the last steps, which a random moment rarely hits.
func TestFormsDespiteALateKill(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]string{"joined": "before the partitions are assigned", "committed": "and the partitions are assigned"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 3, "--insecure", "--join", fleetAddr)
			f.publish(f.members...)
			f.launch()
			wait.For(t, step, func(context.Context) error {
				for _, m := range f.members {
					// A member does not log a commit whose answer was lost. It serves all the same.
					if log := m.Log(); strings.Contains(log, step) || strings.Contains(log, "msg=serving") {
						m.Kill()
						t.Logf("%s was killed with this log:\n%s", m.Name, m.Log())
						m.Launch()
						return nil
					}
				}
				return errors.New("no member has come that far")
			})
			f.waitOneCluster()
		})
	}
}

// TestFormsByName follows members whose --join is one name. At first the name is unknown, and then it stands for one
// member only. Later a member loses its disk while the others are down.
func TestFormsByName(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, "--insecure", "--join", fleetAddr, "--bootstrap-wait", "0s")
	const alone = `waiting for 3 storage members to form a cluster: found 1 ["m0"]`
	m, expect := f.members[0], f.startVisitor()
	probes := fmt.Sprintf("http://%s:%d", m.host.IP, fleetPort+2)
	m.At.GRPC = m.addr()
	f.launch()
	expect(probes+"/readyz", "503 "+alone)
	expect(probes+"/healthz", "200")
	m.waitLogs("lookup " + fleetName)
	m.waitSays(exitUnavailable, alone, "status", "--timeout", "1s")
	m.waitSays(exitUnavailable, alone, "put", "b", "k", "v", "--timeout", "1s")
	f.publish(f.members[1])
	f.waitOneCluster()
	expect(probes+"/readyz", "200")

	f.kill()
	f.check(os.RemoveAll(m.Dir))
	m.Launch()
	expect(probes+"/readyz", "503 "+alone)
	f.members[1].Launch()
	f.members[2].Launch()
	m.waitLogs("needs another name")
}

// TestAllAddressesChange kills all members, and starts them at new addresses, and then at each other's. A client that
// has dialed their name follows them.
func TestAllAddressesChange(t *testing.T) {
	t.Parallel()
	for version, prefix := range map[string]string{"IPv4": "10.77.0.", "IPv6": "fd77::"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 3, "--insecure", "--join", fleetAddr)
			expect := f.startVisitor()
			f.moveAround(prefix, func() { expect("kept", "value v") })
		})
	}
}

// moveAround forms the cluster, writes the key "kept", and restarts all members twice with other addresses. It calls
// read after each start.
func (f *fleet) moveAround(prefix string, read func()) {
	f.move(prefix, 11, 12, 13)
	f.launch()
	id := f.waitOneCluster()
	f.members[0].waitSays(exitOK, "", "put", "b", "kept", "v", "--overwrite")
	read()
	for _, numbers := range [][]int{{21, 22, 23}, {22, 23, 21}} {
		f.kill()
		f.move(prefix, numbers...)
		began := time.Now()
		f.launch()
		if now := f.waitOneCluster(); now != id {
			f.t.Fatalf("the cluster is %s, and was %s", now, id)
		}
		whole := time.Since(began)
		read()
		f.t.Logf("at %v: the cluster was whole after %v, and the client had read after %v", numbers, whole, time.Since(began))
	}
}
