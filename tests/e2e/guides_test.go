package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// practiceCluster starts members with the names of "ringd dev", and lets the manual's addresses lead to them.
func (o *operator) practiceCluster(size int, options ...proctest.Option) *proctest.Cluster {
	c := proctest.Of(o.T)
	// The guides show a cluster without alarms, which a busy machine must not raise.
	options = append(options, proctest.Host(proctest.RandomHost()), proctest.Args("--alarm-patience=10"))
	for i := range size {
		c.Members = append(c.Members, proctest.New(o.T, fmt.Sprint("n", i), o.TempDir(), options...))
	}
	c.Bootstrap(32)
	for i, m := range c.Members {
		o.addresses[fmt.Sprintf("127.0.0.1:76%d0", i)] = m.At.GRPC
		o.addresses[fmt.Sprintf("127.0.0.1:76%d2", i)] = m.At.HTTP
		o.addresses[fmt.Sprintf("127.0.0.1:76%d3", i)] = m.At.Redis
	}
	return c
}

// startMember runs a command that starts a member in the background, but with a free port and a temporary directory.
func (o *operator) startMember(command string) {
	o.Helper()
	parts := regexp.MustCompile(`^ringd --data-dir \S+ --name (\S+) --listen \S+ (.*) 2>\S+ &$`).FindStringSubmatch(command)
	if parts == nil {
		o.Fatalf("%q starts no member", command)
	}
	proctest.New(o.T, parts[1], o.TempDir()).Start(strings.Fields(o.withRealAddresses(parts[2]))...)
}

// followGuide replays all sessions of a page in order. Each section has to set its own variables.
// The map has, by heading, what the page tells the reader to do in words.
func (o *operator) followGuide(page string, before map[string]func()) {
	o.Helper()
	sessions := 0
	for _, section := range manualSections(o.T, page) {
		if prepare, ok := before[section.heading]; ok {
			prepare()
			delete(before, section.heading)
		}
		variables := "RINGCTL_ADDR=" + o.addresses["127.0.0.1:7600"]
		if err := os.WriteFile(filepath.Join(o.home, "variables"), []byte(variables), 0o600); err != nil {
			o.Fatal(err)
		}
		for _, block := range section.blocks {
			if isSession(block) {
				o.replay(block)
				sessions++
			}
		}
	}
	if sessions == 0 || len(before) > 0 {
		o.Fatalf("%s has %d sessions, and lacks the headings %v", page, sessions, before)
	}
}

func TestGuidesForBeginners(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.practiceCluster(3)
	o.followGuide("production.md", nil)
	o.followGuide("concepts.md", nil)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("the guides to retries and updates need curl")
	}
	o.followGuide("retries.md", nil)
	o.followGuide("updates.md", nil)
}

// needPrograms skips the test unless the programs that its guide runs are installed.
func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("the guide needs %s", name)
		}
	}
}

func TestGuideToData(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.practiceCluster(3)
	o.followGuide("data.md", nil)
}

func TestGuideToStrictKeys(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.practiceCluster(1)
	o.followGuide("strict.md", nil)
}

// tests/integration runs the page's Go function.
func TestGuideToTransactions(t *testing.T) {
	t.Parallel()
	needPrograms(t, "curl")
	o := newOperator(t)
	o.practiceCluster(1)
	o.followGuide("transactions.md", nil)
}

func TestGuideToRanges(t *testing.T) {
	t.Parallel()
	needPrograms(t, "curl")
	o := newOperator(t)
	o.practiceCluster(1)
	o.followGuide("ranges.md", nil)
}

// With several owners, a reader that has caught up may still lack the latest write. So the cluster has one member.
func TestGuideToFeeds(t *testing.T) {
	t.Parallel()
	needPrograms(t, "curl")
	o := newOperator(t)
	o.practiceCluster(1)
	o.followGuide("feeds.md", nil)
}

// securedPracticeCluster runs "ringd dev --tls" with one member, in the directory that the guide names.
func (o *operator) securedPracticeCluster(dir string) {
	dir = filepath.Join(o.home, dir)
	startDev(o.T, dir, "--tls", "--nodes=1")
	at, err := member.ReadEndpoints(filepath.Join(dir, "n0"))
	if err != nil {
		o.Fatal(err)
	}
	o.addresses["127.0.0.1:7600"] = at.GRPC
	o.addresses["127.0.0.1:7602"] = at.HTTP
	o.addresses["127.0.0.1:7603"] = at.Redis
}

func TestGuideToAccounts(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.securedPracticeCluster("dev-accounts")
	o.followGuide("accounts.md", nil)
}

