package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// operator types commands into a shell, in a home directory that has the saved clusters.
type operator struct {
	*testing.T
	home string
	// addresses has the address of each saved cluster's only member, and the real one for each loopback address of the manual.
	addresses map[string]string
}

func newOperator(t *testing.T) *operator {
	return &operator{T: t, home: t.TempDir(), addresses: make(map[string]string)}
}

// manualHost matches an address in the manual, such as east1:7600 or 127.0.0.1:7612.
var manualHost = regexp.MustCompile(`([a-z]+)\d:7600|127\.0\.0\.1:76\d\d\b`)

// manualRedisPort matches redis-cli with a port of the manual.
var manualRedisPort = regexp.MustCompile(`redis-cli -p (76\d3)\b`)

// withRealAddresses replaces the manual's addresses with those of the test's members.
func (o *operator) withRealAddresses(script string) string {
	// With --no-raw, redis-cli prints what it would at a terminal.
	script = manualRedisPort.ReplaceAllString(script, "redis-cli --no-raw -u redis://127.0.0.1:$1")
	return manualHost.ReplaceAllStringFunc(script, func(host string) string {
		cluster := manualHost.FindStringSubmatch(host)[1]
		address, ok := o.addresses[cmp.Or(cluster, host)]
		if !ok {
			o.Fatalf("the test has no member for %s", host)
		}
		return address
	})
}

// try runs a script, and returns all that it has printed.
func (o *operator) try(script string) (out string, code int) {
	o.Helper()
	script = o.withRealAddresses(script)
	ringctl := fmt.Sprintf("ringctl() { %q --timeout %v \"$@\"; }\n", proctest.Binary(o.T, "ringctl"), proctest.Within)
	ctx, cancel := context.WithTimeout(o.Context(), 2*proctest.Within)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", ringctl+script)
	cmd.Dir, cmd.Env = o.home, []string{"HOME=" + o.home, "PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	printed, _ := cmd.CombinedOutput() // the code is -1 if the shell did not run to its end
	o.Logf("$ %s\n%s", script, printed)
	return string(printed), cmd.ProcessState.ExitCode()
}

// expect runs a script that has to exit with the code, and to print each of the texts.
func (o *operator) expect(code int, script string, texts ...string) string {
	o.Helper()
	out, got := o.try(script)
	if got != code {
		o.Fatalf("the exit code is %d, want %d", got, code)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			o.Fatalf("the output lacks %q", text)
		}
	}
	return out
}

// await repeats a script until it prints the text.
func (o *operator) await(script, text string) {
	o.Helper()
	wait.For(o.T, text, func(context.Context) error {
		if out, _ := o.try(script); !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	})
}

// follow runs a block of the manual, and checks its comments that say "prints". It returns the output.
func (o *operator) follow(block string) string {
	o.Helper()
	var texts []string
	for _, comment := range regexp.MustCompile(`# prints: (.*)`).FindAllStringSubmatch(block, -1) {
		texts = append(texts, comment[1])
	}
	return o.expect(0, block, texts...)
}

// found starts a secured cluster of one member with a CA of its own, and saves it under a name. NAME.crt gets the CA, and
// NAME.password the password of admin.
func (o *operator) found(name string, flags ...string) *proctest.Process {
	o.Helper()
	o.expect(0, fmt.Sprintf("umask 077; echo 'secret of %s' > %[1]s.password", name))
	m := proctest.New(o.T, name, o.TempDir(), proctest.Host(proctest.RandomHost()), proctest.TLS(proctest.NewCA(o.T)))
	m.Start(append([]string{"--bootstrap", "--replicas=1", "--admin-password-file", filepath.Join(o.home, name+".password")}, flags...)...)
	proctest.Of(o.T, m).Commit()
	o.addresses[name] = m.At.GRPC
	o.expect(0, fmt.Sprintf("ringctl config set %s --addr %s --tls-dir %q; cp %[3]q/ca.crt %[1]s.crt", name, m.At.GRPC, m.ClientTLSDir))
	return m
}

// manualBlocks returns the shell blocks of docs/sites.md, by the heading that they stand under.
func manualBlocks(t *testing.T) map[string][]string {
	blocks := make(map[string][]string)
	for _, section := range manualSections(t, "sites.md") {
		blocks[section.heading] = section.blocks
	}
	return blocks
}

func TestManualOfSites(t *testing.T) {
	t.Parallel()
	o, blocks := newOperator(t), manualBlocks(t)
	east := o.found("east", "--partitions=16")
	o.found("west", "--partitions=32")
	o.found("ship7", "--partitions=8")
	ten := strings.Join(blocks["Two regions in ten commands"], "")
	if n := len(commandAndOutput.FindAllString(ten, -1)); n != 10 {
		t.Errorf("the page has %d commands", n)
	}
	o.expect(2, "ringctl --cluster west site link east east1:7600 --bucket-type default", "--site-tls-ca")
	o.replay(ten)
	o.replay(blocks["A standby"]...)
	o.replay(blocks["Islands"]...)
	o.replay(blocks["Watching links"]...)

	o.expect(0, "ringctl --cluster west bucket-type describe names", "mirror")
	o.expect(2, "ringctl --cluster west put users bob early --bucket-type names", "ringctl site promote names")
	o.expect(2, "ringctl --cluster east site demote names", "refuses writes", "--yes")
	o.expect(0, "ringctl --cluster east site demote names --dry-run", "refuses writes", "nothing was changed")
	o.expect(0, "ringctl --cluster east bucket-type describe names", "home")

	east.Kill()
	o.replay(blocks["Losing a site"]...)
	o.found("east", "--partitions=8")
	o.replay(blocks["Empty"]...)
	o.expect(0, "ringctl --cluster east get carts alice --bucket-type shop", "milk")
}

