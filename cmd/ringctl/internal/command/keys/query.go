package keys

import (
	"iter"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// queryFlags are the flags of "ringctl query".
type queryFlags struct {
	client.Query
	key              cli.KeyFlags
	r                cli.Count
	prefix, from, to string
	asText, terms    bool
}

func queryCommand(ctl *cli.Session) *cobra.Command {
	var f queryFlags
	cmd := &cobra.Command{
		Use: "query BUCKET INDEX [TERM]", SuggestFor: []string{"find", "search", "select"},
		Short: "Find keys by an index",
		Long: `query prints the keys whose values have a term in an index of their bucket type.
"ringctl bucket-type update TYPE --index FIELD" adds an index.

TERM matches that text, and numbers of the same value. --from and --to match the terms
between them, both included. If the bounds read as numbers, they match numbers, and
texts that read as numbers. Otherwise, or with --as-text, they match texts by their
bytes. Without a condition, every term matches.

The keys come in the order of their terms, once for each term that matches. With
"-o json", each line has the key and the term. Put -- before a negative TERM.`,
		Example: `  ringctl query people city Berlin
  ringctl query people age --from 18 --to 65 --terms
  ringctl query people born --prefix 1984- --values
  ringctl query people score --reverse --limit 10`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, _, err := f.key.Read(args[:1])
			if err != nil {
				return err
			}
			if err := f.complete(cmd, args[1], args[2:]); err != nil {
				return err
			}
			line := func(m client.Match) string { return f.line(ctl, bucket, m) }
			return listing(ctl, cmd, line, func(c *client.Client) iter.Seq2[client.Match, error] {
				return c.BucketType(f.key.BucketType).Bucket(bucket).Query(cmd.Context(), f.Query, listOptions(f.r)...)
			})
		},
	}
	flags := cmd.Flags()
	f.key.Define(ctl, cmd)
	flags.StringVar(&f.prefix, "prefix", "", "match the texts that begin with this")
	flags.StringVar(&f.from, "from", "", "the lowest term that matches")
	flags.StringVar(&f.to, "to", "", "the highest term that matches")
	flags.BoolVar(&f.asText, "as-text", false, "compare --from and --to as texts, even if they read as numbers")
	flags.StringVar(&f.KeyPrefix, "key-prefix", "", "only keys that begin with this, such as those of a collection")
	flags.BoolVar(&f.Reverse, "reverse", false, "begin with the highest term")
	flags.IntVar(&f.Limit, "limit", 0, "print at most this many matches")
	flags.BoolVar(&f.terms, "terms", false, "print the term after each key")
	flags.BoolVar(&f.Values, "values", false, "print the values too")
	cli.DefineCount(cmd, &f.r, "r", "owners of each partition to hear: a number, one, quorum or all")
	return cmd
}

// complete checks the flags, and sets the rest of the query. Term has the argument TERM, if there is one.
func (f *queryFlags) complete(cmd *cobra.Command, index string, term []string) error {
	switch hasBounds := f.from != "" || f.to != ""; {
	case cmd.Flags().Changed("limit") && f.Limit < 1:
		return exit.Usagef("--limit %d: it has to be above 0", f.Limit)
	case len(term) > 0 && (hasBounds || f.prefix != "") || hasBounds && f.prefix != "":
		return exit.Usagef("give only one condition: TERM, --prefix, or --from and --to")
	case f.asText && !hasBounds:
		return exit.Usagef("--as-text applies only to --from and --to")
	case len(term) > 0:
		f.Terms = client.Equal(term[0])
	case f.asText:
		f.Terms = client.TextsBetween(f.from, f.to)
	case hasBounds:
		f.Terms = client.Between(f.from, f.to)
	default:
		f.Terms = client.BeginsWith(f.prefix)
	}
	f.Index = index
	return readBound(f.key, "--key-prefix", &f.KeyPrefix)
}

func (f *queryFlags) line(ctl *cli.Session, bucket string, m client.Match) string {
	if ctl.JSON() {
		out := lines.AppendKey([]byte("{"), "key", []byte(m.Key))
		if f.Values {
			out = printing.Object{BucketType: f.key.BucketType, Bucket: bucket, Key: m.Key, Found: m.Object}.JSON()
			out = out[:len(out)-len("}")]
		}
		if m.IsNumber {
			return string(out) + `,"term":` + m.Term + "}\n"
		}
		return string(lines.AppendKey(append(out, ','), "term", []byte(m.Term))) + "}\n"
	}
	head := printing.Name(m.Key)
	if f.terms {
		head += "\t" + printing.Name(m.Term)
	}
	if f.Values {
		return valueLines(head, m.Object)
	}
	return head + "\n"
}
