package keys

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func deleteCommand(ctl *cli.Session) *cobra.Command {
	var (
		key      cli.KeyFlags
		write    cli.WriteFlags
		replaces contextFlags
	)
	cmd := &cobra.Command{
		Use: "delete BUCKET KEY", SuggestFor: []string{"del", "rm"},
		Short: "Delete a key",
		Long: `delete removes all values of the key that a quorum knows. With --context, it removes
only the values that were read with that context, and later writes stay. To delete a
key that is not there is no error.

In a strict bucket type, --context is refused without --if-match.

With "-o json" it prints an object: bucket_type, bucket, key, context, request_id.`,
		Example: `  ringctl delete carts alice
  ringctl delete carts bob --context "$(ringctl get carts bob --context-only)" --if-match`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, k, err := key.Read(args)
			if err != nil {
				return err
			}
			options := write.Options(cmd)
			if o, err := replaces.option(cmd); err != nil {
				return err
			} else if o != nil {
				options = append(options, o)
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(key.BucketType).Bucket(bucket)
				if err := replaces.checkStrict(ctx, cmd, b); err != nil {
					return err
				}
				w, err := b.Delete(ctx, k, cli.AsDelete(options)...)
				if err != nil {
					return withStrictAdvice(ctx, b, err, unknownDeleteAdvice)
				}
				o := printing.Object{BucketType: key.BucketType, Bucket: bucket, Key: k, Found: client.Object{Context: w.Context}}
				return printWritten(ctl, "deleted", o, w, false)
			})
		},
	}
	key.Define(ctl, cmd)
	write.Define(cmd)
	replaces.define(cmd)
	return cmd
}
