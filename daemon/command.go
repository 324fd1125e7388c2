// Package daemon gives a program the command line of ringd: its flags, environment variables and
// configuration file, and its handling of signals. With it, a program that only adds services is a
// few lines long:
//
//	func main() { daemon.Run(daemon.Command("shop", carts, orders)) }
package daemon

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/internal/base/version"
)

// Command returns the root command for a program with the given name. The command runs a member
// with the given services. It also sets the Go runtime's memory limit from --memory, unless
// GOMEMLIMIT is set. It handles SIGHUP, and takes over gRPC's log. With --log-format json, it also takes
// over the default loggers of the packages log and slog.
func Command(name string, services ...ringd.Service) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name,
		Short: "A member of a replicated key-value store",
		Long: name + ` runs one member of a cluster: it stores its share of the keys and takes
requests for all of them.

Every setting can be given as a flag, as an environment variable (RINGD_ and the
flag's name in capitals, with _ for -), or in a YAML file named by --config, under
the flag's name. A flag takes precedence over the environment, and the environment
over the file.`,
		Version:       version.String(),
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	cmd.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return permanentError{err} })
	config := ringd.DefaultConfig()
	defineFlags(cmd.Flags(), &config)
	checkOnly := cmd.Flags().Bool("check-config", false,
		"check the settings and the files that they name, and exit; changes nothing, and opens no port")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		onCommandLine := *checkOnly
		log, err := loadConfig(cmd.Flags(), &config, os.Environ())
		if err != nil {
			return permanentError{err}
		}
		switch {
		case *checkOnly != onCommandLine:
			// If check-config were set in the file or the environment, every start would exit successfully
			// without serving.
			return permanentError{errors.New("check-config is not a setting for the configuration file or the environment: give it on the command line only")}
		case *checkOnly:
			if err := ringd.Check(cmd.Context(), config, services...); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "the configuration is valid")
			return err
		}
		log.captureLibraries()
		stopFollowing := log.followHangups()
		defer stopFollowing()
		return markIfPermanent(cmd.Context(), serve(cmd.Context(), config, services), config, services)
	}
	return cmd
}

// Run runs a command until it ends, or until SIGINT or SIGTERM. If the command fails, Run prints
// the error and ends the process with the status 1. In a systemd unit with Type=notify, the status
// is 78 if a restart would not help.
func Run(cmd *cobra.Command) {
	// Without this, Go ends the process when the reader of its log has ended. Unlike an ignored
	// signal, a caught one is not passed on to child processes.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// Cobra ignores errors in writing the help.
	var helpErr error
	help := cmd.HelpFunc()
	cmd.SetHelpFunc(func(c *cobra.Command, args []string) {
		out := bufio.NewWriter(c.OutOrStdout())
		c.SetOut(out)
		help(c, args)
		helpErr = out.Flush()
	})
	ran, err := cmd.ExecuteContextC(ctx)
	if err = cmp.Or(err, helpErr); err != nil && !errors.Is(err, context.Canceled) {
		reportFailure(cmd.Name(), ran.Flags(), err)
		stop()
		os.Exit(exitStatus(err))
	}
}
