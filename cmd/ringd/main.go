// Command ringd runs one member of a cluster. "ringd dev" runs a whole cluster on this machine.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/internal/version"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := root().ExecuteContext(ctx); err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "ringd:", err)
		stop()
		os.Exit(1)
	}
}

func root() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ringd",
		Short: "A member of a replicated key-value store",
		Long: `ringd runs one member of a cluster: it stores its share of the keys and takes
requests for all of them.

Every setting can be given as a flag, as an environment variable (RINGD_ and the
flag's name in capitals, with _ for -), or in a YAML file named by --config, under
the flag's name. A flag takes precedence over the environment, and the environment
over the file.`,
		Example: `  # the first member of a cluster; "ringctl cert" makes the files for --tls-dir
  ringd --data-dir /var/lib/ringd --name a --listen 10.0.0.1:7600 --bootstrap \
    --tls-dir /etc/ringd/tls --admin-password-file /etc/ringd/admin.password

  # one more
  ringd --data-dir /var/lib/ringd --name b --listen 10.0.0.2:7600 --join 10.0.0.1:7600 --tls-dir /etc/ringd/tls

  # three hosts with the same flags: they form a cluster and assign its partitions
  ringd --data-dir /var/lib/ringd --listen 0.0.0.0:7600 --bootstrap-expect 3 --join h1:7600,h2:7600,h3:7600 \
    --tls-dir /etc/ringd/tls --admin-password-file /etc/ringd/admin.password

  # a stateless front: takes requests and keeps nothing
  ringd --data-dir /var/lib/ringd --name front --listen 10.0.0.9:7600 --role gateway --join 10.0.0.1:7600 --tls-dir /etc/ringd/tls

  # three members on this machine, to try things out
  ringd dev --nodes 3 --dir ./dev`,
		Version:       version.String(),
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	cmd.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	config := ringd.DefaultConfig()
	defineFlags(cmd.Flags(), &config)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := loadConfig(cmd.Flags(), &config, os.Environ()); err != nil {
			return err
		}
		return serve(cmd.Context(), config)
	}
	cmd.AddCommand(dev())
	return cmd
}
