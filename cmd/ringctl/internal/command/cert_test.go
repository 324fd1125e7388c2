package command

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/access/certs"
)

const oneDay = 24 * time.Hour

// shownCert is a certificate in the JSON output.
type shownCert struct {
	Names, Hosts []string
	Issuer       string
	Expires      time.Time
}

func TestCertIssuesAndRotates(t *testing.T) {
	s, dir := start(t), t.TempDir()
	cert := func(args ...string) []shownCert {
		var out struct{ Certificates []shownCert }
		must(json.Unmarshal([]byte(s.ok(append([]string{"cert", "--dir", dir, "-o", "json"}, args...)...)), &out))
		return out.Certificates
	}
	oldCA := cert("ca")[0]
	oldKey, err := os.ReadFile(filepath.Join(dir, "ca.key"))
	must(err)
	s.fails(exit.Precondition, "has a CA already", "cert", "ca", "--dir", dir)
	cert("member", "n1, pod-*", "n1.example.com", "10.0.0.1", "localhost")
	if end := cert("client", "alice", "--days", "2")[0].Expires; time.Until(end).Round(oneDay) != 2*oneDay {
		t.Errorf("a certificate for 2 days expires at %v", end)
	}
	member := filepath.Join(dir, "members", "n1,pod-all")
	for _, step := range []string{"rotate-ca", "renew", "retire-ca"} {
		if step == "renew" {
			s.fails(exit.Failed, "is still from the CA", "cert", "retire-ca", "--dir", dir)
		}
		cert(step)
		if _, err := certs.OpenMember(certs.Files{Dir: member}, "pod-7", nil); err != nil {
			t.Errorf("after %s: %v", step, err)
		}
	}
	shown := cert("show", member)
	if len(shown) != 2 || shown[1].Issuer == oldCA.Issuer || !slices.Equal(shown[1].Names, []string{"n1", "pod-*"}) ||
		strings.Join(shown[1].Hosts, " ") != "n1.example.com localhost 10.0.0.1 127.0.0.1 ::1" {
		t.Errorf("after the rotation: %+v", shown)
	}
	kept, _ := filepath.Glob(filepath.Join(dir, "ca-*.key"))
	if len(kept) != 1 {
		t.Fatalf("old keys: %v", kept)
	}
	if text, err := os.ReadFile(kept[0]); err != nil || !slices.Equal(text, oldKey) {
		t.Errorf("the old key was not kept: %v", err)
	}
	for _, key := range []string{kept[0], filepath.Join(dir, "ca.key"), filepath.Join(member, "tls.key")} {
		if info, err := os.Stat(key); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s is not private: %v, %v", key, info, err)
		}
	}
}

// A rotation that seems to succeed must not leave the members with the old CA.
func TestRotationTellsOfMembersThatItMisses(t *testing.T) {
	const missed = "no member's certificate"
	s, dir := start(t), t.TempDir()
	s.ok("cert", "ca", "--dir", dir)
	s.ok("cert", "member", "n1", "--dir", dir, "--out", t.TempDir())
	s.ok("cert", "rotate-ca", "--dir", dir)
	s.fails(exit.Failed, "no certificate to renew", "cert", "renew", "--dir", dir)
	s.ok("cert", "client", "alice", "--dir", dir)
	for _, step := range []string{"rotate-ca", "renew", "retire-ca"} {
		if out := s.ok("cert", step, "--dir", dir); !strings.Contains(out, missed) {
			t.Errorf("%s without members:\n%s", step, out)
		}
	}
	s.ok("cert", "member", "n1", "--dir", dir)
	if out := s.ok("cert", "renew", "--dir", dir); strings.Contains(out, missed) {
		t.Errorf("renew with a member:\n%s", out)
	}
}

func TestCertTypedWrong(t *testing.T) {
	s, dir := start(t), t.TempDir()
	s.fails(exit.NotFound, "ringctl cert ca", "cert", "client", "alice", "--dir", dir)
	s.ok("cert", "ca", "--dir", dir)
	if out := s.ok("cert", "retire-ca", "--dir", dir); !strings.Contains(out, "no old CA to retire") {
		t.Errorf("retire-ca without rotate-ca:\n%s", out)
	}
	s.ok("cert", "rotate-ca", "--dir", dir)
	if out := s.ok("cert", "retire-ca", "--dir", dir); !strings.Contains(out, "refuse certificates of the old CA") {
		t.Errorf("retire-ca after rotate-ca:\n%s", out)
	}
	s.fails(exit.Usage, "without a port", "cert", "member", "n1", "10.0.0.1:7600", "--dir", dir)
	s.fails(exit.Usage, "names no member", "cert", "member", "*.example.com", "--dir", dir)
	s.fails(exit.Usage, "from 1 to", "cert", "client", "alice", "--days", "0", "--dir", dir)
	s.fails(exit.Failed, "name of a directory", "cert", "client", "../alice", "--dir", dir)
	s.fails(exit.Failed, "has the key of a CA", "cert", "client", "alice", "--out", dir, "--dir", dir)
	s.fails(exit.Failed, "has no certificate", "cert", "show", filepath.Join(dir, "ca.key"))
}

func TestHTTPPortIsNotBlamedOnTheCertificate(t *testing.T) {
	s, dir := start(t), t.TempDir()
	s.ok("cert", "ca", "--dir", dir)
	s.ok("cert", "client", "shop", "--dir", dir)
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	s.fails(exit.Denied, "not a member's gRPC port", "status", "--addr", server.Listener.Addr().String(), "--tls-dir", filepath.Join(dir, "clients", "shop"))
}
