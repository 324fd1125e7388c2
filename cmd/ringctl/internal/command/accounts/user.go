package accounts

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/textfile"
)

func userCommand(ctl *cli.Session) *cobra.Command {
	return cli.WithSubcommands(&cobra.Command{
		Use:   "user",
		Short: "Create, show and remove users, and set their passwords and limits",
		Long: `A user logs in with a password, or with a certificate from "ringctl cert client".
It may do what "ringctl grant" has allowed to it or to one of its roles.`,
		Example: `  ringctl user create alice --role readonly
  ringctl user list`,
	}, userCreateCommand(ctl), userPasswordCommand(ctl), userRemoveCommand(ctl),
		userListCommand(ctl), userShowCommand(ctl), userLimitCommand(ctl))
}

func userCreateCommand(ctl *cli.Session) *cobra.Command {
	var password newPasswordFlags
	request := &ringdv1.CreateUserRequest{}
	cmd := &cobra.Command{
		Use:     "create NAME",
		Aliases: []string{"add"},
		Short:   "Create a user",
		Long:    `create adds a user, and asks for its password. Without --role, it has no grants yet.`,
		Example: `  ringctl user create alice --role admin
  ringctl user create shop --new-password-file shop.password
  ringctl user create reports --no-password --role readonly`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			request.Name = args[0]
			request.Password, err = password.read(ctl, cmd, args[0])
			if err != nil {
				return err
			}
			return changeAccounts(ctl, cmd, ringdv1.AccountsClient.CreateUser, request, "created user "+args[0])
		},
	}
	password.define(cmd)
	cmd.Flags().StringSliceVar(&request.Roles, "role", nil,
		"roles of the user, such as admin, readwrite or readonly; repeated or with commas")
	return cmd
}

func userPasswordCommand(ctl *cli.Session) *cobra.Command {
	var password newPasswordFlags
	var keepOld time.Duration
	cmd := &cobra.Command{
		Use:     "password NAME",
		Aliases: []string{"passwd"},
		Short:   "Set the password of a user",
		Long: `password replaces the password of a user. Users may replace their own. The old one
stops working immediately, unless --keep-old gives running programs time to change.`,
		Example: `  ringctl user password alice
  ringctl user password shop --new-password-file shop.new --keep-old 1h`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			request := &ringdv1.SetPasswordRequest{Name: args[0], NoPassword: password.none}
			request.Password, err = password.read(ctl, cmd, args[0])
			if err != nil {
				return err
			}
			if keepOld != 0 {
				request.KeepOld = durationpb.New(keepOld)
			}
			return askAccounts(ctl, cmd, ringdv1.AccountsClient.SetPassword, request, func(
				r *ringdv1.SetPasswordResponse,
			) {
				fmt.Fprintf(ctl.Out, "password of %s: %s\n", args[0], passwordState(r.GetUser()))
			})
		},
	}
	password.define(cmd)
	cmd.Flags().DurationVar(&keepOld, "keep-old", 0, "how long the old password continues working")
	return cmd
}

func userLimitCommand(ctl *cli.Session) *cobra.Command {
	request := &ringdv1.LimitUserRequest{}
	cmd := &cobra.Command{
		Use:   "limit NAME",
		Short: "Limit the work that a user may cause",
		Long: `limit sets how much work each member does for a user, in the units of "ringctl top".
Above that rate, requests are refused as overloaded, and scans are slowed down.`,
		Example: `  ringctl user limit reports --work-rate 500
  ringctl user limit reports --work-rate 0`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("work-rate") {
				return exit.Usagef("give the limit with --work-rate; 0 is no limit")
			}
			request.Name = args[0]
			limits := func(c *client.Client) ringdv1.UserLimitsClient { return ringdv1.NewUserLimitsClient(c.Conn()) }
			show := func(*ringdv1.LimitUserResponse) error {
				fmt.Fprintf(ctl.Out, "work rate of %s: %s\n", printing.Name(args[0]), workRateText(request.WorkRate))
				return nil
			}
			return cli.Call(ctl, cmd, limits, ringdv1.UserLimitsClient.LimitUser, request, show)
		},
	}
	cmd.Flags().Uint32Var(&request.WorkRate, "work-rate", 0, "units of work per second at each member; 0 is no limit")
	return cmd
}

func workRateText(rate uint32) string {
	if rate == 0 {
		return "no limit"
	}
	return fmt.Sprintf("%d a second at each member", rate)
}

func userRemoveCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "remove NAME",
		Aliases: []string{"delete"},
		Short:   "Remove a user",
		Long: `remove removes a user. Members refuse it from then on, on open connections too.
Its certificates are revoked, so a later user of that name needs a new one.`,
		Example: `  ringctl user remove alice`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return removeUser(ctx, ctl, c, args[0])
			})
		},
	}
}

