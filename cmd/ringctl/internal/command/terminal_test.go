package command

import (
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// onTerminal runs a command on a terminal of so many columns, and returns all that it shows.
func (s *session) onTerminal(columns int, args ...string) string {
	on := *s
	on.outTerminal, on.errTerminal, on.columns = true, true, columns
	_, out, errOut := on.run(args...)
	return out + errOut
}

// fits checks that a command's lines fit a terminal of 80 columns, and that it shows each word that a wide terminal gets.
// Words with digits may change from run to run.
func (s *session) fits(args ...string) {
	s.t.Helper()
	shown := s.onTerminal(80, args...)
	for line := range strings.Lines(shown) {
		if text.StringWidth(strings.TrimSuffix(line, "\n")) > 80 {
			s.t.Errorf("ringctl %q: too wide: %s", args, line)
		}
	}
	for word := range strings.FieldsSeq(s.onTerminal(1000, args...)) {
		if !strings.ContainsAny(word, "─0123456789") && !strings.Contains(shown, word) {
			s.t.Errorf("ringctl %q: %q is missing in\n%s", args, word, shown)
		}
	}
}

func TestHelpFitsTerminal(t *testing.T) {
	s := &session{t: t, env: map[string]string{}}
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		s.fits(append([]string{"help"}, strings.Fields(c.CommandPath())[1:]...)...)
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRoot(cli.NewSession(t.Context(), nil, func(string) string { return "" }, cli.Streams{}), "test"))
	mentions(t, s.onTerminal(80, "help", "put"), "'{\"eggs\":6}' \\\n      --context \"$(ringctl get carts bob --context-only)\"\n")
}

func TestTablesFitTerminal(t *testing.T) {
	cluster := start(t)
	for _, typed := range []string{"status", "members", "settings", "ring", "plan", "transfers", "status --nonsense-of-some-length"} {
		cluster.fits(strings.Fields(typed)...)
	}
	s := startReal(t)
	s.ok("bucket-type", "create", "wide", "--index", strings.Repeat("宽1", 30))
	s.ok("put", "b", "k", "one", "--content-type", "text/plain; charset=utf-8")
	s.ok("put", "b", "k", strings.Repeat("two ", 20), "--overwrite=false")
	for _, typed := range []string{"bucket-type list", "bucket-type describe wide", "get b k", "inspect b k"} {
		s.fits(strings.Fields(typed)...)
	}
}

func TestTerminalGetsDataAsItIs(t *testing.T) {
	s := startReal(t)
	long := strings.Repeat("some  words ", 20) + "end"
	s.ok("put", "b", long, long)
	for _, args := range [][]string{{"get", "b", long}, {"get", "b", long, "-o", "json"}, {"keys", "b"}, {"export", "--bucket", "b"}} {
		mentions(t, s.onTerminal(80, args...), long)
	}
}
