package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/clusters"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/homedir"
	"github.com/ringd/ringd/internal/base/textfile"
)

// loginFlags has the flags that choose a cluster and say how to log in.
type loginFlags struct {
	flags   *pflag.FlagSet
	cluster string
	given   clusters.Cluster // without the addresses, which are in Session.addrs
	// password caches the password. A command may connect twice, but should prompt only once, and can't
	// read a pipe again.
	password string
}

func (s *Session) defineLogin(root *cobra.Command) {
	l := &s.login
	l.flags = root.PersistentFlags()
	l.flags.StringVar(&l.cluster, "cluster", "", `a cluster of the configuration file; see "ringctl config --help"`)
	l.flags.BoolVar(&l.given.TLS, "tls", false,
		"use TLS with the system's CAs; the other --tls flags also switch TLS on")
	for _, setting := range l.given.Settings() {
		l.flags.StringVar(setting.Value, setting.Flag, "", setting.Help)
	}
	Must(root.RegisterFlagCompletionFunc("cluster", s.CompleteClusters))
}

// ChosenCluster returns the settings that this command connects with. Flags come first, then the
// environment, then the configuration file.
func (s *Session) ChosenCluster() (clusters.Cluster, error) {
	given, name := s.login.given, s.login.cluster
	if s.login.flags.Changed("addr") {
		given.Addr = s.addrs
	}
	// Ignore the environment if --cluster is given, so that a leftover variable can't redirect the
	// command to another cluster.
	if name == "" {
		environment, err := clusters.FromEnvironment(s.Getenv)
		if err != nil {
			return given, err
		}
		given, name = given.Over(environment), s.Getenv(clusters.Variable("cluster"))
	}
	saved, err := s.savedCluster(name, given.Addr)
	if err != nil {
		return given, err
	}
	// If a client sends both a password and a certificate, members use the password. So when only a
	// certificate was given, drop the user saved in the configuration file.
	if cmp.Or(given.TLSDir, given.Cert) != "" && cmp.Or(given.User, given.PasswordFile) == "" {
		saved.User = ""
		saved.PasswordFile = ""
	}
	if s.login.cluster == "" && s.Getenv(clusters.PasswordVariable) != "" {
		saved.PasswordFile = ""
	}
	chosen := given.Over(saved)
	if s.login.flags.Changed("user") && s.login.given.User == "" {
		chosen.User = ""
		chosen.PasswordFile = ""
	}
	return chosen, checkCluster(chosen)
}

// savedCluster returns the settings of the named cluster from the configuration file. An empty name
// selects the file's current cluster. If the name is empty and there is no current cluster, or that
// cluster lacks one of the given addresses, the default settings are returned.
func (s *Session) savedCluster(name string, given clusters.Addresses) (clusters.Cluster, error) {
	file, err := clusters.Load(s.Getenv)
	if err != nil {
		return clusters.Cluster{}, err
	}
	if name == "" && file.Clusters[file.Current].Addr.Includes(given) {
		name = file.Current
	}
	if name == "" {
		return clusters.Cluster{Addr: []string{defaultAddr}}, nil
	}
	return file.Get(name)
}

// checkCluster returns an error if the settings don't fit together.
func checkCluster(c clusters.Cluster) error {
	switch {
	case strings.Contains(c.User, ":"):
		return errors.New("--user takes only a name: give the password with --password-file or " +
			clusters.PasswordVariable)
	case c.User == "" && c.PasswordFile != "":
		return errors.New("--password-file needs --user")
	case c.User != "" && !c.UsesTLS():
		return errors.New("a password is only sent over TLS: name the cluster's CA with --tls-ca or --tls-dir")
	}
	return checkAddrs(c.Addr)
}

