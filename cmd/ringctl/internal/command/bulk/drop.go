package bulk

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func bucketDropCommand(ctl *cli.Session) *cobra.Command {
	var (
		key cli.KeyFlags
		yes bool
	)
	cmd := &cobra.Command{
		Use: "drop BUCKET", SuggestFor: []string{"truncate", "flush", "clear"},
		Short: "Remove all keys of a bucket quickly",
		Long: `drop asks whether to continue, and has the owners remove all keys of a bucket. Their
disk space comes back, and the bucket can be used again immediately. Keys that are written
meanwhile may stay or go; "ringctl bucket delete" is slower, and keeps them.

It needs a majority of the owners of every partition. A member that is down removes
its keys when it is back. Strict types, counters, maps, and types with a feed or with
n=all take longer, because each of their keys is deleted by itself.

--timeout does not limit it. If it fails or is interrupted, some keys may be gone: run
it again. Where it can't ask, because the input is not a terminal, it needs --yes.`,
		Example: `  ringctl bucket drop carts
  ringctl bucket drop sessions --bucket-type cache --yes`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, _, err := key.Read(args)
			if err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				if _, err := confirmBucket(ctx, ctl, c, key.BucketType, bucket, "", yes); err != nil {
					return err
				}
				b := c.BucketType(key.BucketType).Bucket(bucket)
				if isKnownEmpty(ctx, b) {
					ctl.Note("bucket " + printing.Name(bucket) + " had no keys: check its name, and --bucket-type")
				}
				began := time.Now()
				if err := b.Drop(ctx); err != nil {
					return err
				}
				if ctl.JSON() {
					return printing.JSON(ctl.Out, map[string]any{
						"bucket":  bucket,
						"seconds": printing.Seconds(time.Since(began)),
					})
				}
				_, err := fmt.Fprintf(ctl.Out, "bucket %s of type %s has no keys now; that took %.1f s\n",
					printing.Name(bucket), key.BucketType, time.Since(began).Seconds())
				return err
			})
		},
	}
	key.Define(ctl, cmd)
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	return cmd
}

// isKnownEmpty reports whether b has no keys. It returns false if that can't be found out quickly.
func isKnownEmpty(ctx context.Context, b *client.Bucket) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for range b.Range(ctx, client.Range{Limit: 1}) {
		return false // a key or an error
	}
	return true
}
