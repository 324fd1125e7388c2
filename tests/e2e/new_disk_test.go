package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// diskCluster is a cluster whose members lose their disks.
type diskCluster struct {
	*testing.T
	*proctest.Cluster
}

// keepsAddress lets a member restart at the address that it had, which is on a host of its own.
func keepsAddress(p *proctest.Process) {
	p.Host = proctest.RandomHost()
	p.Port = 7600
}

func (c diskCluster) run(line string) string {
	c.Helper()
	return c.Ctl().Must(c.T, strings.Fields(line)...).Output()
}

// eventually repeats a command until its output has the text.
func (c diskCluster) eventually(line, text string) {
	c.Helper()
	ctl := c.Ctl()
	wait.For(c, "ringctl "+line, func(context.Context) error {
		if out := ctl.Run(c.Context(), strings.Fields(line)...).Output(); !strings.Contains(out, text) {
			return fmt.Errorf("it prints %q, want %q", out, text)
		}
		return nil
	})
}

// join returns the flag that names the members which run.
func (c diskCluster) join() string { return "--join=" + strings.Join(c.Addrs(), ",") }

// unmount kills a member, and moves its data directory to the path that it returns.
func (c diskCluster) unmount(m *proctest.Process) string {
	c.Helper()
	m.Kill()
	disk := filepath.Join(c.TempDir(), "disk")
	if err := os.Rename(m.Dir, disk); err != nil {
		c.Fatal(err)
	}
	return disk
}

// listed returns the member of the given name, as the first member that runs sees it.
func (c diskCluster) listed(name string) *ringdv1.Member {
	c.Helper()
	members := c.status().Members
	i := slices.IndexFunc(members, func(m *ringdv1.Member) bool { return m.Name == name })
	if i < 0 {
		c.Fatalf("%s is not among %v", name, members)
	}
	return members[i]
}

func (c diskCluster) status() *ringdv1.StatusResponse {
	return proctest.Status(c.T, c.Members[slices.IndexFunc(c.Members, (*proctest.Process).Running)])
}

func TestLeaderGetsANewDisk(t *testing.T) {
	t.Parallel()
	c := diskCluster{t, proctest.StartTLS(t, proctest.NewCA(t), 3)}
	c.run("put carts alice milk")
	c.run("set-weight m0 2")
	c.run("set-weight m1 2")
	c.run("set-weight m2 2")
	c.run("commit --yes --wait")
	m := c.Members[slices.IndexFunc(c.Members, func(m *proctest.Process) bool { return c.listed(m.Name).Raft == "leader" })]
	before := c.listed(m.Name)
	confirm := "replace-disk " + m.Name
	c.eventually(confirm, m.Name+" runs")

	t.Log("a confirmation ends when the member starts with its data")
	old := c.unmount(m)
	mustSay(t, m.StartRefused(c.join()), `"ringctl `+confirm+`"`)
	c.eventually(confirm, "Now start")
	replaceDir(t, m.Dir, old)
	m.Start()
	wait.Until(t, "the confirmation is dropped", func() bool { return strings.Contains(m.Log(), "disk_kept") })
	old = c.unmount(m)
	mustSay(t, m.StartRefused(c.join()), confirm)

	t.Log("the command may be repeated")
	c.eventually(confirm, "Now start")
	c.run(confirm)
	m.Start(c.join())
	settled(t, m, c.Members...)
	after := c.listed(m.Name)
	if after.Id == before.Id || after.Slots != before.Slots || after.Weight != 2 {
		t.Errorf("the member was %v, and is %v", before, after)
	}
	wait.Until(t, "the member votes", func() bool { return c.listed(m.Name).Raft != "nonvoter" })
	c.eventually("verify", "0 of 1 keys differ")
	c.eventually(confirm, m.Name+" runs")

	t.Log("neither a missing mount nor the old disk is let in")
	disk := c.unmount(m)
	mustSay(t, m.StartRefused(c.join()), confirm)
	replaceDir(t, m.Dir, old)
	mustSay(t, m.StartRefused(), "was removed", "ringctl salvage")
	old = c.unmount(m)
	replaceDir(t, m.Dir, disk)
	m.Start()
	c.WaitServing()
	c.run("salvage " + old)
	mustSay(t, c.run("get carts alice --r all"), "milk")
}