// jepsen's TestTenCommands runs the commands for three hosts.
func TestGuideToSecurity(t *testing.T) {
	t.Parallel()
	needPrograms(t, "curl")
	o := newOperator(t)
	o.securedPracticeCluster("dev-security")
	o.followGuide("security.md", nil)
}

func TestGuideToRedis(t *testing.T) {
	t.Parallel()
	needPrograms(t, "redis-cli")
	o := newOperator(t)
	c := o.practiceCluster(3, proctest.Args("--redis=127.0.0.1:0"))
	// A member's first command waits for the bucket type, which may take a busy machine longer than a command may.
	for _, port := range []string{"7603", "7613", "7623"} {
		o.await("redis-cli -p "+port+" SET ready yes", "OK")
	}
	o.followGuide("redis.md", map[string]func(){
		"Killing the member": func() {
			c.Members[2].Kill()
			o.await("redis-cli -p 7603 GET visits", `"1"`)
		},
		"TLS and accounts": func() {
			c.Members[0].Kill()
			c.Members[1].Kill()
			o.securedPracticeCluster("dev-redis-tls")
		},
	})
}

func TestGuideToSharingACluster(t *testing.T) {
	t.Parallel()
	needPrograms(t, "curl")
	o := newOperator(t)
	o.securedPracticeCluster("dev-tenants")
	o.followGuide("tenants.md", nil)
}

func TestGuideToMembers(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	c := o.practiceCluster(3)
	o.expect(0, "ringctl --addr 127.0.0.1:7600 put carts alice milk --w all")
	o.followGuide("members.md", map[string]func(){
		"Replacing a disk":               func() { c.Members[1].Kill() },
		"A member that is gone for good": func() { c.Members[2].Kill() },
		"Raising the replication factor": func() {
			o.expect(0, "ringctl --addr 127.0.0.1:7600 get carts alice --r all", "milk")
			o.practiceCluster(1)
		},
	})
}

func TestGuideToQuotas(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	c := o.practiceCluster(3)
	allMembersKnow := func(ctx context.Context) error {
		for _, m := range c.Members {
			used, err := process.Metric(ctx, m.At.HTTP, `ringd_quota_used_ratio{bucket_type="default"}`)
			if err != nil || used < 1 {
				return errors.Join(fmt.Errorf("%s counts %v of the quota", m.Name, used), err)
			}
		}
		return nil
	}
	o.followGuide("quotas.md", map[string]func(){
		"Getting writes accepted again": func() { wait.For(t, "all members know the usage", allMembersKnow) },
	})
}

// The other sessions of this page are replayed in sites_manual_test.go.
func TestGuideToSitesOnOneMachine(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	dev := startDev(t, t.TempDir(), "--sites=2", "--nodes=1")
	o.addresses["127.0.0.1:7600"] = dev.addrs[0]
	o.addresses["127.0.0.1:7630"] = dev.addrs[len(dev.addrs)-1]
	o.replay(manualSections(t, "sites.md")[0].blocks...)
}

// restartInPlace restarts a member at its address, with further flags.
func restartInPlace(m *proctest.Process, flags ...string) {
	m.Stop()
	m.Start(append(flags, "--listen", m.At.GRPC)...)
}

func TestGuideToBackups(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	m := o.practiceCluster(1).Members[0]
	o.followGuide("backup.md", map[string]func(){
		"Checking the backups": func() {
			restartInPlace(m, "--backup-to", filepath.Join(o.home, "backups"), "--backup-key-file", filepath.Join(o.home, "backup.key"))
		},
		"Disaster recovery: the cluster is lost": func() { m.Kill() },
		"Restoring into the new cluster": func() {
			place := []string{filepath.Join(o.home, "backups"), "--key-file", filepath.Join(o.home, "backup.key")}
			listed := proctest.NewCtl(t).Run(t.Context(), append([]string{"backup", "list"}, place...)...)
			seed := regexp.MustCompile(`--hash-seed (\d+) --partitions 32`).FindStringSubmatch(listed.Stderr)
			if seed == nil {
				t.Fatalf("backup list names no flags: %+v", listed)
			}
			o.practiceCluster(1, proctest.Args("--hash-seed", seed[1]))
		},
	})
}

// Members with a lower wire version stand in for the old release. tests/everything upgrades real releases.
func TestGuideToUpgrades(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	c := o.practiceCluster(3, proctest.Args("--wire-max=11"))
	upgrade := func(members ...*proctest.Process) {
		for _, m := range members {
			m.Args = m.Args[1:] // without --wire-max
			restartInPlace(m)
			c.WaitServing()
		}
	}
	o.followGuide("upgrading.md", map[string]func(){
		"Upgrading each member": func() { upgrade(c.Members[0]) },
		"After the last member": func() { upgrade(c.Members[1:]...) },
	})
}
