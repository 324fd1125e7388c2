package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
)

// acceptsLine reports whether the command with the given path would run with args. It runs nothing.
func acceptsLine(t *testing.T, path []string, args ...string) bool {
	ctl := cli.NewSession(t.Context(), nil, func(string) string { return "" }, cli.Streams{})
	defer ctl.Close()
	root := newRoot(ctl, "test")
	cmd, _, err := root.Find(path)
	must(err)
	return cmd.ParseFlags(args) == nil && root.PersistentPreRunE(cmd, cmd.Flags().Args()) == nil
}

func TestOnlyHarmlessFlagsAndArgumentsMayBeEmpty(t *testing.T) {
	t.Parallel()
	var accepted []string
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		path := strings.Fields(cmd.CommandPath())[1:]
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "bool" && acceptsLine(t, path, "--"+f.Name+"=") {
				accepted = append(accepted, "--"+f.Name)
			}
		})
		for i := range argumentNames(cmd) {
			if acceptsLine(t, path, append(slices.Repeat([]string{"x"}, i), "")...) {
				accepted = append(accepted, cmd.Name()+":"+argumentNames(cmd)[i])
			}
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	ctl := cli.NewSession(t.Context(), nil, func(string) string { return "" }, cli.Streams{})
	defer ctl.Close()
	visit(newRoot(ctl, "test"))
	slices.Sort(accepted)
	const want = "--content-type --context --credentials-file --equal --key-file --password-file --prefix " +
		"--tls-ca --tls-cert --tls-dir --tls-key --tls-server-name --user " +
		"add:ELEMENT assign:VALUE contains:ELEMENT insert:VALUE lock:ARGUMENT observe:ELEMENT publish:MESSAGE " +
		"put:VALUE query:TERM remove:ELEMENT set-zone:ZONE set:VALUE transact:STEP"
	if got := strings.Join(slices.Compact(accepted), " "); got != want {
		t.Errorf("these may be empty:\n%s\nwant\n%s", got, want)
	}
}

func TestEmptyShellVariableSelectsAndDeletesNothing(t *testing.T) {
	t.Parallel()
	e := startEmbedded(t, devcluster.Alike(1))
	const inType = " --bucket-type people"
	e.ok(words("bucket-type create people --strict --index token")...)
	e.ok(words(`put b admin {"token":"secret"}` + inType)...)
	for _, line := range []string{
		"keys b --prefix", "keys b --start", "keys b --after", "keys b --end", "count b --prefix",
		"query b token --prefix", "query b token --from a --to", "query b token --key-prefix",
		"patch b admin", "transact delete b admin bucket-type", "delete b admin --bucket-type",
	} {
		args := strings.Fields(line)
		e.fails(exit.Usage, "is empty", slices.Concat(args[:1], words(inType), args[1:], []string{""})...)
	}
	e.fails(exit.Usage, "is null", words("patch b admin null"+inType)...)
	e.matches("^admin\n", exit.OK, "query b token secret"+inType)
	if found := e.ok(append(words("query b token"+inType), "")...); found != "" {
		t.Errorf("the empty term matches %q", found)
	}
}
