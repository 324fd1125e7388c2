package keys

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func putCommand(ctl *cli.Session) *cobra.Command {
	var (
		key       cli.KeyFlags
		write     cli.WriteFlags
		replaces  contextFlags
		ifAbsent  bool
		overwrite bool
		stored    valueFlags
		answer    returnFlag
	)
	cmd := &cobra.Command{
		Use: "put BUCKET KEY [VALUE | --file FILE | -]", SuggestFor: []string{"write", "store"},
		Short: "Write a key",
		Long: `put writes a value: the argument VALUE, the bytes of a file, or, for "-", those of
stdin. After "--", a "-" is the value itself.

The value replaces all that a quorum of the key's owners has. With --context, it replaces
only what was read with that context, and later writes stay as its siblings. With
--overwrite=false it replaces nothing, and needs no read. put says so if the key has
siblings afterwards.

A key of a strict bucket type has no siblings: put replaces its value, and prints the
new version. There, --context is a condition: put fails (exit code 6) if the key was
written since the read. --if-absent refuses the put if the key has a value, and
--if-exists if it has none. Conditions need a strict bucket type.

With --ttl the value expires that long after the put: then nobody sees it, and it is
deleted. Without --ttl, the default of the bucket type applies, which is usually to
never expire.

If the answer is lost (exit code 4), the value may have been stored or not.

With "-o json" it prints an object: bucket_type, bucket, key, context (of what the
key now has, as far as known), request_id, sibling_count (more than 1: the value stands
beside others; left out if the member can't tell), version (of a strict key), and
siblings as --return asked.`,
		Example: `  ringctl put carts alice '{"milk":1}' --content-type application/json
  ringctl put photos cat.jpg --file cat.jpg --meta by=camera --meta day=3
  date | ringctl put logs last -
  ringctl put sessions 4711 '{"user":"alice"}' --ttl 30m
  ringctl put carts alice '{"tea":1}' --overwrite=false
  ringctl put users alice 17 --bucket-type names --if-absent
  ringctl put carts bob '{"eggs":6}' --context "$(ringctl get carts bob --context-only)"
  ringctl put carts alice '{"milk":2}' --w all --return body`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, k, err := key.Read(args)
			if err != nil {
				return err
			}
			common := write.Options(cmd)
			if o, err := replaces.option(cmd); err != nil {
				return err
			} else if o != nil {
				common = append(common, o)
			}
			options, err := stored.options(cmd)
			if err != nil {
				return err
			}
			options = append(options, cli.AsPut(common)...)
			if ifAbsent {
				options = append(options, client.IfAbsent())
			}
			namesReplaced := ifAbsent || cmd.Flags().Changed("context")
			switch {
			case overwrite && namesReplaced && cmd.Flags().Changed("overwrite"):
				return exit.Usagef("--overwrite replaces whatever is there, so it can't be used with --context or --if-absent")
			case overwrite && !namesReplaced:
				options = append(options, client.OverwriteAtMember())
			}
			options, err = answer.appendOption(options)
			if err != nil {
				return err
			}
			value, err := stored.read(ctl, cmd, args[2:])
			if err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(key.BucketType).Bucket(bucket)
				if !overwrite && !namesReplaced {
					if err := checkKeepsSiblings(ctx, b); err != nil {
						return err
					}
				}
				w, err := b.Put(ctx, k, value, options...)
				if err != nil {
					return withStrictAdvice(ctx, b, err, unknownPutAdvice)
				}
				o := printing.Object{
					BucketType: key.BucketType, Bucket: bucket, Key: k,
					Found: client.Object{Siblings: w.Siblings, Context: w.Context}, Head: answer == "head",
				}
				return printWritten(ctl, "stored", o, w, answer != "nothing")
			})
		},
	}
	f := cmd.Flags()
	key.Define(ctl, cmd)
	write.Define(cmd)
	replaces.define(cmd)
	stored.define(cmd, "value", ttlOfType)
	stored.defineKeepTTL(cmd)
	f.BoolVar(&ifAbsent, "if-absent", false, "refuse the write if the key has a value")
	f.BoolVar(&overwrite, "overwrite", true, "without --context, replace what the key has; false adds a sibling")
	answer.define(cmd)
	cmd.MarkFlagsMutuallyExclusive("if-absent", "if-match")
	cmd.MarkFlagsMutuallyExclusive("if-absent", "if-exists")
	return cmd
}

// printWritten prints the result of an acknowledged write.
func printWritten(ctl *cli.Session, verb string, o printing.Object, w client.Written, withSiblings bool) error {
	if !ctl.JSON() {
		version := ""
		if w.Version != 0 {
			version = fmt.Sprintf(" as version %d", w.Version)
		}
		fmt.Fprintf(ctl.Out, "%s %s in %s%s\n", verb, printing.Name(o.Key), printing.Name(o.Bucket), version)
		if withSiblings {
			printing.Siblings(ctl.Out, o.Found.Siblings)
		}
		if w.SiblingCount > 1 {
			fmt.Fprintf(ctl.Err,
				"note: the key has %d siblings, as this value did not replace the others: read them, and put the merged value with --context\n", w.SiblingCount)
		}
		return nil
	}
	out := o.AppendName([]byte("{"))
	out = append(out, `,"context":"`...)
	out = base64.StdEncoding.AppendEncode(out, o.Found.Context)
	out = append(out, `","request_id":"`+w.RequestID.String()+`"`...)
	out = printing.AppendVersion(out, w.Version)
	if w.SiblingCount > 0 {
		out = strconv.AppendInt(append(out, `,"sibling_count":`...), int64(w.SiblingCount), 10)
	}
	if withSiblings {
		out = printing.AppendSiblings(append(out, ','), o.Found.Siblings, o.Head)
	}
	return printing.Raw(ctl.Out, append(out, '}'))
}

// printContext prints the JSON for a write that has no request id.
func printContext(ctl *cli.Session, o printing.Object, w client.Written) error {
	out := fmt.Appendf(o.AppendName([]byte("{")), `,"context":%q`, base64.StdEncoding.EncodeToString(w.Context))
	return printing.Raw(ctl.Out, append(printing.AppendVersion(out, w.Version), '}'))
}
