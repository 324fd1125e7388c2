package keys

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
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
stdin.

With --context it replaces what was read with that context, with --overwrite all
that a quorum of the key's owners has. With neither, the value becomes a sibling of
the key's values, and put says so: a write never silently overwrites what its writer
has not seen. --if-absent refuses it if the key has a value. --if-exists refuses it if
the key has none, and otherwise overwrites.

A key of a strict bucket type has no siblings: put replaces its value, and prints the
new version. To replace only what was read, give both --context and --if-match.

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
  ringctl put carts alice '{"milk":2}' --overwrite
  ringctl put carts alice '{}' --if-absent
  ringctl put carts bob '{"eggs":6}' --context "$(ringctl get carts bob --context-only)" --if-match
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
			if overwrite {
				options = append(options, client.Overwrite())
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
				if !ifAbsent { // with --if-absent, the put can't replace a value
					if err := replaces.checkStrict(ctx, cmd, b); err != nil {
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
	f.BoolVar(&overwrite, "overwrite", false, "replace what the key has, seen or not")
	answer.define(cmd)
	cmd.MarkFlagsMutuallyExclusive("if-absent", "if-match", "overwrite")
	cmd.MarkFlagsMutuallyExclusive("if-absent", "if-exists")
	cmd.MarkFlagsMutuallyExclusive("context", "overwrite")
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
				"note: the key has %d siblings, as this value did not replace the others: merge them with --context, or replace them with --overwrite\n", w.SiblingCount)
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
