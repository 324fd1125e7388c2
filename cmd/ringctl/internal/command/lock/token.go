package lock

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// tokenCommands returns the subcommands that let a script acquire, renew and release a lock itself,
// using its fencing token.
func tokenCommands(ctl *cli.Session) []*cobra.Command {
	return []*cobra.Command{acquireCommand(ctl), renewCommand(ctl), releaseCommand(ctl), holderCommand(ctl)}
}

func acquireCommand(ctl *cli.Session) *cobra.Command {
	var f lockFlags
	cmd := &cobra.Command{
		Use:   "acquire NAME",
		Short: "Take a lock, and print its token",
		Long: `acquire waits for the lock NAME, takes it, and prints its fencing token. The lock
stays taken for --ttl, or until "ringctl lock release".

Nothing renews the lock, and nothing stops your script when it expires. Rely on it for
four fifths of --ttl, less the few seconds that a slow cluster may take to answer. To
keep it for longer, call "ringctl lock renew" every quarter of --ttl.
"ringctl lock NAME -- COMMAND" does all that for you.

It exits with 6 if --no-wait or --wait did not get the lock. With "-o json" it prints
an object: name, and token as a string.`,
		Example: `  token=$(ringctl lock acquire deploy --ttl 5m)
  ringctl lock acquire deploy --no-wait -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if err := f.check(cmd); err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				lease, err := acquire(ctx, ctl, c, name, f, "")
				if err != nil {
					return err
				}
				token, err := lease.Detach()
				if err != nil {
					return exit.New(exit.Unavailable, "", "lock %q: %v", name, err)
				}
				return report(ctl, lockJSON{Name: name, Token: token}, strconv.FormatUint(token, 10))
			})
		},
	}
	f.defineKey(ctl, cmd)
	f.defineWait(cmd)
	cmd.Flags().DurationVar(&f.ttl, "ttl", coord.DefaultTTL, "how long the lock stays taken unless it is renewed")
	return cmd
}

func renewCommand(ctl *cli.Session) *cobra.Command {
	var f lockFlags
	cmd := withToken(ctl, &f, "renewed", (*coord.Lock).Renew, &cobra.Command{
		Use:   "renew NAME TOKEN --ttl DURATION",
		Short: "Keep a lock for longer",
		Long: `renew lets the lock NAME stay taken for --ttl from now, if TOKEN still holds it. The
token stays the same. Rely on the lock for four fifths of --ttl from the start of renew.

It exits with 6 if the lock has expired or has another holder: stop working then. After
exit code 4 or 5, run it again. With "-o json" it prints an object: name, token.`,
		Example: `  ringctl lock renew deploy "$token" --ttl 5m`,
	})
	cmd.Flags().DurationVar(&f.ttl, "ttl", 0, "how long the lock stays taken from now")
	cli.Must(cmd.MarkFlagRequired("ttl"))
	return cmd
}

func releaseCommand(ctl *cli.Session) *cobra.Command {
	return withToken(ctl, &lockFlags{ttl: coord.DefaultTTL}, "released", (*coord.Lock).Release, &cobra.Command{
		Use:   "release NAME TOKEN",
		Short: "Free a lock",
		Long: `release frees the lock NAME if TOKEN still holds it. It never frees the lock of
another holder.

It exits with 6 if TOKEN did not hold the lock any more: the work under the lock may then
have overlapped with that of another holder. With "-o json" it prints an object: name,
token.`,
		Example: `  ringctl lock release deploy "$token"`,
	})
}

// withToken sets up cmd to parse the arguments NAME and TOKEN, and to call the given method on that
// lock. It returns cmd.
func withToken(
	ctl *cli.Session,
	f *lockFlags,
	done string,
	change func(*coord.Lock, context.Context, uint64) error,
	cmd *cobra.Command,
) *cobra.Command {
	cmd.Args = cobra.ExactArgs(2)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := args[0]
		token, err := strconv.ParseUint(strings.TrimSpace(args[1]), 10, 64)
		if err != nil || token == 0 {
			return exit.Usagef(`TOKEN %q: give the number that "ringctl lock acquire" printed`, args[1])
		}
		err = f.withLock(ctl, cmd, name, func(ctx context.Context, lock *coord.Lock) error {
			return change(lock, ctx, token)
		})
		if err != nil {
			return err
		}
		return report(ctl, lockJSON{Name: name, Token: token}, done+" lock "+printing.Name(name))
	}
	f.defineKey(ctl, cmd)
	return cmd
}

func holderCommand(ctl *cli.Session) *cobra.Command {
	f := lockFlags{ttl: coord.DefaultTTL}
	cmd := &cobra.Command{
		Use:   "holder NAME",
		Short: "Show who holds a lock",
		Long: `holder prints the token of the lock NAME, a tab, and who has taken it. A holder that has
died is shown until the lock expires. If the lock is free, the exit code is 3.

With "-o json" it prints an object: name, token as a string, and holder.`,
		Example: `  ringctl lock holder deploy`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var h coord.Holder
			err := f.withLock(ctl, cmd, args[0], func(ctx context.Context, lock *coord.Lock) (err error) {
				h, err = lock.Holder(ctx)
				return err
			})
			if err != nil {
				return err
			}
			return report(ctl, lockJSON{Name: args[0], Token: h.Token, Holder: h.Value},
				fmt.Sprintf("%d\t%s", h.Token, printing.Name(h.Value)))
		},
	}
	f.defineKey(ctl, cmd)
	return cmd
}

// withLock opens the named lock and passes it to the given function, with --timeout as the
// deadline. It maps the function's error to an exit code.
func (f *lockFlags) withLock(
	ctl *cli.Session, cmd *cobra.Command, name string, do func(context.Context, *coord.Lock) error,
) error {
	if err := f.check(cmd); err != nil {
		return err
	}
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		lock, err := f.open(ctx, c, name)
		if err != nil {
			return lockError(name, err, "")
		}
		ctx, cancel := context.WithTimeout(ctx, ctl.Timeout)
		defer cancel()
		switch err := do(ctx, lock); {
		case err == nil:
			return nil
		case errors.Is(err, coord.ErrLost):
			return exit.New(exit.Precondition, "", "lock %q: %v", name, err)
		case errors.Is(err, coord.ErrNoHolder):
			return exit.New(exit.NotFound, "", "lock %q is free", name)
		case errors.Is(err, client.ErrUnknown):
			return exit.New(exit.Unknown, "run the command again", "lock %q: %v", name, err)
		default:
			return lockError(name, err, "")
		}
	})
}

// lockJSON is the JSON form of a lock. The fencing token is encoded as a string, because a
// floating-point number would round it.
type lockJSON struct {
	Name   string `json:"name"`
	Token  uint64 `json:"token,string"`
	Holder string `json:"holder,omitempty"`
}

// report prints l as JSON if that was requested, and the given line of text otherwise.
func report(ctl *cli.Session, l lockJSON, line string) error {
	if ctl.JSON() {
		return printing.JSON(ctl.Out, l)
	}
	_, err := fmt.Fprintln(ctl.Out, line)
	return err
}
