package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func mustSay(t *testing.T, log string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(log, w) {
			t.Errorf("it does not say %q:\n%s", w, log)
		}
	}
}

func TestRefusesSecondProcess(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 1)
	second := proctest.New(t, "m0", cluster.Members[0].Dir)
	mustSay(t, refusedBeside(t, second, cluster.Members[0]), "in use by another ringd")
}

// refusedBeside starts p on the directory of a member that runs, whose file of
// endpoints has to survive.
func refusedBeside(t *testing.T, p, running *proctest.Process) string {
	t.Helper()
	path := filepath.Join(running.Dir, "endpoints.json")
	kept, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	log := p.StartRefused()
	if err := os.WriteFile(path, kept, 0o644); err != nil {
		t.Fatal(err)
	}
	return log
}

// TestDevEndsWhereAMemberCannotStart, and its last words say why.
func TestDevEndsWhereAMemberCannotStart(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := strconv.Itoa(taken.Addr().(*net.TCPAddr).Port)
	ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
	defer cancel()
	out, err := exec.CommandContext(ctx, proctest.Binary(t, "ringd"), "dev", "--nodes", "1", "--base-port", port, "--dir", t.TempDir()).CombinedOutput()
	if err == nil || ctx.Err() != nil || !strings.Contains(string(out), "address already in use") || !strings.Contains(string(out), "member n0 did not start") {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestRefusesMemberOfAnotherCluster(t *testing.T) {
	t.Parallel()
	one, two := proctest.Start(t, 1), proctest.Start(t, 1)
	one.Members[0].Stop()
	log := one.Members[0].StartRefused("--join", two.Members[0].At.GRPC)
	mustSay(t, log, "of cluster", "data directory of the right cluster")
}

func TestRefusesWipedMemberUnderItsName(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	m := cluster.Members[2]
	m.Kill()
	if err := os.RemoveAll(m.Dir); err != nil {
		t.Fatal(err)
	}
	log := m.StartRefused("--join", cluster.Members[0].At.GRPC)
	mustSay(t, log, "name", m.Name, "ringctl replace-disk")
	renamed := proctest.New(t, "m3", filepath.Join(t.TempDir(), "new"))
	renamed.Start("--join", cluster.Members[0].At.GRPC)
}

func TestRefusesOlderCopy(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	m := cluster.Members[1]
	m.Stop()
	older := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(older, os.DirFS(m.Dir)); err != nil {
		t.Fatal(err)
	}
	m.Start()
	cluster.WaitServing()
	c := cluster.Client()
	if _, err := c.Bucket("b").Put(within(t), "k", []byte("v"), client.W(client.All)); err != nil {
		t.Fatal(err)
	}
	m.Stop()
	if err := os.RemoveAll(m.Dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(older, m.Dir); err != nil {
		t.Fatal(err)
	}
	mustSay(t, m.StartRefused(), "older", "ringctl replace-disk")
}

func TestRefusesBadSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, c := range map[string]struct {
		args []string
		says string
	}{
		"neither bootstrap nor join": {nil, "--bootstrap"},
		"open to others":             {[]string{"--bootstrap", "--listen", "0.0.0.0:0"}, "--insecure"},
		"partitions":                 {[]string{"--bootstrap", "--partitions", "100"}, "power of two"},
		"replicas":                   {[]string{"--bootstrap", "--replicas", "0"}, "replicas is 0"},
		"gossip key":                 {[]string{"--bootstrap", "--gossip-key", "c2hvcnQ="}, "16, 24 or 32 bytes"},
		"weight":                     {[]string{"--bootstrap", "--weight", "0"}, "weight"},
		"memory without a unit":      {[]string{"--bootstrap", "--memory", "512"}, "at least 512MiB"},
		"memory that is no size":     {[]string{"--bootstrap", "--memory", "lots"}, "512MiB or 4GB"},
		"more memory than there is":  {[]string{"--bootstrap", "--memory", "1000TiB"}, "only"},
		"config file":                {[]string{"--config", filepath.Join(dir, "none.yaml")}, "there is no file"},
	} {
		t.Run(name, func(t *testing.T) {
			p := proctest.New(t, "m", filepath.Join(t.TempDir(), "data"))
			mustSay(t, p.StartRefused(c.args...), c.says)
		})
	}
}

func TestOutputToAFullDevice(t *testing.T) {
	t.Parallel()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	for _, line := range []string{"--help", "dev --help", "--version", "dev --nodes 1 --base-port 0 --dir dev"} {
		var said strings.Builder
		cmd := exec.CommandContext(within(t), proctest.Binary(t, "ringd"), strings.Fields(line)...)
		cmd.Dir = t.TempDir()
		cmd.Stdout = full
		cmd.Stderr = &said
		if err := cmd.Run(); err == nil || !strings.Contains(said.String(), syscall.ENOSPC.Error()) {
			t.Errorf("ringd %s: %v\n%s", line, err, &said)
		}
	}
}

func TestConfigFileAndEnvironment(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ringd.yaml")
	if err := os.WriteFile(path, []byte("bootstrap: true\nreplicas: 1\npartitions: 8\nzone: from-file\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("RINGD_ZONE", "from-environment")
	p := proctest.New(t, "m", filepath.Join(t.TempDir(), "data"), proctest.Args("--config", path))
	p.Start()
	status := proctest.Status(t, p)
	if status.Partitions != 8 || status.Self.Zone != "from-environment" {
		t.Fatalf("%v", status)
	}
}

// TestStartingMemberTellsNothing of what its data directory says, before it has asked the others
// whether that is the last that it had.
func TestStartingMemberTellsNothing(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3)
	m, admin := c.Members[0], proctest.Admin(t, c.Members[0])
	m.Stop()
	for _, other := range c.Members[1:] {
		other.Signal(syscall.SIGSTOP)
	}
	if err := m.Begin("--listen", m.At.GRPC); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "an answer", func(ctx context.Context) error {
		_, err := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
		if !strings.Contains(fmt.Sprint(err), "it has not heard from its cluster yet") {
			if err == nil {
				t.Fatal("it tells of bucket types")
			}
			return err // it does not listen yet
		}
		return nil
	})
	for _, other := range c.Members[1:] {
		other.Signal(syscall.SIGCONT)
	}
	wait.For(t, "the others to be heard", func(ctx context.Context) error {
		_, err := admin.ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
		return err
	})
}
