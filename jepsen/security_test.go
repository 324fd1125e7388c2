package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

// remoteShell defines ssh and scp for hosts that are network namespaces. The variable with a host's name holds its
// namespace, and its home directory is beside that of the user.
const remoteShell = `
mount --bind ../hosts /etc/hosts
ssh() { (cd "../$1" && ip netns exec "${!1}" sh -c "$2"); }
scp() { local to=${!#}; cp "${@:1:$#-1}" "../${to/://}"; }
`

// TestTenCommands runs the first two shell blocks of docs/security.md as they are written.
func TestTenCommands(t *testing.T) {
	page, err := os.ReadFile("../docs/security.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), 2)
	setUp, try := blocks[0][1], blocks[1][1]
	if n := len(regexp.MustCompile(`(?m)^[^#\s]`).FindAllString(setUp, -1)); n != 10 {
		t.Errorf("the page has %d commands", n)
	}
	// transfers asks every member. With one --addr, it reaches two of them at IP addresses that no certificate names.
	out := runOnFourHosts(t, setUp+"ringctl transfers --addr db1:7600\nset +e\n"+try+`echo "exit code $?"`)
	t.Log(out)
	for _, want := range []string{"milk", `get "payroll" "alice": denied`, "exit code 8"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

// runOnFourHosts runs a script on a user's host, which reaches the hosts db1, db2 and db3, and returns its output.
func runOnFourHosts(t *testing.T, script string) string {
	if err := hosts.Available(); err != nil {
		t.Skip(err)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	network, err := hosts.New()
	check(err)
	t.Cleanup(func() { check(network.Close()) })
	dir := t.TempDir()
	home := filepath.Join(dir, "user")
	path := []string{filepath.Dir(proctest.Binary(t, "ringd")), filepath.Dir(proctest.Binary(t, "ringctl")), os.Getenv("PATH")}
	env := []string{"HOME=" + home, "PATH=" + strings.Join(path, ":")}
	var names []byte
	var last *hosts.Host
	for _, name := range []string{"db1", "db2", "db3", "user"} {
		last, err = network.AddHost()
		check(err)
		check(os.Mkdir(filepath.Join(dir, name), 0o700))
		env, names = append(env, name+"="+last.Namespace), fmt.Appendln(names, last.IP, name)
	}
	check(os.WriteFile(filepath.Join(dir, "hosts"), names, 0o600))

	ctx, cancel := context.WithTimeout(t.Context(), 2*proctest.Within)
	defer cancel()
	// The script gets its own mounts and process ids. So only it sees the names, and the members end with it.
	line := append(last.Enter(), "unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "bash", "-ec", remoteShell+script)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.Env = home, env
	out, err := cmd.CombinedOutput()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(dir, "db1", "ringd.log"))
		t.Fatalf("%v\n%s\nthe log of db1:\n%s", err, out, log)
	}
	return string(out)
}
