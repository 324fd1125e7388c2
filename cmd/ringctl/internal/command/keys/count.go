package keys

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func countCommand(ctl *cli.Session) *cobra.Command {
	var (
		key      cli.KeyFlags
		r        cli.QuorumFlag
		prefix   string
		estimate bool
	)
	cmd := &cobra.Command{
		Use: "count BUCKET", SuggestFor: []string{"size", "du"},
		Short: "Count the keys of a bucket, and their bytes",
		Long: `count prints how many keys of a bucket have a value, and the size of these values
without replicas. The members read every key for that. --timeout applies to each
step, not to the whole count.

With --estimate, they count whole partitions until they have 10,000 keys, and
multiply. A smaller bucket, or one whose type has a separator, is counted exactly.

The size is left out for data types, and if you may not read the values. With
"-o json" it prints {"keys":N,"value_bytes":N,"estimated":false}.

"ringctl query --count" counts the matches in an index.`,
		Example: `  ringctl count carts
  ringctl count go --prefix http/
  ringctl count carts --estimate -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			noteRedisRecords(ctl, key.BucketType)
			bucket, _, err := key.Read(args)
			if err := cmp.Or(err, readBound(key, "--prefix", &prefix)); err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				count := (*client.Bucket).CountKeys
				if estimate {
					count = (*client.Bucket).EstimateKeys
				}
				n, err := count(c.BucketType(key.BucketType).Bucket(bucket), ctx, prefix, readOptions(ctl, r)...)
				if err != nil {
					return err
				}
				return printCount(ctl, n)
			})
		},
	}
	key.Define(ctl, cmd)
	cmd.Flags().StringVar(&prefix, "prefix", "", "only keys that begin with this")
	cmd.Flags().BoolVar(&estimate, "estimate", false, "count only some partitions of a large bucket")
	cli.DefineCount(cmd, &r, "r", "read quorum in each partition: a number, one, quorum or all")
	return cmd
}

func printCount(ctl *cli.Session, n client.KeyCount) error {
	fields := map[string]any{"keys": n.Keys, "estimated": n.Estimated}
	text := fmt.Sprint("keys: ", n.Keys)
	if n.ValueBytes >= 0 {
		fields["value_bytes"] = n.ValueBytes
		text += fmt.Sprint(", bytes of values: ", n.ValueBytes)
	}
	if ctl.JSON() {
		return printing.JSON(ctl.Out, fields)
	}
	if n.Estimated {
		text += " (estimated)"
	}
	_, err := fmt.Fprintln(ctl.Out, text)
	return err
}