// clientConfig returns the configuration of a client for c. It asks for the password if necessary.
func (s *Session) clientConfig(ctx context.Context, c clusters.Cluster) (config client.Config, err error) {
	config = client.DefaultConfig()
	config.Timeout = s.Timeout
	if s.Dial != nil {
		config.DialOptions = append(config.DialOptions, grpc.WithContextDialer(s.Dial))
	}
	config.TLS = c.TLS
	config.TLSDir = c.TLSDir
	config.ServerName = c.ServerName
	config.CAFile = c.CA
	config.CertFile = c.Cert
	config.KeyFile = c.Key
	config.User = c.User
	if c.User == "" {
		return config, nil
	}
	if info, err := os.Stat(c.PasswordFile); err == nil && info.Mode().IsRegular() {
		config.PasswordFile = c.PasswordFile // the client rereads the file, so a long import survives a password change
		return config, nil
	}
	if s.login.password == "" {
		s.login.password, err = s.readPassword(ctx, c)
	}
	config.Password = s.login.password
	return config, err
}

// readPassword returns the password from c's file, or else from the environment, or else from the terminal.
func (s *Session) readPassword(ctx context.Context, c clusters.Cluster) (string, error) {
	if c.PasswordFile != "" {
		password, err := textfile.ReadPassword(c.PasswordFile)
		if err != nil {
			return "", exit.Usagef("--password-file: %v", err)
		}
		return password, nil
	}
	if password := strings.TrimRight(s.Getenv(clusters.PasswordVariable), "\r\n"); password != "" {
		return password, nil
	}
	return s.AskPassword(ctx, "Password of "+printing.Name(c.User), "use --password-file or "+clusters.PasswordVariable)
}

// AskPassword asks for a password at the terminal. If that fails, the error has the given hint.
func (s *Session) AskPassword(ctx context.Context, prompt, hint string) (string, error) {
	completing := slices.Contains(s.Args, cobra.ShellCompRequestCmd) ||
		slices.Contains(s.Args, cobra.ShellCompNoDescRequestCmd)
	if s.AskSecret == nil || completing {
		return "", exit.New(exit.Usage, hint, "can't ask for the password")
	}
	password, err := s.AskSecret(ctx, prompt+": ")
	if err != nil {
		return "", exit.New(exit.Usage, hint, "can't ask for the password: %v", err)
	}
	if password == "" {
		return "", exit.Usagef("the password is empty")
	}
	return password, nil
}

// loginError reports that the members refused a connection with the settings c, and names the flags that may help.
func loginError(c clusters.Cluster, err *client.Error) error {
	var hint string
	switch {
	case !c.UsesTLS():
		hint = "--cluster takes the CA from a saved cluster"
	case errors.Is(err, client.ErrTLS):
		hint = "check --addr and the --tls flags"
	case c.User == "":
		hint = "use --user, or --tls-dir with a user's certificate"
	default:
		hint = "check --user " + printing.Name(c.User) + " and its password"
	}
	return exit.New(exit.Denied, hint, "connecting to %s: %s", err.Address, err.Message)
}

// WithFlags returns c overridden by the connection flags on the command line. It fails if a flag
// names a file that does not exist.
func (s *Session) WithFlags(c clusters.Cluster) (clusters.Cluster, error) {
	dir, err := os.Getwd()
	if err != nil {
		return c, err
	}
	given, err := s.login.given.Absolute(dir, homedir.Of(s.Getenv))
	if err != nil {
		return c, exit.Usagef("--%v", err)
	}
	changed := s.login.flags.Changed
	if changed("addr") {
		given.Addr = s.addrs
	}
	c = given.Over(c)
	if changed("tls") {
		c.TLS = given.TLS
	}
	for i, setting := range given.Settings() {
		if setting.IsPath && *setting.Value != "" {
			if _, err := os.Stat(*setting.Value); err != nil {
				return c, fmt.Errorf("--%s: %w", setting.Flag, err)
			}
		} else if changed(setting.Flag) {
			*c.Settings()[i].Value = *setting.Value
		}
	}
	if err := checkCluster(c); err != nil {
		return c, exit.Usagef("%v", err)
	}
	return c, nil
}

// ChooseCluster has the effect of --cluster.
func (s *Session) ChooseCluster(name string) { s.login.cluster = name }
