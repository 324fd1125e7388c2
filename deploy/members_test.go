package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/wait"
)

// within bounds every wait. It is generous, for a busy machine.
const within = 90 * time.Second

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var patiently = wait.Limits{Within: within, Every: 100 * time.Millisecond}

// program returns the path of ringd or ringctl.
func program(t *testing.T, name string) string {
	path, err := filepath.Abs(filepath.Join("..", "bin", name))
	must(t, err)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf(`%v: run "make build" first`, err)
	}
	return path
}

// site runs the members of a deployment on loopback addresses. A temporary directory stands for the root of
// their file system.
type site struct {
	t       *testing.T
	root    string
	env     []string // of ringctl
	members []*process.Process
}

func newSite(t *testing.T) *site { return &site{t: t, root: t.TempDir()} }

// rooted moves the absolute path in NAME=PATH below the site's root. It leaves other settings alone.
func (s *site) rooted(setting string) string {
	return strings.Replace(setting, "=/", "="+s.root+"/", 1)
}

func (s *site) setenv(name, value string) { s.env = append(s.env, s.rooted(name+"="+value)) }

func (s *site) writeFile(path, text string) {
	must(s.t, os.MkdirAll(filepath.Dir(s.root+path), 0o700))
	must(s.t, os.WriteFile(s.root+path, []byte(text), 0o440))
}

func (s *site) writePassword(path string) { s.writeFile(path, "a password for tests") }

// writeCertificate makes a CA, and in dir a certificate for the members with the given names.
func (s *site) writeCertificate(dir, names string, hosts ...string) {
	_, err := s.ringctl("cert", "ca")
	must(s.t, err)
	_, err = s.ringctl(append([]string{"cert", "member", "--out", s.root + dir, names}, hosts...)...)
	must(s.t, err)
}

// add describes a member. Its addresses and data directory replace those in args.
func (s *site) add(name string, args ...string) {
	p := &process.Process{
		Name: name, Dir: filepath.Join(s.root, name), Program: program(s.t, "ringd"),
		Host: fmt.Sprintf("127.0.0.%d", 2+len(s.members)), Output: s.t.Output(),
	}
	// Members have to know each other's ports before they start.
	free, err := process.FreeAddresses(p.Host, 1)
	must(s.t, err)
	p.At.GRPC = free[0]
	for _, arg := range args {
		if !strings.HasPrefix(arg, "--join=") {
			p.Args = append(p.Args, s.rooted(arg))
		}
	}
	p.Args = append(p.Args, "--data-dir", p.Dir, "--listen", p.At.GRPC)
	s.members = append(s.members, p)
}

// start starts the members that don't run, and waits until all serve.
func (s *site) start() { s.startOnly(s.members...) }

func (s *site) startOnly(members ...*process.Process) {
	var join []string
	for _, p := range s.members {
		join = append(join, "--join", p.At.GRPC)
	}
	for _, p := range members {
		if !p.Running() {
			must(s.t, p.Begin(join...))
			s.t.Cleanup(p.Kill)
		}
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), within)
	defer cancel()
	for _, p := range members {
		must(s.t, p.Serving(ctx))
	}
}

func (s *site) ringctl(args ...string) ([]byte, error) {
	cmd := exec.Command(program(s.t, "ringctl"), args...)
	cmd.Dir, cmd.Env, cmd.Stderr = s.root, append([]string{"HOME=" + s.root}, s.env...), s.t.Output()
	return cmd.Output()
}

// askOnce has ringctl ask the first member, whose certificate must name the host ringd.
func (s *site) askOnce(args ...string) ([]byte, error) {
	return s.ringctl(append(args, "--addr", s.members[0].At.GRPC, "--tls-server-name", "ringd")...)
}

// ask repeats askOnce until it succeeds.
func (s *site) ask(args ...string) (out []byte) {
	s.t.Helper()
	patiently.For(s.t, "ringctl to succeed", func(context.Context) (err error) {
		out, err = s.askOnce(args...)
		return err
	})
	return out
}

// checkServes checks that three owners store a value, and that accounts are on.
func (s *site) checkServes() {
	s.t.Helper()
	s.ask("put", "carts", "alice", "milk", "--overwrite", "--w", "3", "--pw", "3")
	if got := s.ask("get", "carts", "alice"); string(got) != "milk" {
		s.t.Errorf("read %q, want milk", got)
	}
	if _, err := s.askOnce("get", "carts", "alice", "--user", "nobody"); err == nil {
		s.t.Error("an unknown user may read")
	}
}

// waitForOwners waits until the cluster has n members, and all of them own slots.
func (s *site) waitForOwners(n int) {
	s.t.Helper()
	type member struct{ Slots int }
	patiently.For(s.t, "all members to own slots", func(context.Context) error {
		var status struct{ Members []member }
		must(s.t, json.Unmarshal(s.ask("status", "-o", "json"), &status))
		if len(status.Members) != n || slices.Contains(status.Members, member{Slots: 0}) {
			return fmt.Errorf("the members are %+v, want %d with slots", status.Members, n)
		}
		return nil
	})
}

// flagValue returns the value of --name=VALUE in args.
func flagValue(t *testing.T, args []string, name string) string {
	t.Helper()
	for _, arg := range args {
		if value, ok := strings.CutPrefix(arg, "--"+name+"="); ok {
			return value
		}
	}
	t.Fatalf("--%s is missing in %s", name, args)
	return ""
}
