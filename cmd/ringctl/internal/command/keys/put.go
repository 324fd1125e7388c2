package keys

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func putCommand(ctl *cli.Session) *cobra.Command {
	var (
		key         cli.KeyFlags
		write       cli.WriteFlags
		replaces    contextFlags
		ifAbsent    bool
		overwrite   bool
		contentType string
		metadata    []string
		file        string
		answer      string
		ttl         time.Duration
	)
	cmd := &cobra.Command{
		Use: "put BUCKET KEY [VALUE | --file FILE | -]", SuggestFor: []string{"write", "store"},
		Short: "Write a key",
		Long: `put writes a value: the argument VALUE, the bytes of a file, or, for "-", those of
stdin.

With --context it replaces what was read with that context, with --overwrite all
that a quorum of the key's owners has. With neither, the value becomes a sibling of
the key's values, and put says so: a write never silently overwrites what its writer
has not seen. --if-absent refuses it if the key has a value.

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
			options := append(cli.AsPut(common), client.ContentType(contentType))
			if ifAbsent {
				options = append(options, client.IfAbsent())
			}
			if overwrite {
				options = append(options, client.Overwrite())
			}
			if pairs, err := metadataOf(metadata); err != nil {
				return err
			} else if pairs != nil {
				options = append(options, client.Metadata(pairs))
			}
			if cmd.Flags().Changed("ttl") {
				if ttl <= 0 {
					return exit.Usagef("--ttl %v: it has to be above 0; without it the bucket type decides", ttl)
				}
				options = append(options, client.WithTTL(ttl))
			}
			switch answer {
			case "nothing":
			case "head":
				options = append(options, client.ReturnHead())
			case "body":
				options = append(options, client.ReturnBody())
			default:
				return exit.Usagef("--return %q: use nothing, head or body", answer)
			}
			value, err := ctl.ReadValue(args[2:], file, cmd.Flags().Changed("file"))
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
	f.BoolVar(&ifAbsent, "if-absent", false, "refuse the write if the key has a value")
	f.BoolVar(&overwrite, "overwrite", false, "replace what the key has, seen or not")
	f.StringVar(&contentType, "content-type", "", "MIME type to keep with the value")
	f.StringArrayVar(&metadata, "meta", nil, "NAME=VALUE to keep with the value; may be repeated")
	f.DurationVar(&ttl, "ttl", 0, "lifetime of the value, such as 90s or 12h (default: as the bucket type says)")
	f.StringVar(&file, "file", "", "take the value from this file")
	f.StringVar(&answer, "return", "nothing", "what the key has after the write: nothing, head (without values) or body")
	cmd.MarkFlagsMutuallyExclusive("if-absent", "if-match", "overwrite")
	cmd.MarkFlagsMutuallyExclusive("context", "overwrite")
	cli.Must(cmd.RegisterFlagCompletionFunc("return", cobra.FixedCompletions([]string{"nothing", "head", "body"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func metadataOf(pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, exit.Usagef("--meta %q: give it as NAME=VALUE", p)
		}
		if _, twice := m[name]; twice {
			return nil, exit.Usagef("--meta %s is given twice", name)
		}
		m[name] = value
	}
	return m, nil
}

// printWritten says that a write was acknowledged.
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
			fmt.Fprintf(ctl.Err, "note: the key has %d siblings, as this value did not replace the others: merge them with --context, or replace them with --overwrite\n", w.SiblingCount)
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
