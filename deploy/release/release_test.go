package main

import (
	"archive/zip"
	"crypto/x509"
	"encoding/pem"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/testing/released"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pack writes a release of the programs of "make build", for this machine and for Windows, and returns its
// directory. Compiling takes minutes, and is left to "make deploy-test RUN=dist".
func pack(t *testing.T) string {
	b, err := readBuild(host, "../../bin")
	if err != nil {
		t.Fatalf(`%v: run "make build" first`, err)
	}
	for i := range b.programs {
		b.programs[i].data = []byte("a program that is quick to compress")
	}
	o := options{repository: "../..", maintainer: "unknown", out: t.TempDir()}
	r, err := newRelease(o, source{o.repository, time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)}, b)
	must(t, err)
	r.version = "1.2.0~rc.1"
	must(t, r.write(b))
	b.target = target{"windows", "amd64"}
	must(t, r.write(b))
	must(t, r.writeChart())
	must(t, writeChecksums(o.out))
	return o.out
}

// TestRelease reads a release with the tools of its users.
func TestRelease(t *testing.T) {
	dir := pack(t)
	const unpack = "dpkg-deb --extract *.deb root && cd root/usr/share && "
	for _, c := range []struct {
		command string
		want    []string
	}{
		{"sha256sum --check SHA256SUMS", []string{".deb: OK", ".rpm: OK", ".tar.gz: OK", ".zip: OK", ".cdx.json: OK"}},
		{"tar --utc -tvf *.tar.gz", []string{"-rwxr-xr-x", "2026-01-31 12:00 ringd_1.2.0~rc.1_" + host.String() + "/ringd\n"}},
		{"tar -tf *.tar.gz", []string{"/docs/runbook.md\n", "/deploy/monitoring/alerts.yml\n"}},
		{"tar -xOf *.tar.gz", []string{"==== github.com/hashicorp/raft@", "Mozilla Public License"}},
		{"cat ringd_*.cdx.json", []string{`"purl": "pkg:golang/github.com/hashicorp/raft@v`, `"purl": "pkg:golang/stdlib@1.`}},
		{"dpkg-deb --info *.deb control conffiles postinst", []string{"Version: 1.2.0~rc.1\n", "\n/etc/ringd/ringd.yaml\n", "useradd"}},
		{"dpkg-deb --contents *.deb", []string{"/usr/bin/ringd", "/system/ringd.service", "/completions/ringctl", "/zsh/vendor-completions/_ringctl", "/ringd-dev.1.gz"}},
		{unpack + "zcat man/man1/ringctl-set-add.1.gz", []string{".SH SYNOPSIS\n.nf\nringctl set add", ".TP\n" + `\fB\-\-addr strings\fR`}},
		{unpack + "zcat man/man1/ringctl-exit-codes.1.gz", []string{".TH RINGCTL-EXIT-CODES 1 2026-01-31"}},
		{"helm show chart *.tgz && helm template ringd *.tgz", []string{"version: 1.2.0-rc.1\n", "kind: StatefulSet"}},
		{"rpm -qp --info --list *.rpm", []string{": 1.2.0~rc.1\n", "/usr/bin/ringd", "/zsh/site-functions/_ringctl", "/doc/ringd/docs\n"}},
	} {
		tool, _, _ := strings.Cut(c.command, " ")
		t.Run(tool, func(t *testing.T) {
			if _, err := exec.LookPath(tool); err != nil {
				t.Skipf("needs %s", tool)
			}
			out := shell(t, dir, c.command)
			for _, want := range c.want {
				if !strings.Contains(out, want) {
					t.Errorf("%s does not print %q:\n%.3000s", c.command, want, out)
				}
			}
		})
	}
	t.Run("the manual", func(t *testing.T) { checkManual(t, dir) })
	t.Run("zip", func(t *testing.T) {
		const name = "ringctl_1.2.0~rc.1_windows_amd64"
		archive, err := zip.OpenReader(filepath.Join(dir, name+".zip"))
		must(t, err)
		defer archive.Close()
		_, err = fs.ReadFile(archive, name+"/ringctl")
		must(t, err)
	})
	t.Run("the image trusts the public CAs", func(t *testing.T) {
		text, err := os.ReadFile(filepath.Join(dir, "image", host.arch, "etc/ssl/certs/ca-certificates.crt"))
		must(t, err)
		var names []string
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			ca, err := x509.ParseCertificate(block.Bytes)
			must(t, err)
			names = append(names, ca.Subject.CommonName)
		}
		if len(names) < 50 || !slices.Contains(names, "ISRG Root X1") {
			t.Errorf("the CAs are %q", names)
		}
		shell(t, "..", `grep -F '${TARGETARCH}/etc /etc' Dockerfile`)
	})
	t.Run("identical in another environment", func(t *testing.T) {
		t.Setenv("RINGCTL_ADDR", "127.0.0.9:1")
		defer syscall.Umask(syscall.Umask(0o077))
		shell(t, pack(t), "diff SHA256SUMS '"+dir+"' >&2")
	})
}

func shell(t *testing.T, dir, command string) string {
	t.Helper()
	cmd := exec.Command("sh", "-c", command)
	cmd.Dir = dir
	out, err := output(cmd)
	must(t, err)
	return out
}

func TestMistakesAreNamedBeforeAnythingIsWritten(t *testing.T) {
	out := filepath.Join(t.TempDir(), "dist")
	for mistake, o := range map[string]options{
		"linux/x86":   {repository: "../..", out: out, commit: "HEAD", targets: "linux/x86"},
		"no-such-tag": {repository: "../..", out: out, commit: "no-such-tag", targets: allTargets},
	} {
		if err := run(o); err == nil || !strings.Contains(err.Error(), mistake) {
			t.Errorf("the error does not name %s: %v", mistake, err)
		}
		if _, err := os.Stat(out); err == nil {
			t.Errorf("%s: the output directory was created", mistake)
		}
	}
}

func TestCommitIsLabelledWithItsOwnRelease(t *testing.T) {
	if _, err := git("../..", "cat-file", "-e", "eac9cf4"); err != nil {
		t.Skip(released.ErrNoHistory)
	}
	const untagged, suffix = "v0.0.0-20260131120000-0123abcdef01", "+git20260131120000.0123abc"
	for _, c := range []struct{ commit, module, want string }{
		{"eac9cf4", untagged, "0.1.0" + suffix},
		{released.Quotas, untagged, "0.6.0" + suffix},
		{released.Snapshots + "~1", untagged, "0.7.0" + suffix},
		{released.Snapshots, "v0.7.1", "0.7.1"},
		{"HEAD", untagged, version.Base + suffix},
	} {
		src, err := checkOut("../..", c.commit, filepath.Join(t.TempDir(), "source"))
		must(t, err)
		info := &debug.BuildInfo{Main: debug.Module{Path: "github.com/ringd/ringd", Version: c.module}}
		if got := src.version(info); got != c.want {
			t.Errorf("%s is labelled %s, want %s", c.commit, got, c.want)
		}
	}
}

func TestRoffKeepsText(t *testing.T) {
	if got, want := roff(".gz --x\n.SH '\\n'"), `\&.gz \-\-x`+"\n"+`\&.SH \(aq\en\(aq`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
