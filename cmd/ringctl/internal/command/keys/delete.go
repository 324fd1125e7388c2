package keys

import (
	"context"
	"iter"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func deleteCommand(ctl *cli.Session) *cobra.Command {
	var (
		key        cli.KeyFlags
		write      cli.WriteFlags
		replaces   contextFlags
		stdin, raw bool
	)
	cmd := &cobra.Command{
		Use: "delete BUCKET {KEY... | --stdin}", SuggestFor: []string{"del", "rm"},
		Short: "Delete keys",
		Long: `delete removes all values of the key that a quorum knows. With --context, it removes
only the values that were read with that context, and later writes stay. A key that was
never written has an empty context, which deletes nothing. To delete a key that is not
there is no error, except with --if-exists.

In a strict bucket type, --context is a condition: delete fails (exit code 6) if the key
was written since the read.

With "-o json" it prints an object: bucket_type, bucket, key, context, request_id.

Several keys are deleted in batches, and each has its own outcome. --stdin reads them as
"keys" prints them. If any fails, the exit code is 1. With "-o json" it prints a line
for each key, with key and, if it has failed, error.

--stdin stops at a line in another format, such as that of "keys -o json" or "keys
--values". Give --null to both commands, or to neither.`,
		Example: `  ringctl delete carts alice
  ringctl delete carts bob --context "$(ringctl get carts bob --context-only)"
  ringctl delete carts carol dave erin
  ringctl keys carts --prefix guest/ | ringctl delete carts --stdin`,
		Args: cobra.MinimumNArgs(1),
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
			var many iter.Seq2[string, error]
			switch {
			case stdin && len(args) > 1:
				err = exit.Usagef("keys are given twice: as arguments and with --stdin")
			case stdin:
				many = keysOfInput(&key, ctl.In, raw)
			case raw:
				err = exit.Usagef("--null needs --stdin")
			case len(args) == 1:
				err = exit.New(exit.Usage,
					`name keys or use --stdin; "ringctl bucket delete" deletes all keys`, "KEY is missing")
			case len(args) > 2:
				many, err = keysOfArgs(&key, args[1:])
			}
			if err != nil {
				return err
			}
			if many != nil && cmd.Flags().Changed("context") {
				return exit.Usagef("--context belongs to one key, so it can't be used with several")
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(key.BucketType).Bucket(bucket)
				if many != nil {
					return (&batchDeleter{ctl: ctl, bucket: b, options: cli.AsDelete(options)}).run(ctx, many)
				}
				w, err := b.Delete(ctx, k, cli.AsDelete(options)...)
				if err != nil {
					return withStrictAdvice(ctx, b, err, unknownDeleteAdvice)
				}
				o := printing.Object{
					BucketType: key.BucketType,
					Bucket:     bucket,
					Key:        k,
					Found:      client.Object{Context: w.Context},
				}
				if replaces.isEmptyAlone(cmd) {
					ctl.Note("--context is empty, like that of a key without a value, so nothing was deleted. " +
						"To delete whatever is there, leave out --context")
					if !ctl.JSON() {
						return nil
					}
				}
				return printWritten(ctl, "deleted", o, w, false)
			})
		},
	}
	key.Define(ctl, cmd)
	write.Define(cmd)
	replaces.define(cmd)
	cmd.Flags().BoolVar(&stdin, "stdin", false, "read the keys from stdin, one a line")
	cmd.Flags().BoolVar(&raw, "null", false, "with --stdin: the keys are as they are, each with a zero byte after it")
	return cmd
}