func removeUser(ctx context.Context, ctl *cli.Session, c *client.Client, name string) error {
	upgrade, err := cli.AskUpgrade(ctx, c)
	if err != nil {
		return err
	}
	var r *ringdv1.RemoveUserResponse
	err = upgrade.PreferUpgraded(c, func(conn grpc.ClientConnInterface) (err error) {
		r, err = ringdv1.NewAccountsClient(conn).RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: name})
		return err
	})
	if err != nil {
		return err
	}
	// Only a member of 0.8 succeeds during the upgrade. A refusal would leave a stolen key its access.
	if why := upgrade.WhyNoRevocation(); why != "" {
		return exit.New(exit.Precondition,
			`don't use the name now; after the upgrade, create the user with --no-password and remove it again`,
			"user %s is removed, but its certificates would open a later user of that name, because %s", printing.Name(name), why)
	}
	if ctl.JSON() {
		return printing.Proto(ctl.Out, r)
	}
	_, err = fmt.Fprintln(ctl.Out, "removed user", name)
	return err
}

func userListCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the users",
		Long:    `list prints all users, with their roles and their own grants.`,
		Example: `  ringctl user list`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return askAccounts(ctl, cmd, ringdv1.AccountsClient.ListUsers,
				&ringdv1.ListUsersRequest{}, func(r *ringdv1.ListUsersResponse) {
					var rows [][]string
					for _, u := range r.GetUsers() {
						rows = append(rows, []string{
							u.GetName(), passwordState(u), namesOrNone(u.GetRoles()), grantLines(u.GetGrants()),
						})
					}
					printing.Table(ctl.Out, []string{"user", "password", "roles", "own grants"}, rows)
				})
		},
	}
}

func userShowCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "show USER",
		Aliases: []string{"describe"},
		Short:   "Show what a user may do",
		Long:    `show prints the roles of a user, and its grants together with those of its roles.`,
		Example: `  ringctl user show alice`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return askAccounts(ctl, cmd, ringdv1.AccountsClient.DescribeUser,
				&ringdv1.DescribeUserRequest{Name: args[0]}, func(r *ringdv1.DescribeUserResponse) {
					u := r.GetUser()
					fmt.Fprintf(ctl.Out, "user %s\npassword: %s\nroles: %s\n",
						u.GetName(), passwordState(u), namesOrNone(u.GetRoles()))
					if rate := u.GetWorkRate(); rate > 0 {
						fmt.Fprintf(ctl.Out, "work rate: %s\n", workRateText(rate))
					}
					printGrants(ctl, r.GetGrants())
				})
		},
	}
}

// passwordState says which passwords u can log in with.
func passwordState(u *ringdv1.User) string {
	state := "none"
	if u.GetHasPassword() {
		state = "set"
	}
	if until := u.GetOldPasswordUntilUnixMs(); until != 0 {
		state += "; the old one works until " + time.UnixMilli(until).UTC().Format(time.RFC3339)
	}
	return state
}

func namesOrNone(names []string) string { return cmp.Or(strings.Join(names, ", "), "none") }

// newPasswordFlags say where the new password of a user comes from.
type newPasswordFlags struct {
	file string
	none bool
}

func (f *newPasswordFlags) define(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.file, "new-password-file", "", "file with the new password, or /dev/stdin (default: ask)")
	cmd.Flags().BoolVar(&f.none, "no-password", false, "the user logs in with a certificate only")
	cmd.MarkFlagsMutuallyExclusive("new-password-file", "no-password")
}

// read returns the new password, which is empty with --no-password.
func (f *newPasswordFlags) read(ctl *cli.Session, cmd *cobra.Command, user string) (string, error) {
	switch {
	case f.none:
		return "", nil
	case f.file != "":
		password, err := textfile.ReadPassword(f.file)
		if err != nil {
			return "", exit.Usagef("--new-password-file: %v", err)
		}
		return password, nil
	}
	// Log in first, so that nobody types a new password twice and then learns that the login is wrong.
	if err := ctl.WithClient(cmd, func(context.Context, *client.Client) error { return nil }); err != nil {
		if e := exit.Of(err); cmd.Flags().Changed("password-file") && (e.Code == exit.Denied || e.Code == exit.Usage) {
			return "", exit.New(e.Code,
				"--password-file is for your own login: give the new password with --new-password-file", "%v", e)
		}
		return "", err
	}
	const hint = "use --new-password-file or --no-password"
	password, err := ctl.AskPassword(cmd.Context(), "New password of "+printing.Name(user), hint)
	if err != nil {
		return "", err
	}
	again, err := ctl.AskPassword(cmd.Context(), "Repeat it", hint)
	if err == nil && again != password {
		return "", exit.Usagef("the two passwords differ; nothing was changed")
	}
	return again, err
}
