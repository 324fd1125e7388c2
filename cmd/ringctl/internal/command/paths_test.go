package command

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// A flag or a command that is added later fails here until it reads its input like the others.
func TestEveryDurationAndPathIsReadAsTyped(t *testing.T) {
	home := t.TempDir()
	ctl := cli.NewSession(t.Context(), nil, func(name string) string { return map[string]string{"HOME": home}[name] }, cli.Streams{})
	namesPath := regexp.MustCompile(`^(file|directory)\b|\b(this|an HTML) (file|directory)\b`)
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			typed, want := "~/x", filepath.Join(home, "x")
			if f.Value.Type() == "duration" {
				typed, want = "7d", "168h0m0s"
			} else if !strings.HasPrefix(f.Value.Type(), "string") || !namesPath.MatchString(f.Usage) {
				return
			}
			if err := f.Value.Set(typed); err != nil || f.Value.String() != want {
				t.Errorf("%s --%s=%s is %s, %v", cmd.CommandPath(), f.Name, typed, f.Value, err)
			}
		})
		takesPaths := strings.Contains(cmd.Use, "DIR") || strings.Contains(cmd.Use, "FILE") && !strings.Contains(cmd.Use, "--file")
		if takesPaths != slices.Contains(pathCommands, strings.TrimPrefix(cmd.CommandPath(), "ringctl ")) {
			t.Errorf("pathCommands is wrong about %s", cmd.CommandPath())
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(newRoot(ctl, "test"))
}

func TestPathsMayBeginAtHome(t *testing.T) {
	s, home := startReal(t), t.TempDir()
	s.env = map[string]string{addrVariable: s.member.address, "HOME": home, "RINGCTL_CONFIG": "~/ringctl.yaml"}
	s.ok("put", "b", "k", "v", "--ttl", "7d")
	s.ok("export", "--bucket", "b", "~/b.jsonl")
	s.ok("config", "set", "prod", "--addr", s.env[addrVariable])
	for _, name := range []string{"b.jsonl", "ringctl.yaml"} {
		if _, err := os.Stat(filepath.Join(home, name)); err != nil {
			t.Error(err)
		}
	}
	s.env["RINGCTL_TLS_CA"] = "~/ca.crt"
	if got := parse(t, s.ok("config", "show", "-o", "json"))["tls_ca"]; got != filepath.Join(home, "ca.crt") {
		t.Errorf("the CA is %v", got)
	}
	s.fails(exit.Usage, "only $HOME", "export", "--bucket", "b", "$BACKUPS/b.jsonl")
}
