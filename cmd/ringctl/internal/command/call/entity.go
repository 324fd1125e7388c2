package call

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/format/mailbox"
)

// storedEntity is the key of a strict entity, and what ringctl needs of its record.
type storedEntity struct {
	bucket *client.Bucket
	key    string

	Version  int              `json:"ringd_entity"`
	Timers   map[string]int64 `json:"timers"`
	Attempts map[string]struct {
		Count   int   `json:"count"`
		RetryAt int64 `json:"retry_at"`
	} `json:"attempts"`
	mailbox.Mailbox
}

func entityCommand(ctl *cli.Session) *cobra.Command {
	return cli.WithSubcommands(&cobra.Command{
		Use: "entity", SuggestFor: []string{"timers", "outbox", "messages"},
		Short: "Show or remove an entity's timers and unsent messages",
		Long: `These commands work on the stored record of a strict service's entity. They run no
handler, so they also work while one is stuck, or while no member runs the service. With
accounts, they need a grant to read the bucket SERVICE of the service's bucket type, and
for a removal also one to write it.`,
		Example: `  ringctl entity show accounts alice
  ringctl entity remove-timer accounts alice fee`,
	},
		onEntity(ctl, showEntity, &cobra.Command{
			Use:   "show SERVICE KEY",
			Short: "List an entity's timers and unsent messages",
			Long: `show lists the timers in the order in which they fire, and the messages in the order in
which they were sent. "unfinished" counts a timer's runs that are still running, or during
which a member has died. Each of them delays the next attempt more.

With "-o json" it prints an object: timers, messages (with their whole arguments), and
remembered_senders, the number of entities whose messages it still recognises.`,
			Example: "  ringctl entity show accounts alice",
			Args:    cobra.ExactArgs(2),
		}),
		onEntity(ctl, removeTimer, &cobra.Command{
			Use:   "remove-timer SERVICE KEY NAME",
			Short: "Remove a timer without firing it",
			Long: `remove-timer removes a timer. If its handler is running, that run goes on, but its changes
are not stored.`,
			Example: "  ringctl entity remove-timer accounts alice fee",
			Args:    cobra.ExactArgs(3),
		}),
		onEntity(ctl, removeMessage, &cobra.Command{
			Use:   "remove-message SERVICE KEY ID",
			Short: "Remove a message from its sender's outbox",
			Long: `remove-message removes a message from the outbox of the entity KEY, and prints it. Later
messages to the same receiver follow within 30 seconds.

The sender's other changes stay. The message may already have taken effect, and still may
if its handler is running. So look at the receiver before you make up for it.`,
			Example: "  ringctl entity remove-message accounts alice 01a2c7e1f3a07b1c9d4e5f60718293a4",
			Args:    cobra.ExactArgs(3),
		}))
}

// onEntity completes a command whose first arguments are SERVICE and KEY. The function run gets the others.
func onEntity(
	ctl *cli.Session, run func(context.Context, *cli.Session, *storedEntity, []string) error, cmd *cobra.Command,
) *cobra.Command {
	var keyFlags cli.KeyFlags
	flags := cmd.Flags()
	flags.BoolVar(&keyFlags.Base64, "base64", false, "KEY is given in base64 (for bytes that a command line can't hold)")
	bucketType := flags.String("bucket-type", "services", "bucket type in which the service keeps its states")
	cmd.ValidArgsFunction = cobra.NoFileCompletions
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		key, err := keyFlags.Name("KEY", args[1])
		if err != nil {
			return err
		}
		return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
			e := &storedEntity{bucket: c.BucketType(*bucketType).Bucket(args[0]), key: key}
			if err := e.read(ctx); err != nil {
				return err
			}
			return run(ctx, ctl, e, args[2:])
		})
	}
	return cmd
}

func (e *storedEntity) read(ctx context.Context) error {
	const hint = "a service with a bucket type of its own needs --bucket-type"
	found, err := e.bucket.Get(ctx, e.key)
	switch {
	case errors.Is(err, client.ErrNotFound):
		return exit.New(exit.NotFound, hint, "nothing is stored for entity %s", printing.Name(e.key))
	case err != nil:
		return err
	}
	err = json.Unmarshal(found.Siblings[0].Value, e)
	if err != nil || e.Version < 1 || e.Version > mailbox.RecordVersion {
		return exit.New(exit.Failed, hint, "key %s holds no entity that this ringctl can read", printing.Name(e.key))
	}
	e.ApplyRemovals()
	return nil
}

// patch changes the record by a merge patch. Unlike a conditional write, that also succeeds while the
// entity keeps writing. The entity's next write then conflicts, so it loads the new record.
func (e *storedEntity) patch(ctx context.Context, patch []byte) error {
	_, err := e.bucket.Patch(ctx, e.key, patch, client.Deliver(client.ExactlyOnce))
	return err
}

const showHint = `"ringctl entity show" lists what the entity has`

func removeTimer(ctx context.Context, ctl *cli.Session, e *storedEntity, args []string) error {
	name := args[0]
	if _, isSet := e.Timers[name]; !isSet {
		return exit.New(exit.NotFound, showHint, "the entity has no timer %s", printing.Name(name))
	}
	removal := map[string]any{name: nil}
	if err := e.patch(ctx, printing.Encoded(map[string]any{"timers": removal, "attempts": removal})); err != nil {
		return err
	}
	if ctl.JSON() {
		return printing.JSON(ctl.Out, map[string]any{"removed": e.describeTimer(name)})
	}
	_, err := fmt.Fprintln(ctl.Out, "removed timer", printing.Name(name))
	return err
}

func removeMessage(ctx context.Context, ctl *cli.Session, e *storedEntity, args []string) error {
	i := slices.Index(e.Outbox.IDs(), args[0])
	if i < 0 {
		return exit.New(exit.NotFound, showHint, "the outbox has no message %s: it may have been delivered",
			printing.Name(args[0]))
	}
	m := e.Outbox[i]
	if err := e.patch(ctx, mailbox.RemovalPatch(m.ID)); err != nil {
		return err
	}
	if ctl.JSON() {
		return printing.JSON(ctl.Out, map[string]any{"removed": describeMessage(m)})
	}
	_, err := fmt.Fprintf(ctl.Out, "removed message %s to %s: %s\n",
		printing.Name(m.Name), printing.Name(m.To.String()), printing.OneLine(string(m.Body)))
	return err
}
