package command

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
)

func (a *app) delete() *cobra.Command {
	var (
		key      keyFlags
		write    writeFlags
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
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, k, err := key.read(args)
			if err != nil {
				return err
			}
			options := write.options(cmd)
			if o, err := replaces.option(cmd); err != nil {
				return err
			} else if o != nil {
				options = append(options, o)
			}
			return a.withClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(key.bucketType).Bucket(bucket)
				if err := replaces.checkStrict(ctx, cmd, b); err != nil {
					return err
				}
				w, err := b.Delete(ctx, k, asDelete(options)...)
				if err != nil {
					return withStrictAdvice(ctx, b, err, unknownDeleteAdvice)
				}
				o := object{bucketType: key.bucketType, bucket: bucket, key: k, found: client.Object{Context: w.Context}}
				return a.printWritten("deleted", o, w, false)
			})
		},
	}
	key.define(a, cmd)
	write.define(cmd)
	replaces.define(cmd)
	return cmd
}
