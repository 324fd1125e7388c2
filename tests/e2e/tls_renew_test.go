package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// TestTLSRotationUnderLoad replaces the CA and all certificates as docs/certificates.md says.
func TestTLSRotationUnderLoad(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cert := func(args ...string) {
		proctest.NewCtl(t, "cert", "--dir", dir).Must(t, args...)
	}
	cert("ca")
	cert("client", "admin")
	c := proctest.StartWith(t, 3, func(p *proctest.Process) {
		cert("member", p.Name)
		p.TLSDir, p.ClientTLSDir = filepath.Join(dir, "members", p.Name), filepath.Join(dir, "clients", "admin")
		p.Args = []string{"--tls-dir", p.TLSDir}
	})
	unrenewed := proctest.Admin(t, c.Members[0]) // keeps its first certificate
	if _, err := unrenewed.Status(within(t), &ringdv1.StatusRequest{}); err != nil {
		t.Fatal(err)
	}
	load := keepLedger(c.Client())
	defer load.close(t)
	for _, step := range []string{"rotate-ca", "renew", "retire-ca"} {
		load.awaitWrites(t, 200)
		cert(step)
		for _, m := range c.Members {
			usesItsFiles(t, m)
		}
	}
	wait.For(t, "the connection with the old certificate to end", func(ctx context.Context) error {
		if _, err := unrenewed.Status(ctx, &ringdv1.StatusRequest{}); err == nil {
			return errors.New("it still works")
		}
		return nil
	})
	says(t, c.Members[0], "closed a connection whose certificate is no longer valid")
	load.awaitWrites(t, 200)
	set(t, c, map[string]string{"siblings_max": "90"}) // needs raft
}

// usesItsFiles waits until a member has taken over the files that its directory has now.
func usesItsFiles(t *testing.T, m *proctest.Process) {
	t.Helper()
	cas, caErr := certs.ReadCertificates(filepath.Join(m.TLSDir, certs.CAFile))
	own, ownErr := certs.ReadCertificates(filepath.Join(m.TLSDir, certs.CertFile))
	if err := errors.Join(caErr, ownErr); err != nil {
		t.Fatal(err)
	}
	says(t, m, fmt.Sprintf(`using the changed TLS files" tls.cas=%d tls.issuer=%q`, len(cas), own[0].Issuer.CommonName))
}

// TestTLSSwitchUnderLoad switches a running cluster to TLS as docs/certificates.md says.
func TestTLSSwitchUnderLoad(t *testing.T) {
	t.Parallel()
	ca, c := proctest.NewCA(t), proctest.Start(t, 3)
	restart := func(m *proctest.Process, load *ledger, args ...string) {
		m.Stop()
		load.awaitWrites(t, 100) // The other two members have to reach each other for this.
		m.Start(args...)
		c.WaitServing()
		load.awaitWrites(t, 100)
	}
	plainLoad := keepLedger(c.Client())
	for _, m := range c.Members {
		proctest.TLS(ca)(m)
		restart(m, plainLoad, "--tls-transition")
		mustSay(t, m.Log(), "--tls-transition is on")
	}
	says(t, c.Members[0], "a connection without TLS is in use")
	plainLoad.close(t)

	load := keepLedger(c.Client())
	defer load.close(t)
	for _, m := range c.Members {
		restart(m, load)
	}
	set(t, c, map[string]string{"siblings_max": "90"}) // needs raft
	for _, m := range c.Members {
		_, err := proctest.Admin(t, proctest.At(m.Name, m.At)).Status(within(t), &ringdv1.StatusRequest{})
		mustSay(t, fmt.Sprint(err), "requires TLS")
	}
}

// TestTLSDev pastes the command that "ringd dev --tls" prints, in a first run and in a second one.
func TestTLSDev(t *testing.T) {
	t.Parallel()
	ringd, dir := proctest.Binary(t, "ringd"), filepath.Join(t.TempDir(), "it's here")
	for range 2 {
		var log strings.Builder
		dev := exec.CommandContext(within(t), ringd, "dev", "--tls", "--nodes", "2", "--partitions", "32", "--base-port", "0", "--dir", dir)
		dev.Stderr, dev.SysProcAttr = &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
		out, err := dev.StdoutPipe()
		if err = errors.Join(err, dev.Start()); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(out)
		lines.Scan() // ready
		lines.Scan()
		paste := exec.Command("sh", "-c", lines.Text()+" && "+strings.TrimSuffix(lines.Text(), "status")+"user list")
		paste.Env = append(os.Environ(), "PATH="+filepath.Dir(ringd))
		printed, err := paste.CombinedOutput()
		if err = errors.Join(err, dev.Process.Signal(syscall.SIGTERM), dev.Wait()); err != nil {
			t.Fatalf("%v\n%s\n%s", err, printed, &log)
		}
		mustSay(t, string(printed), "n1", "admin")
	}
}