// TestTwoOfThreeGetNewDisks follows the messages after a loss that needs an operator's consent.
func TestTwoOfThreeGetNewDisks(t *testing.T) {
	t.Parallel()
	c := diskCluster{t, proctest.Start(t, 3)}
	c.run("put carts alice milk --w all")
	lost := c.Members[1:]
	for _, m := range lost {
		c.unmount(m)
	}
	c.eventually("status", "2 dead")
	c.eventually("recover --i-accept-data-loss", "generation")
	c.eventually("replace-disk m1", `"ringctl remove m1"`)
	for _, m := range lost {
		mustSay(t, m.StartRefused(c.join()), "ringctl replace-disk "+m.Name)
		c.run("remove " + m.Name)
		m.Start(c.join())
	}
	c.eventually("commit --yes", "may be lost")
	c.run("commit --yes --wait --accept-data-loss")
	settled(t, c.Members[0], c.Members...)
	c.eventually("get carts alice --r all", "milk")
}

// TestFirstMemberBootsWithoutItsDisk: it creates a cluster of its own, and is a seed of the intact members.
func TestFirstMemberBootsWithoutItsDisk(t *testing.T) {
	t.Parallel()
	c := diskCluster{t, proctest.StartWith(t, 3, keepsAddress)}
	c.run("put carts alice milk --w all")
	first := c.Members[0]
	c.Members = c.Members[1:]
	for _, m := range c.Members {
		m.Kill()
	}
	c.unmount(first)
	first.Start("--bootstrap")
	for _, m := range c.Members {
		m.Start("--join", first.At.GRPC)
		mustSay(t, m.Log(), "seed_ignored")
	}
	c.eventually("get carts alice", "milk")
}

// TestLeavingMemberGetsNoNewDisk: its disk dies before it has left, and the operator follows the messages.
func TestLeavingMemberGetsNoNewDisk(t *testing.T) {
	t.Parallel()
	c := diskCluster{t, proctest.Start(t, 4)}
	c.run("leave m3")
	leaving := c.Members[3]
	c.unmount(leaving)
	c.Members = c.Members[:3]
	c.eventually("commit --yes", "Committed")
	const advice = `finish the leave with "ringctl remove m3"`
	c.eventually("replace-disk m3", advice)
	c.run("remove m3")
	mustSay(t, leaving.StartRefused(c.join()), advice)
	c.eventually("commit --yes", "Committed")
	c.eventually("status", "3: 3 alive")
}

// TestRemovalBesideASilentOwner: the owner may have lost its data, so the removal needs the operator's consent.
func TestRemovalBesideASilentOwner(t *testing.T) {
	t.Parallel()
	c := diskCluster{t, proctest.Start(t, 5)}
	silent := c.Members[3]
	c.Members[4].Kill()
	c.eventually("remove m4", "staged")
	c.Members = c.Members[:3]
	silent.Signal(syscall.SIGSTOP)
	c.eventually("commit --yes", "because m3 has lost data too, is starting, or does not answer")
	silent.Signal(syscall.SIGCONT)
	c.eventually("commit --yes", "Committed")
}

// TestNewMemberAtTheOldAddress: nobody blames its certificate or its address for the silence of the old member.
func TestNewMemberAtTheOldAddress(t *testing.T) {
	t.Parallel()
	ca := proctest.NewCA(t)
	c := diskCluster{t, proctest.StartWith(t, 3, keepsAddress, proctest.TLS(ca))}
	old := c.Members[2]
	old.Kill()
	for _, m := range c.Members[:2] {
		diskCluster{t, proctest.Of(t, m)}.eventually("status", "1 dead")
	}
	successor := proctest.New(t, "m3", t.TempDir(), proctest.Host(old.Host), proctest.TLS(ca))
	successor.Port = old.Port
	successor.Start(c.join())
	c.Members[2] = successor
	c.run("put carts alice milk")
	c.run("replace m2 m3 --gone")
	c.eventually("commit --yes", "Committed")
	settled(t, successor, c.Members...)
	for _, advice := range []string{"--advertise", "the certificate names"} {
		if log := successor.Log(); strings.Contains(log, advice) {
			t.Errorf("the new member's log has %q:\n%s", advice, log)
		}
	}
}