// TestBadDaysOfSites follows each procedure of the manual, and checks which acknowledged writes the sites have afterwards.
func TestBadDaysOfSites(t *testing.T) {
	t.Parallel()
	o, blocks := newOperator(t), manualBlocks(t)
	east := o.found("east", "--partitions=8")
	west := o.found("west", "--partitions=8")
	o.replay(blocks["Two regions in ten commands"]...)
	o.replay(blocks["A standby"]...)
	start := func(m *proctest.Process) {
		m.Start("--listen", m.At.GRPC)
		proctest.Of(t, m).WaitServing()
	}
	put := func(key string, types ...string) {
		for _, name := range types {
			o.expect(0, fmt.Sprintf("ringctl --cluster east put day %s v --bucket-type %s", key, name))
		}
	}
	awaitKeys := func(name, want string, sites ...string) {
		for _, site := range sites {
			o.await(fmt.Sprintf(`echo "<$(ringctl --cluster %s keys day --bucket-type %s | sort | xargs)>"`, site, name), "<"+want+">")
		}
	}

	// The move is called off.
	o.expect(0, "ringctl --cluster east site demote names --yes")
	o.replay(blocks["Calling a move off"]...)

	// East is back from old disks, twice.
	put("a", "shop", "names")
	east.Stop()
	oldDisk := t.TempDir()
	o.expect(0, fmt.Sprintf("cp -a %q/. %q", east.Dir, oldDisk))
	start(east)
	putBack := func() {
		east.Kill()
		o.expect(0, fmt.Sprintf("rm -r %q; cp -a %q %[1]q", east.Dir, oldDisk))
		start(east)
		o.await("ringctl --cluster west site status", "stopped")
	}
	put("b", "shop", "names")
	awaitKeys("shop", "a b", "west")
	awaitKeys("names", "a b", "west")
	putBack()
	o.replay(blocks["From old disks"][1])
	o.expect(0, "cat newer-names.jsonl", `"b"`)
	awaitKeys("names", "a", "east", "west")

	put("c", "shop", "orders", "names")
	awaitKeys("shop", "a b c", "east", "west")
	awaitKeys("orders", "c", "west")
	awaitKeys("names", "a c", "west")
	putBack()
	o.replay(blocks["From old disks"][0])
	awaitKeys("shop", "a b c", "east", "west")
	awaitKeys("names", "a c", "east", "west")

	// East is the home again. It is lost with writes that it has not sent, and comes back with them.
	o.expect(0, `ringctl --cluster west site demote names --yes
		ringctl --cluster east site promote names --no-loss
		ringctl --cluster west site link east --bucket-type names --direction pull
		ringctl --cluster east revoke --action write --bucket-type names --from link
		ringctl --cluster west site status --wait 1m`)
	west.Stop()
	put("d", "shop", "orders", "names")
	east.Kill()
	start(west)
	o.replay(blocks["Losing a site"]...)
	start(east)
	o.replay(blocks["With its data"]...)
	o.expect(0, "cat names.jsonl", `"d"`)
	awaitKeys("shop", "a b c d", "east", "west")
	awaitKeys("orders", "c d", "east", "west")
	awaitKeys("names", "a c", "east", "west")

	o.expect(0, `ringctl --cluster west site demote names --yes
		ringctl --cluster east site promote names --no-loss
		ringctl --cluster west site link east --bucket-type orders,names --direction pull --read-only`)
	o.expect(2, "ringctl --cluster west put day e v --bucket-type orders", "read-only")
}

// TestChangingPartitions follows the recipe there, back and there again, with writes after each step.
func TestChangingPartitions(t *testing.T) {
	t.Parallel()
	o, blocks := newOperator(t), manualBlocks(t)
	recipe := blocks["Changing the number of partitions"]
	old := o.found("old", "--partitions=16")
	o.expect(0, "cp old.password link.password; for t in shop 'names --strict'; do ringctl --cluster old bucket-type create $t; done")
	// write adds a hundred keys to each type, and deletes one of the first.
	write := func(cluster string, round int) {
		o.expect(0, fmt.Sprintf(`seq -f '{"key":"%d-%%g","value":"v"}' 100 > keys.jsonl
			for t in default shop names; do
				ringctl --cluster %s import keys.jsonl --bucket b --bucket-type $t
				ringctl --cluster %[2]s delete b 1-%[1]d --bucket-type $t
			done`, round, cluster))
	}
	count := func(cluster string, rounds int) {
		script := fmt.Sprintf("echo $(for t in default shop names; do ringctl --cluster %s keys b --bucket-type $t | wc -l; done)", cluster)
		o.await(script, fmt.Sprintln(99*rounds, 99*rounds, 99*rounds))
	}
	write("old", 1)
	o.found("new", strings.Fields(o.expect(0, `ringd() { echo "$@"; }; `+recipe[0]))...)
	o.replay(recipe[1])
	write("old", 2)
	o.replay(recipe[2])
	count("new", 2)
	write("new", 3)
	o.replay(blocks["The way back"]...)
	count("old", 3)
	write("old", 4)
	o.replay(recipe[2])
	o.replay(blocks["Retiring a site"]...)
	old.Kill()
	write("new", 5)
	count("new", 5)
}
