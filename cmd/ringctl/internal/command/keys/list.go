package keys

import (
	"bufio"
	"context"
	"iter"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func keysCommand(ctl *cli.Session) *cobra.Command {
	var (
		key     cli.KeyFlags
		r       cli.QuorumFlag
		raw     bool
		ordered rangeFlags
	)
	cmd := &cobra.Command{
		Use: "keys BUCKET", SuggestFor: []string{"list", "ls", "scan", "range"},
		Short: "List the keys of a bucket",
		Long: `keys prints the keys of a bucket that have a value, one a line: partition by
partition, in the order of their bytes within each. It is not a snapshot: keys that
come or go meanwhile may be printed or not.

With --sorted, all keys come in the order of their bytes. --prefix, --start, --after,
--end, --reverse, --limit and --values imply that. --values prints a line for each
value: the key, a tab and the value. With "-o json", it prints each key as "get" does.

A key that is not readable UTF-8, begins with a double quote, ends with a blank, or looks
like the output of "-o json", is printed quoted as in Go; with --null all are printed as
they are, each with a zero byte after it.

With "-o json" it prints an object a line: {"key":"..."} or {"key_b64":"..."}.`,
		Example: `  ringctl keys carts
  ringctl keys go --prefix http/ --limit 20
  ringctl keys orders --prefix alice/ --reverse --limit 10 --values
  ringctl keys go --null | xargs -0 -n1 ringctl inspect go
  ringctl keys carts -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			noteRedisRecords(ctl, key.BucketType)
			bucket, _, err := key.Read(args)
			if err != nil {
				return err
			}
			if ordered.given(cmd) {
				return ordered.list(ctl, cmd, key, bucket, r, raw)
			}
			return printListing(ctl, cmd, nameLine(ctl, "key", raw), func(c *client.Client) iter.Seq2[string, error] {
				return c.BucketType(key.BucketType).Bucket(bucket).Keys(cmd.Context(), listOptions(ctl, r)...)
			})
		},
	}
	key.Define(ctl, cmd)
	cmd.Flags().BoolVar(&raw, "null", false, "print the keys as they are, each with a zero byte after it")
	ordered.define(cmd)
	cmd.MarkFlagsMutuallyExclusive("null", "values")
	cli.DefineCount(cmd, &r, "r", "read quorum in each partition: a number, one, quorum or all")
	return cmd
}

// readOptions returns the client options for listing or counting keys. Advisory messages from the
// cluster are printed on stderr.
func readOptions(ctl *cli.Session, r cli.QuorumFlag) []client.ReadOption {
	options := []client.ReadOption{client.OnNote(ctl.Note)}
	if r.Given {
		options = append(options, client.R(r.Value))
	}
	return options
}

func listOptions(ctl *cli.Session, r cli.QuorumFlag) (options []client.ListOption) {
	for _, o := range readOptions(ctl, r) {
		options = append(options, o)
	}
	return options
}

// nameLine returns a function that formats a key or bucket name as a line. JSON output puts the
// name in the given field.
func nameLine(ctl *cli.Session, field string, raw bool) func(string) string {
	return func(name string) string {
		switch {
		case ctl.JSON():
			return string(lines.AppendKey([]byte("{"), field, []byte(name))) + "}\n"
		case raw:
			return name + "\x00"
		case field == "key":
			return listedKey(name) + "\n"
		}
		return printing.Name(name) + "\n"
	}
}

// printListing prints items as they arrive. --timeout applies to each page of items, not to the whole list.
func printListing[T any](
	ctl *cli.Session, cmd *cobra.Command, line func(T) string, items func(*client.Client) iter.Seq2[T, error],
) error {
	return ctl.WithClient(cmd, func(_ context.Context, c *client.Client) error {
		out := bufio.NewWriter(ctl.Data())
		for item, err := range items(c) {
			if err != nil {
				// Flush the items received so far. The error that follows shows that the listing is incomplete.
				_ = out.Flush()
				ctl.SetAnswered(false)
				return err
			}
			if _, err := out.WriteString(line(item)); err != nil {
				return err
			}
		}
		return out.Flush()
	})
}
