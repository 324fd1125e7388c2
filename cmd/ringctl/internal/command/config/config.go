package config

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/clusters"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func configCommand(ctl *cli.Session) *cobra.Command {
	return cli.WithSubcommands(&cobra.Command{
		Use:   "config",
		Short: "Save addresses, certificates and users of clusters under names",
		Long: `config saves the flags for reaching a cluster under a name. The file is
ringctl/config.yaml in XDG_CONFIG_HOME or ~/.config, unless RINGCTL_CONFIG names
another. It holds no passwords. Commands that change it drop its comments.

  current: prod
  clusters:
    prod:
      addr: [db1:7600, db2:7600]
      tls-ca: ~/certs/ca.crt
      user: admin

A command takes each setting from its flag, or else from the environment
(RINGCTL_TLS_CA for --tls-ca, and so on), or else from the current cluster. But:

  - --cluster chooses another cluster. Of the environment, only RINGCTL_PASSWORD
    then counts, and only if the cluster has no password file.
  - The current cluster is not used for an --addr that it does not list.
  - The saved user is not used together with a given --tls-dir or --tls-cert.`,
		Example: `  ringctl config set prod --addr db1:7600,db2:7600 --tls-ca certs/ca.crt --user admin
  ringctl config use prod
  ringctl status --cluster staging`,
	}, configSetCommand(ctl), configUseCommand(ctl), configRemoveCommand(ctl),
		configListCommand(ctl), configShowCommand(ctl))
}

func configSetCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "set NAME",
		Short: "Add a cluster, or change it",
		Long: `set saves --addr, --user, --password-file and the --tls flags under a name. Flags
that are not given keep their saved values, and an empty value removes one. The
first cluster becomes the current one.`,
		Example: `  ringctl config set prod --addr db1:7600,db2:7600 --tls-dir certs/clients/alice
  ringctl config set prod --password-file ""`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ctl.CompleteClusters,
		RunE: func(_ *cobra.Command, args []string) error {
			name := args[0]
			return changeConfig(ctl, func(f *clusters.File) (err error) {
				if len(f.Clusters) == 0 {
					f.Current = name
				}
				f.Clusters[name], err = ctl.WithFlags(f.Clusters[name])
				return err
			})
		},
	}
}

func configUseCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "use NAME",
		Short:             "Make a cluster the current one",
		Long:              `use chooses the cluster that commands go to without --cluster and --addr.`,
		Example:           `  ringctl config use prod`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ctl.CompleteClusters,
		RunE: func(_ *cobra.Command, args []string) error {
			return changeConfig(ctl, func(f *clusters.File) error {
				if _, err := f.Get(args[0]); err != nil {
					return exit.New(exit.NotFound, "", "%v", err)
				}
				f.Current = args[0]
				return nil
			})
		},
	}
}

func configRemoveCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "remove NAME",
		Short:             "Forget a cluster",
		Long:              `remove takes a cluster out of the configuration file. The cluster is not affected.`,
		Example:           `  ringctl config remove staging`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ctl.CompleteClusters,
		RunE: func(_ *cobra.Command, args []string) error {
			return changeConfig(ctl, func(f *clusters.File) error {
				if _, err := f.Get(args[0]); err != nil {
					return exit.New(exit.NotFound, "", "%v", err)
				}
				delete(f.Clusters, args[0])
				if f.Current == args[0] {
					f.Current = ""
				}
				return nil
			})
		},
	}
}

func configListCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the saved clusters",
		Long:    `list prints the clusters of the configuration file, and marks the current one.`,
		Example: `  ringctl config list`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			f, err := clusters.Load(ctl.Getenv)
			if err != nil {
				return exit.Usagef("%v", err)
			}
			return printClusters(ctl, f)
		},
	}
}

func configShowCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "show [NAME]",
		Short: "Show the settings that a command would connect with",
		Long: `show prints the settings that result from flags, environment and configuration file.
NAME has the same effect as --cluster.`,
		Example: `  ringctl config show
  ringctl config show staging`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: ctl.CompleteClusters,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				ctl.ChooseCluster(args[0])
			}
			c, err := ctl.ChosenCluster()
			if err != nil {
				return exit.Usagef("%v", err)
			}
			c.TLS = c.UsesTLS()
			if ctl.JSON() {
				return printing.JSON(ctl.Out, c)
			}
			rows := [][]string{{"addr", printing.Name(strings.Join(c.Addr, ","))}, {"tls", printing.YesNo(c.TLS)}}
			for _, s := range c.Settings() {
				if *s.Value != "" {
					rows = append(rows, []string{s.Flag, printing.Name(*s.Value)})
				}
			}
			printing.Table(ctl.Out, []string{"setting", "value"}, rows)
			return nil
		},
	}
}

// changeConfig reads, changes and saves the configuration file, and prints its clusters.
func changeConfig(ctl *cli.Session, change func(*clusters.File) error) error {
	f, err := clusters.Load(ctl.Getenv)
	if err != nil {
		return exit.Usagef("%v", err)
	}
	if err := change(f); err != nil {
		return err
	}
	if err := f.Save(); err != nil {
		return err
	}
	return printClusters(ctl, f)
}

func printClusters(ctl *cli.Session, f *clusters.File) error {
	if ctl.JSON() {
		return printing.JSON(ctl.Out, f)
	}
	if len(f.Clusters) == 0 {
		_, err := fmt.Fprintln(ctl.Out, `no clusters are saved; "ringctl config set" adds one`)
		return err
	}
	var rows [][]string
	for _, name := range f.Names() {
		c := f.Clusters[name]
		rows = append(rows, []string{
			printing.Name(name), printing.YesNo(name == f.Current), strings.Join(c.Addr, ","),
			printing.YesNo(c.UsesTLS()), c.User,
		})
	}
	printing.Table(ctl.Out, []string{"name", "current", "addr", "tls", "user"}, rows)
	_, err := fmt.Fprintln(ctl.Out, "in", printing.Name(f.Path))
	return err
}
