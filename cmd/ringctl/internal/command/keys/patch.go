package keys

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func patchCommand(ctl *cli.Session) *cobra.Command {
	var (
		key         cli.KeyFlags
		condition   contextFlags
		stored      valueFlags
		answer      returnFlag
		isJSONPatch bool
		delivery    string
	)
	cmd := &cobra.Command{
		Use: "patch BUCKET KEY [PATCH | --file FILE | -]", SuggestFor: []string{"merge", "edit"},
		Short: "Change fields of a strict key's JSON value",
		Long: `patch applies a JSON merge patch (RFC 7396) to the value of a strict key. A field of
the patch replaces that of the value, an object is merged, and null removes the field.
Patches at the same time lose none of each other's fields.

With --json-patch, PATCH is a list of operations (RFC 6902), of which all or none are
applied. Each has an "op", a "path" such as "/address/city", and most have a "value":

  add, remove, replace, move, copy   as in the RFC; an add at "/list/-" appends
  increment                          adds to a number, exactly; a missing field is 0
  default                            sets what is absent; at "", it creates the key
  test                               requires this value; otherwise the exit code is 6
  test-gt, -ge, -lt, -le             require a number above, at least, below, at most

The value keeps its content type, its metadata and its expiry, unless flags set them.
It needs grants to read and to write. The exit code is 3 if the key has no value.

With "-o json" it prints what "put" does.`,
		Example: `  ringctl bucket-type create profiles --strict
  ringctl put users alice '{"city":"Rome","fax":"123"}' --bucket-type profiles
  ringctl patch users alice '{"city":"Oslo","fax":null}' --bucket-type profiles
  ringctl patch users alice --json-patch '[{"op":"increment","path":"/logins","value":1}]' --bucket-type profiles`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, k, err := key.Read(args)
			if err != nil {
				return err
			}
			options, err := stored.options(cmd)
			if err != nil {
				return err
			}
			if o, err := condition.option(cmd); err != nil {
				return err
			} else if o != nil {
				options = append(options, o)
			}
			options, err = answer.appendOption(options)
			if err != nil {
				return err
			}
			d, err := cli.ParseDelivery(delivery)
			if err != nil {
				return err
			}
			if d == client.AtMostOnce {
				return exit.Usagef("--delivery must be at-least-once or exactly-once for a patch, because it can fail")
			}
			options = append(options, client.Deliver(d))
			patch, err := stored.read(ctl, cmd, args[2:])
			if err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(key.BucketType).Bucket(bucket)
				apply := b.Patch
				if isJSONPatch {
					apply = b.JSONPatch
				}
				w, err := apply(ctx, k, patch, options...)
				if err != nil {
					return withStrictAdvice(ctx, b, err, unknownPatchAdvice)
				}
				o := printing.Object{
					BucketType: key.BucketType,
					Bucket:     bucket,
					Key:        k,
					Found:      client.Object{Siblings: w.Siblings, Context: w.Context},
					Head:       answer == "head",
				}
				return printWritten(ctl, "patched", o, w, answer != "nothing")
			})
		},
	}
	key.Define(ctl, cmd)
	condition.define(cmd)
	stored.define(cmd, "patch", "the value keeps its expiry")
	stored.defineKeepTTL(cmd)
	answer.define(cmd)
	cmd.Flags().BoolVar(&isJSONPatch, "json-patch", false, "PATCH is a list of operations, and not a merge patch")
	cmd.Flags().StringVar(&delivery, "delivery", "at-least-once",
		"at-least-once, or exactly-once, which allows another attempt after a lost answer")
	cmd.MarkFlagsRequiredTogether("context", "if-match")
	return cmd
}
