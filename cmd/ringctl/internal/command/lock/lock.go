package lock

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// lockFlags are the flags of "ringctl lock" and of its subcommands. Each command registers only the
// flags that it accepts.
type lockFlags struct {
	bucketType, bucket string
	ttl, wait          time.Duration
	noWait             bool
}

// Usage is the advice for a command line that lacks "--", or has it in the wrong place.
const Usage = `give one NAME, then --, then the command: "ringctl lock NAME -- COMMAND ..."`

func lockCommand(ctl *cli.Session) *cobra.Command {
	var f lockFlags
	cmd := &cobra.Command{
		Use: "lock NAME -- COMMAND [ARGUMENT...]", SuggestFor: []string{"flock", "mutex", "unlock", "lease"},
		Short: "Run a command while holding a lock",
		Long: `lock waits for the lock NAME, runs COMMAND, and frees the lock when COMMAND and all
processes that it has started have ended. Waiters form a queue. After a second of
waiting, lock says on stderr why it waits.
The lock is a key of a strict bucket type. Create that type once:

  ringctl bucket-type create locks --strict

COMMAND gets ringctl's input, output and signals, and two environment variables:

  RINGD_LOCK_NAME   the name of the lock
  RINGD_LOCK_TOKEN  the fencing token, a number above that of every earlier holder

The job is COMMAND and every process that it starts, daemons included. ringctl renews
the lock while any of them runs, and passes signals on to all of them. If no renewal
succeeds for 80% of --ttl, they get SIGTERM, and at 90% SIGKILL. So the job has ended
before the lock can expire. If ringctl is killed, the job is killed too, and the lock
expires after --ttl. On macOS a process can escape from the job, and ringctl says so.

Two jobs can still overlap, for example if the machine is suspended, or if ringctl may
not kill a process because it runs under sudo. To be safe from that, have the protected
resource refuse tokens below the highest seen.

The exit code is that of COMMAND, or 128 plus the number of the signal that ended it.
ringctl explains its own failures on stderr. It exits with 6 if --no-wait or --wait
did not get the lock, and with 4 if the lock was lost while COMMAND ran.

A script that can't run under ringctl holds a lock by its token, with the commands below.
A command line with -- always runs COMMAND, so a lock may have any of their names.`,
		Example: `  ringctl lock migrate -- ./migrate.sh --all
  ringctl lock nightly-report --no-wait -- make report
  ringctl lock deploy --wait 5m --ttl 30s -- sh -c 'deploy --token "$RINGD_LOCK_TOKEN"'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() < 0 {
				return exit.New(exit.Usage, "or use its commands acquire, renew, release and holder", "%s", Usage)
			}
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return exit.Usagef("%s", Usage)
			}
			if err := f.check(cmd); err != nil {
				return err
			}
			child, err := findCommand(args[1:])
			if err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				lease, err := acquire(ctx, ctl, c, args[0], f, notRun)
				if err != nil {
					return err
				}
				return runLocked(ctx, ctl, lease, args[0], f.ttl, child)
			})
		},
	}
	f.defineKey(ctl, cmd)
	f.defineWait(cmd)
	cmd.Flags().DurationVar(&f.ttl, "ttl", coord.DefaultTTL, "how long the lock stays taken after its holder has died")
	// With "--", the word after "lock" is the NAME of a lock, even if a subcommand has the same name.
	if !slices.Contains(ctl.Args, "--") {
		cmd.AddCommand(tokenCommands(ctl)...)
	}
	return cmd
}

// defineKey registers the flags that select the bucket in which the lock is stored.
func (f *lockFlags) defineKey(ctl *cli.Session, cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.bucketType, "bucket-type", "locks", "bucket type; it has to be strict")
	cli.Must(cmd.RegisterFlagCompletionFunc("bucket-type", ctl.CompleteBucketTypes))
	flags.StringVar(&f.bucket, "bucket", "locks", "bucket that has the lock's key")
}

// defineWait registers --wait and --no-wait on cmd.
func (f *lockFlags) defineWait(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.DurationVar(&f.wait, "wait", 0, "give up after waiting this long for the lock (default: wait for ever)")
	flags.BoolVar(&f.noWait, "no-wait", false, "give up immediately if the lock is held")
	cmd.MarkFlagsMutuallyExclusive("wait", "no-wait")
}

func (f *lockFlags) open(ctx context.Context, c *client.Client, name string) (*coord.Lock, error) {
	return coord.NewLock(ctx, c.BucketType(f.bucketType).Bucket(f.bucket), name, f.ttl)
}

func (f *lockFlags) check(cmd *cobra.Command) error {
	switch {
	case f.ttl < coord.MinTTL:
		return exit.Usagef("--ttl %v: it has to be at least %v", f.ttl, coord.MinTTL)
	case cmd.Flags().Changed("wait") && f.wait <= 0:
		return exit.Usagef("--wait %v: it has to be above 0; use --no-wait to give up immediately", f.wait)
	}
	return nil
}

// findCommand looks up the program args[0], so that a misspelled name is reported before waiting
// for the lock.
func findCommand(args []string) (*exec.Cmd, error) {
	_, err := exec.LookPath(args[0])
	switch {
	case errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist):
		return nil, exit.New(exit.NotFound, "for a line of shell, use: -- sh -c 'LINE'", "there is no program %q",
			args[0])
	case err != nil:
		return nil, exit.Usagef("%v", err)
	}
	return exec.Command(args[0], args[1:]...), nil
}

// notRun is the hint for errors that occur before the user's command starts.
const notRun = "the command was not run"

// lockError gives an exit code to the errors of package coord. It uses notHeld as the hint if the
// lock was not acquired.
func lockError(name string, err error, notHeld string) error {
	code, hint := exit.Usage, ""
	switch {
	case errors.Is(err, coord.ErrLocked):
		code, hint = exit.Precondition, notHeld
	case errors.Is(err, coord.ErrNotStrict) && errors.Is(err, client.ErrNotFound):
		code, hint = exit.NotFound, "or name another with --bucket-type"
	case errors.Is(err, client.ErrUnknown):
		code, hint = exit.Unavailable, notHeld // exit.Unknown would imply that the command has run
	case errors.Is(err, coord.ErrNotStrict), errors.Is(err, coord.ErrWrongKind), errors.Is(err, client.ErrInvalid):
	default:
		return fmt.Errorf("lock %q: %w", name, err)
	}
	return exit.New(code, hint, "lock %q: %v", name, err)
}
