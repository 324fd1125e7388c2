package keys

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/duration"
)

// expiryLong is the help text shared by "ringctl expire" and "ringctl persist".
const expiryLong = `The bucket type has to be strict: in any other, this could undo a concurrent deletion.

The value, its content type and its metadata stay. It is a write all the same: a feed
shows it, the key gets a new version, and earlier contexts no longer match. It needs
grants to read and to write.

The exit code is 3 if the key has no value. With "-o json" it prints an object:
bucket_type, bucket, key, context and version.`

func expireCommand(ctl *cli.Session) *cobra.Command {
	var (
		f  expiryFlags
		at string
	)
	cmd := &cobra.Command{
		Use: "expire BUCKET KEY {DURATION | --at TIME}", SuggestFor: []string{"ttl", "touch", "expireat"},
		Short: "Change when a key expires",
		Long: `expire lets the key's value expire after DURATION, or at TIME by the members' clocks. If
TIME is in the past, it expires immediately. "get --head" shows when a value expires, and
"persist" removes its expiry.

` + expiryLong,
		Example: `  ringctl expire sessions 4711 30m --bucket-type logins
  ringctl expire offers spring --at 2031-06-21T00:00:00Z --bucket-type shop`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("at") == (len(args) == 3) {
				return exit.Usagef("give either DURATION, such as 30m, or --at TIME")
			}
			if len(args) == 2 {
				t, err := time.Parse(time.RFC3339, at)
				if err != nil || t.UnixMilli() <= 0 { // an expiry time of 0 would mean "never expires"
					return exit.Usagef("--at %q: use a time after 1970 with its zone, such as 2031-06-21T00:00:00Z", at)
				}
				return f.run(ctl, cmd, args, "changed", expiringAt(t))
			}
			ttl, err := duration.Parse(args[2])
			if err != nil {
				return exit.Usagef("DURATION %q: %v", args[2], err)
			}
			if ttl <= 0 {
				return exit.New(exit.Usage, `"ringctl persist" removes an expiry, and "ringctl delete" a key`,
					"DURATION %q: it has to be above 0", args[2])
			}
			return f.run(ctl, cmd, args, "changed",
				func(
					ctx context.Context, b *client.Bucket, key string, options []client.WriteOption,
				) (client.Written, error) {
					return b.Expire(ctx, key, ttl, options...)
				})
		},
	}
	f.define(ctl, cmd)
	cmd.Flags().StringVar(&at, "at", "", "when the value expires, such as 2031-06-21T00:00:00Z")
	return cmd
}

func persistCommand(ctl *cli.Session) *cobra.Command {
	var f expiryFlags
	cmd := &cobra.Command{
		Use:   "persist BUCKET KEY",
		Short: "Remove the expiry of a key",
		Long: `persist lets the key's value stay for ever, even if its bucket type has a default expiry.

` + expiryLong,
		Example: `  ringctl persist sessions 4711 --bucket-type logins`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.run(ctl, cmd, args, "removed", expiringAt(time.Time{}))
		},
	}
	f.define(ctl, cmd)
	return cmd
}

// An expiryChange changes the expiry of a key.
type expiryChange func(
	ctx context.Context, b *client.Bucket, key string, options []client.WriteOption,
) (client.Written, error)

// expiringAt returns an expiryChange that sets the expiry to t. The zero time removes the expiry.
func expiringAt(t time.Time) expiryChange {
	return func(
		ctx context.Context, b *client.Bucket, key string, options []client.WriteOption,
	) (client.Written, error) {
		return b.ExpireAt(ctx, key, t, options...)
	}
}

// expiryFlags holds the flags shared by "ringctl expire" and "ringctl persist".
type expiryFlags struct {
	key       cli.KeyFlags
	counts    cli.WriteQuorumFlags
	condition contextFlags
}

func (f *expiryFlags) define(ctl *cli.Session, cmd *cobra.Command) {
	f.key.Define(ctl, cmd)
	f.counts.Define(cmd)
	f.condition.define(cmd)
	cmd.MarkFlagsRequiredTogether("context", "if-match")
}

// run applies an expiry change to the key named in args, and prints a confirmation that begins with
// the given verb.
func (f *expiryFlags) run(ctl *cli.Session, cmd *cobra.Command, args []string, verb string, change expiryChange) error {
	bucket, key, err := f.key.Read(args)
	if err != nil {
		return err
	}
	options := f.counts.Options()
	if condition, err := f.condition.option(cmd); err != nil {
		return err
	} else if condition != nil {
		options = append(options, condition)
	}
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		w, err := change(ctx, c.BucketType(f.key.BucketType).Bucket(bucket), key, options)
		if err != nil {
			return err
		}
		o := printing.Object{BucketType: f.key.BucketType, Bucket: bucket, Key: key}
		if !ctl.JSON() {
			return printWritten(ctl, verb+" the expiry of", o, w, false)
		}
		return printContext(ctl, o, w)
	})
}
