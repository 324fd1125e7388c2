package e2e

import (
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
)

// readmeExample returns the first code block under a heading of README.md.
func readmeExample(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)\n## " + heading + "\n.*?```\\w+\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("README.md has no example under %q", heading)
	}
	return string(block[1])
}

// withAddr makes ringctl in a script talk to addr in place of its default address.
func withAddr(addr, script string) string {
	return "export RINGCTL_ADDR=" + addr + "\n" + strings.ReplaceAll(script, "bin/ringctl", "ringctl")
}

// readmeProgram is the program around the statements of the Go example.
const readmeProgram = `package main

import (
	"context"

	"github.com/ringd/ringd/client"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), %d)
	defer cancel()
	%s
}
`

func TestReadmeOnOneMachine(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	dir := t.TempDir()
	addr := startDev(t, dir).addrs[0]
	first, err := member.ReadEndpoints(filepath.Join(dir, "n0"))
	if err != nil {
		t.Fatal(err)
	}
	commands := strings.ReplaceAll(readmeExample(t, "Store a value"), "127.0.0.1:7602", first.HTTP)
	// Each command runs by itself, so that the output of one can't pass for that of another.
	var printed string
	for command := range strings.Lines(commands) {
		printed += o.follow(withAddr(addr, command))
	}
	mustSay(t, printed, "3 replicas", "milk")

	code := strings.ReplaceAll(readmeExample(t, "Call it from Go"), "127.0.0.1:7600", addr)
	code = regexp.MustCompile(`err :?= .*`).ReplaceAllString(code, "$0\nif err != nil { panic(err) }")
	source := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(source, fmt.Appendf(nil, readmeProgram, proctest.Within, code), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "go", "run", source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := o.expect(0, withAddr(addr, "ringctl get carts alice")); strings.TrimSpace(got) != "milk, eggs" {
		t.Errorf("the cart is %q", got)
	}
}

func TestReadmeOnThreeHosts(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	example := readmeExample(t, "Run it on three hosts")
	addrs := make(map[string]string)
	for _, host := range []string{"h1", "h2", "h3", "h4"} {
		free, err := process.FreeAddresses(proctest.RandomHost(), 1)
		if err != nil {
			t.Fatal(err)
		}
		addrs[host] = free[0]
		example = strings.ReplaceAll(example, host+":7600", addrs[host])
	}
	// Each step begins with a comment that names its hosts.
	steps := strings.Split(example, "# on ")[1:]
	if len(steps) != 3 {
		t.Fatalf("the example has %d steps", len(steps))
	}
	members := make(map[string]*proctest.Process)
	start := func(step string) {
		comment, flags, _ := strings.Cut(step, "\nringd ")
		for _, host := range regexp.MustCompile(`h\d`).FindAllString(comment, -1) {
			dir := t.TempDir()
			local := strings.NewReplacer("0.0.0.0:7600", addrs[host], "--data-dir data", "--data-dir "+dir).Replace(flags)
			members[host] = proctest.New(t, host, dir, proctest.Args(strings.Fields(local)...), proctest.Args("--partitions=8"))
			members[host].Launch()
		}
		for _, m := range members {
			m.WaitServing()
		}
	}
	start(steps[0])
	o.expect(0, withAddr(addrs["h1"], "ringctl status --wait 1m; ringctl put carts alice milk"))
	start(steps[1])
	host, commands, _ := strings.Cut(steps[2], "\n")
	o.follow(withAddr(addrs[host], commands))
	members["h3"].Ended()
	o.expect(0, withAddr(addrs["h4"], "ringctl get carts alice --r all"), "milk")
	if proctest.Status(t, members["h4"]).Self.Slots == 0 {
		t.Error("h4 owns nothing")
	}
}
