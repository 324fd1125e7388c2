// Package command assembles ringctl's command tree and runs a command line. Each family of commands
// is a subpackage built on package cli. The tests here drive all commands through [Main].
package command

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/accounts"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/backup"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/bench"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/bulk"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/call"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/cert"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/cluster"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/config"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/datatypes"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/feeds"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/keys"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/lock"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/monitor"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/pubsub"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/repair"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/settings"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/site"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// commandFactory returns the commands of one package.
type commandFactory func(*cli.Session) []*cobra.Command

// sections assigns each package of commands to a heading in "ringctl help".
var sections = []struct {
	id, title string
	families  []commandFactory
}{
	{
		"cluster", "The cluster:",
		[]commandFactory{
			cluster.Commands, monitor.Commands, repair.Commands, settings.Commands, site.Commands, bench.Commands,
		},
	},
	{
		"data", "Keys and values:",
		[]commandFactory{
			keys.Commands, bulk.Commands, backup.Commands, lock.Commands, feeds.Commands,
			pubsub.Commands, call.Commands,
		},
	},
	{"types", "Data types:", []commandFactory{datatypes.Commands}},
	{"access", "Access:", []commandFactory{cert.Commands, config.Commands, accounts.Commands}},
}

// Main runs the command line args, which excludes the program name, and returns the exit code. The
// version string is printed by "ringctl version" and "ringctl --version".
func Main(ctx context.Context, args []string, getenv func(string) string, version string, s cli.Streams) exit.Code {
	ctl := cli.NewSession(ctx, args, getenv, s)
	defer ctl.Close()
	root := newRoot(ctl, version)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	var e *exit.Error
	switch r, hasRun := errors.AsType[*runError](err); {
	case hasRun:
		e = exit.Of(r.error)
		if err := ctl.OutError(); err != nil && !strings.Contains(e.Message, errors.Unwrap(err).Error()) {
			e = new(*e)
			e.Message += "; " + err.Error()
		}
	case ctl.OutError() != nil:
		e = exit.Of(ctl.OutError())
	case err == nil:
		return exit.OK
	default:
		e = exit.New(exit.Usage, fmt.Sprintf("see %q", cmd.CommandPath()+" --help"), "%s",
			printing.FirstLine(err.Error()))
	}
	ctl.Report(e)
	return e.Code
}

// runError wraps an error returned by a running command, to distinguish it from the usage errors
// that cobra detects.
type runError struct{ error }

func newRoot(ctl *cli.Session, version string) *cobra.Command {
	root := &cobra.Command{
		Use:   "ringctl",
		Short: "Look after a ringd cluster, and read and write its keys",
		Long: `ringctl manages a ringd cluster, and reads and writes its keys.

It asks the first member of --addr that answers. With "-o json" it prints JSON,
errors included. "ringctl help exit-codes" lists the exit codes, "ringctl help
format" the format of import and export.`,
		Example: `  ringctl status
  ringctl put carts alice '{"milk":1}'
  ringctl get carts alice
  ringctl import packages.jsonl.gz --bucket debian`,
		Version:           version,
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		Args:              cobra.NoArgs,
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return flagError(ctl, cmd, err) })
	fitHelp(root, ctl.OutColumns)
	root.SetIn(ctl.In)
	root.SetOut(ctl.Out)
	root.SetErr(ctl.Err)
	ctl.DefineFlags(root)
	for _, section := range sections {
		root.AddGroup(&cobra.Group{ID: section.id, Title: section.title})
		for _, commands := range section.families {
			for _, c := range commands(ctl) {
				c.GroupID = section.id
				root.AddCommand(c)
			}
		}
	}
	root.AddCommand(versionCommand(ctl, version), completion(ctl), exitCodes(), format())
	extendArgParsing(ctl, root)
	noteRepeats(ctl, root)
	refuseEmptyValues(root)
	markErrors(root)
	explainArguments(root)
	return root
}

// fitHelp wraps help texts and examples to the given terminal width. A width of 0 disables
// wrapping.
func fitHelp(root *cobra.Command, columns int) {
	if columns == 0 {
		return
	}
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		cmd.Long = printing.Reflow(cmd.Long, columns)
		cmd.Example = printing.WrapCommands(cmd.Example, columns)
		help(cmd, args)
	})
}

// markErrors wraps the errors of c and its subcommands in runError, so that Main can tell them from
// usage errors.
func markErrors(c *cobra.Command) {
	if run := c.RunE; run != nil {
		c.RunE = func(cmd *cobra.Command, args []string) error {
			if err := run(cmd, args); err != nil {
				return &runError{err}
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		markErrors(sub)
	}
}
