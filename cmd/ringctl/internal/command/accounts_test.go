package command

import (
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// startAsAdmin starts a member with TLS. Commands log in as admin, with the given password.
func startAsAdmin(t *testing.T, password string) *session {
	s, dir := &session{t: t, env: map[string]string{}}, t.TempDir()
	s.ok("cert", "ca", "--dir", dir)
	s.ok("cert", "member", "node0", "--dir", dir)
	source, err := certs.Open(certs.Files{Dir: filepath.Join(dir, "members", "node0")}, nil)
	must(err)
	s.cluster = fakecluster.New(t, 1, grpc.Creds(credentials.NewTLS(source.Current().ServerConfig())))
	s.env = map[string]string{
		addrVariable: s.cluster.Addresses()[0], "RINGCTL_TLS_CA": filepath.Join(dir, certs.CAFile), "RINGCTL_USER": "admin", "RINGCTL_PASSWORD": password,
	}
	return s
}

func TestEnableWarnsOfALockout(t *testing.T) {
	for password, wantWarning := range map[string]bool{fakecluster.Password: false, "mistyped": true} {
		code, out, errOut := startAsAdmin(t, password).run("accounts", "enable")
		warned := strings.Contains(errOut, "your own login is refused") && strings.Contains(errOut, "docs/accounts.md")
		if code != exit.OK || !strings.Contains(out, "accounts are on") || warned != wantWarning {
			t.Errorf("with the password %q: exit code %d\n%s%s", password, code, out, errOut)
		}
	}
}

func TestAccountFlagsMixedUp(t *testing.T) {
	s, file := startAsAdmin(t, fakecluster.Password), write(t, filepath.Join(t.TempDir(), "f"), "a new password")
	s.ok("accounts", "enable")
	s.fails(exit.Denied, "--new-password-file", "user", "create", "bob", "--password-file", file)
	s.fails(exit.Denied, "--new-password-file", "user", "password", "admin", "--password-file", file)
	s.fails(exit.NotFound, "for a role, use --to-role", "grant", "--action", "read", "--everything", "--to", "rr")
	start(t).fails(exit.Usage, "--new-password-file", "user", "create", "bob", "--password-file", file)
}

func TestBucketsSaysThatItLeavesSomeOut(t *testing.T) {
	s := startAsAdmin(t, fakecluster.Password) // the fake gives its users no grants
	for _, hides := range []bool{false, true} {
		if hides {
			s.ok("accounts", "enable")
		}
		if code, _, errOut := s.run("buckets"); code != exit.OK || strings.Contains(errOut, "may not list") != hides {
			t.Errorf("accounts are on: %v; exit code %d\n%s", hides, code, errOut)
		}
	}
}
