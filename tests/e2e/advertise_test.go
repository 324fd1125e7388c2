package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// onThreeHosts calls run with three members that are not started yet. Each has a network namespace of its own,
// which the others reach as hN or 10.77.0.N. As on Debian, a host's own name stands for 127.0.1.1 there. With
// behindNAT, the default route of each host leads through the same address 10.0.2.15, as under Vagrant.
func onThreeHosts(t *testing.T, behindNAT bool, run func(members []*proctest.Process)) {
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	t.Parallel()
	withLoopbackOnly(t, nil, func(ringd string) {
		shell := func(wrap []string, script string) {
			line := append(wrap, "sh", "-ec", script)
			if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", script, err, out)
			}
		}
		shell(nil, "ip link add br0 up type bridge; ip addr add 10.77.0.100/24 dev br0")
		var members []*proctest.Process
		for i := 1; i <= 3; i++ {
			pid, dir := newNamespaces(t), t.TempDir()
			enter := []string{"nsenter", "-t", fmt.Sprint(pid), "-m", "-n"}
			names := strings.Replace("10.77.0.1 h1\n10.77.0.2 h2\n10.77.0.3 h3\n", fmt.Sprint("10.77.0.", i), "127.0.1.1", 1)
			shell(nil, fmt.Sprintf("ip link add v%d up master br0 type veth peer name eth0 netns %d", i, pid))
			shell(enter, fmt.Sprintf(`printf '%s' >%s; mount --bind %[2]s /etc/hosts
				ip link set lo up; ip link set eth0 up; ip addr add 10.77.0.%d/24 dev eth0`, names, filepath.Join(dir, "hosts"), i))
			if behindNAT {
				shell(enter, `ip link add nat up type veth peer name outside; ip link set outside up
					ip addr add 10.0.2.15/24 dev nat; ip route add default via 10.0.2.2`)
			}
			m := proctest.New(t, fmt.Sprint("h", i), filepath.Join(dir, "data"),
				proctest.Program(ringd), proctest.Wrap(enter...), proctest.Host("0.0.0.0"),
				proctest.Args("--insecure", "--partitions=8", "--bootstrap-expect=3", "--join=h1:7600,h2:7600,h3:7600"))
			m.Port = 7600
			members = append(members, m)
		}
		run(members)
	})
}

// newNamespaces returns a process that has new namespaces for the network and for mounts.
func newNamespaces(t *testing.T) (pid int) {
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		holder.Process.Kill()
		holder.Wait()
	})
	return holder.Process.Pid
}

// realAddress returns the address at which other hosts reach a member of onThreeHosts.
func realAddress(m *proctest.Process) string { return "10.77.0." + m.Name[1:] + ":7600" }

// awaitStatus waits until the status of a member of onThreeHosts satisfies isRight.
func awaitStatus(t *testing.T, m *proctest.Process, what string, isRight func(*ringdv1.StatusResponse) bool) {
	t.Helper()
	admin := proctest.Admin(t, proctest.At(m.Name, proctest.Endpoints{GRPC: realAddress(m)}))
	wait.For(t, m.Name+" to show "+what, func(ctx context.Context) error {
		status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
		if err == nil && !isRight(status) {
			err = fmt.Errorf("the status is %v", status)
		}
		return err
	})
}

func awaitCluster(t *testing.T, members []*proctest.Process) {
	t.Helper()
	for _, m := range members {
		awaitStatus(t, m, "a cluster without warnings", func(s *ringdv1.StatusResponse) bool {
			return s.HasOwners && len(s.Members) == len(members) && len(s.Warnings) == 0
		})
	}
}

func awaitWarning(t *testing.T, m *proctest.Process, text string) {
	t.Helper()
	awaitStatus(t, m, text, func(s *ringdv1.StatusResponse) bool {
		return strings.Contains(strings.Join(s.Warnings, "\n"), text)
	})
}

func TestMembersMayAdvertiseTheirOwnNames(t *testing.T) {
	onThreeHosts(t, false, func(members []*proctest.Process) {
		for _, m := range members {
			m.Args = append(m.Args, "--advertise", m.Name+":7600")
			m.Launch()
		}
		awaitCluster(t, members)

		// The same name in --listen binds only the loopback address.
		lost := members[2]
		lost.Stop()
		lost.Host = lost.Name
		lost.Start()
		const problem = "--listen h3:7600 stands for the loopback address 127.0.1.1"
		mustSay(t, lost.Log(), problem, "use --listen 0.0.0.0:7600")
		ctl := process.Ctl{Program: filepath.Join(filepath.Dir(lost.Program), "ringctl"), Wrap: lost.Wrap}
		mustSay(t, ctl.Run(within(t), "--addr=h3:7600", "status").Output(), problem)
	})
}

// The names lead gRPC to the right hosts, but each member gossips the address of its default route.
func TestStatusNamesAGossipAddressThatMembersShare(t *testing.T) {
	onThreeHosts(t, true, func(members []*proctest.Process) {
		for _, m := range members {
			m.Args = append(m.Args, "--advertise", m.Name+":7600")
			m.Launch()
		}
		awaitWarning(t, members[0], "both advertise 10.0.2.15:7601")
	})
}

func TestHostsWithTheSameAddressAreRefused(t *testing.T) {
	onThreeHosts(t, true, func(members []*proctest.Process) {
		for _, m := range members {
			m.Launch()
		}
		var founder *proctest.Process
		wait.For(t, "two members to be refused", func(context.Context) error {
			running := slices.DeleteFunc(slices.Clone(members), func(m *proctest.Process) bool { return !m.Running() })
			if len(running) != 1 {
				return fmt.Errorf("%d run", len(running))
			}
			founder = running[0]
			return nil
		})
		refusal := "it advertises 10.0.2.15:7600, as the running member " + founder.Name + " does: start each member with --advertise"
		awaitWarning(t, founder, refusal)
		founder.Stop()
		for _, m := range members {
			if m != founder {
				mustSay(t, m.Log(), refusal)
			}
			m.Args = append(m.Args, "--advertise", realAddress(m))
			m.Launch()
		}
		awaitCluster(t, members)
	})
}
