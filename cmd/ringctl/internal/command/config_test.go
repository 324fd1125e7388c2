package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestSavedClusters(t *testing.T) {
	s, home := startReal(t), t.TempDir()
	s.env = map[string]string{"HOME": home}
	s.fails(exit.Usage, "--addr is empty", "config", "set", "dev")
	s.ok("config", "set", "dev", "--addr", s.member.address)
	t.Chdir(home)
	s.fails(exit.NotFound, "--tls-ca", "config", "set", "prod", "--addr", "db1:7600", "--tls-ca", "ca.crt")
	s.ok("config", "set", "prod", "--addr", "db1:7600", "--tls-ca", write(t, "ca.crt", ""), "--user", "bob")
	s.ok("put", "b", "k", "v")

	s.ok("config", "use", "prod")
	s.ok("get", "b", "k", "--cluster", "dev")
	s.ok("config", "set", "prod", "--user", "")
	if got := parse(t, s.ok("config", "show", "-o", "json")); got["user"] != "" || got["tls_ca"] != filepath.Join(home, "ca.crt") {
		t.Errorf("prod is %v", got)
	}
	s.fails(exit.NotFound, "it has dev, prod", "config", "use", "prd")
	s.fails(exit.Usage, "it has dev, prod", "status", "--cluster", "prd")
	s.ok("config", "remove", "prod")
	if got := s.ok("config", "list", "-o", "json"); strings.Contains(got, "prod") {
		t.Errorf("prod was removed: %s", got)
	}
	if info, err := os.Stat(".config/ringctl/config.yaml"); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file: %v, %v", info, err)
	}
}

func TestOrderOfSettings(t *testing.T) {
	file := write(t, filepath.Join(t.TempDir(), "config"), "\ufeffcurrent: prod\r\n"+`clusters:
  prod: {addr: "a:1, b:1", tls-ca: /ca, user: 007, password-file: ~/pw}
  dev: {addr: [d:1]}`)
	for _, test := range []struct{ env, flags, want string }{
		{"", "", "[a:1 b:1] /ca 007 /h/pw"},
		{"", "--addr b:1", "[b:1] /ca 007 /h/pw"},
		{"", "--addr x:1", "[x:1]"},
		{"", "--addr x:1 --cluster prod", "[x:1] /ca 007 /h/pw"},
		{"", "--user bob", "[a:1 b:1] /ca bob"},
		{"", "--user=", "[a:1 b:1] /ca"},
		{"", "--tls-dir /d", "[a:1 b:1] /d"},
		{"RINGCTL_CLUSTER=dev", "", "[d:1]"},
		{"RINGCTL_ADDR=x:1", "", "[x:1]"},
		{"RINGCTL_ADDR=x:1", "--cluster dev", "[d:1]"},
		{"RINGCTL_TLS_CA=/env", "", "[a:1 b:1] /env 007 /h/pw"},
		{"RINGCTL_TLS_CA=/env", "--tls-ca /flag", "[a:1 b:1] /flag 007 /h/pw"},
		{"RINGCTL_PASSWORD=sesame", "", "[a:1 b:1] /ca 007"},
	} {
		name, value, _ := strings.Cut(test.env, "=")
		s := &session{t: t, env: map[string]string{"HOME": "/h", "RINGCTL_CONFIG": file, name: value}}
		c := parse(t, s.ok(strings.Fields("config show -o json "+test.flags)...))
		got := strings.Fields(fmt.Sprintln(c["addr"], c["tls_dir"], c["tls_ca"], c["user"], c["password_file"]))
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s %s: got %v, want %s", test.env, test.flags, got, test.want)
		}
	}
}

func TestBadConfigurationFile(t *testing.T) {
	for text, says := range map[string]string{
		"clusters:\n  a:\n    password: x": `line 3: there is no setting "password"`,
		"clusters:\n\ta: {}":               "indent with spaces",
		"current: a":                       `there is no cluster "a"`,
		"current: a\n---\ncurrent: b":      "several documents",
	} {
		s := &session{t: t, env: map[string]string{"RINGCTL_CONFIG": write(t, filepath.Join(t.TempDir(), "config"), text)}}
		s.fails(exit.Usage, says, "config", "show")
		s.ok("version")
	}
}

func TestMistakesAboutAccess(t *testing.T) {
	s := start(t)
	for args, says := range map[string]string{
		"status --user bob":                                      "only sent over TLS",
		"status --user bob:sesame --tls":                         "takes only a name",
		"status --user bob --tls":                                "use --password-file or RINGCTL_PASSWORD",
		"status --password-file f":                               "needs --user",
		"status --tls-cert f":                                    "both a certificate and its key",
		"put b k v --password sesame":                            "no flag takes a password",
		"grant read --to bob":                                    "--action read --bucket",
		"user create bob":                                        "use --new-password-file",
		"grant --action read --bucket b":                         "--to USER or --to-role ROLE",
		"grant --action read --to bob":                           "give one range",
		"grant --action read --to bob --everything --bucket b":   "give one range",
		"grant --action read --to bob --bucket-type t --bucket=": "--bucket is empty",
		"grant --action delete --to bob --everything":            "use read, write, list or administer",
		"grant --role admin --to bob --bucket b":                 "--role takes only",
		"revoke --action read --from bob --bucket a --bucket b":  "given twice",
	} {
		s.fails(exit.Usage, says, strings.Fields(args)...)
	}
	s.askSecret = func(_ context.Context, prompt string) (string, error) { return prompt, nil }
	s.fails(exit.Usage, "passwords differ", "user", "create", "bob")
	s.askSecret = func(context.Context, string) (string, error) { return "open sesame", nil }
	s.fails(exit.Usage, "only sent over TLS", "user", "create", "bob")
	s.fails(exit.Denied, "does not use TLS", "status", "--tls", "--user", "bob")
}
