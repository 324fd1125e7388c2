package keys

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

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
	key                             cli.KeyFlags
	r                               cli.QuorumFlag
	equal, where                    []string
	prefix, from, after, to, before string
	asText, terms, count            bool
}

func queryCommand(ctl *cli.Session) *cobra.Command {
	var f queryFlags
	cmd := &cobra.Command{
		Use: "query BUCKET INDEX [TERM]", SuggestFor: []string{"find", "search", "select"},
		Short: "Find keys by an index",
		Long: `query prints the keys whose values have a term in an index of their bucket type.
"ringctl bucket-type update TYPE --index FIELD" adds an index.

TERM matches that text, and numbers of the same value. So does --equal, which may be
given up to 100 times. --from and --to match the terms between them, both included;
--after and --before are bounds that are not included. If the bounds read as numbers,
they match numbers, and texts that read as numbers. Otherwise, or with --as-text, they
match texts by their bytes. Without a condition, every term matches.

A compound index, such as city,age, needs --where FIELD=VALUE for each field except the
last. The conditions and the order apply to the last field.

The keys come in the order of their terms, once for each term that matches. With
"-o json", each line has the key and the term. Put -- before a negative TERM.

--count prints only the number of these matches; with "-o json", {"matches":N}.`,
		Example: `  ringctl query people city Berlin
  ringctl query people age --from 18 --to 65 --terms
  ringctl query people city --equal Berlin --equal Oslo
  ringctl query people age --after 65 --count
  ringctl query people born --prefix 1984- --values
  ringctl query people score --reverse --limit 10
  ringctl query people city,age --where city=Oslo --from 18`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, _, err := f.key.Read(args[:1])
			if err != nil {
				return err
			}
			if err := f.complete(cmd, args[1], args[2:]); err != nil {
				return err
			}
			if f.count {
				return f.printCount(ctl, cmd, bucket)
			}
			line := func(m client.Match) string { return f.line(ctl, bucket, m) }
			return printListing(ctl, cmd, line, func(c *client.Client) iter.Seq2[client.Match, error] {
				return c.BucketType(f.key.BucketType).Bucket(bucket).Query(cmd.Context(), f.Query,
					listOptions(ctl, f.r)...)
			})
		},
	}
	flags := cmd.Flags()
	f.key.Define(ctl, cmd)
	flags.StringArrayVar(&f.where, "where", nil, "`FIELD=VALUE` for a leading field of a compound index; may be repeated")
	flags.StringArrayVar(&f.equal, "equal", nil, "match this term; may be repeated")
	flags.StringVar(&f.prefix, "prefix", "", "match the texts that begin with this")
	flags.StringVar(&f.from, "from", "", "the lowest term that matches")
	flags.StringVar(&f.after, "after", "", "match only terms above this")
	flags.StringVar(&f.to, "to", "", "the highest term that matches")
	flags.StringVar(&f.before, "before", "", "match only terms below this")
	flags.BoolVar(&f.asText, "as-text", false, "compare the bounds as texts, even if they read as numbers")
	flags.StringVar(&f.KeyPrefix, "key-prefix", "", "only keys that begin with this, such as those of a collection")
	flags.BoolVar(&f.Reverse, "reverse", false, "begin with the highest term")
	flags.IntVar(&f.Limit, "limit", 0, "print at most this many matches")
	flags.BoolVar(&f.terms, "terms", false, "print the term after each key")
	flags.BoolVar(&f.Values, "values", false, "print the values too")
	flags.BoolVar(&f.count, "count", false, "print only how many matches there are")
	cli.DefineCount(cmd, &f.r, "r", "read quorum in each partition: a number, one, quorum or all")
	return cmd
}

// complete validates the flags, and fills in f.Query. The last parameter holds the optional TERM
// argument.
func (f *queryFlags) complete(cmd *cobra.Command, index string, term []string) error {
	equal := slices.Concat(term, f.equal)
	from := cmp.Or(f.from, f.after)
	to := cmp.Or(f.to, f.before)
	hasBounds := from != "" || to != ""
	hasPrefix := f.prefix != ""
	switch {
	case cmd.Flags().Changed("limit") && f.Limit < 1:
		return exit.Usagef("--limit %d: it has to be above 0", f.Limit)
	case f.count && (f.Limit > 0 || f.Values || f.terms):
		return exit.Usagef("--count counts all matches and prints none: leave out --limit, --values and --terms")
	case len(equal) > 0 && (hasBounds || hasPrefix), hasBounds && hasPrefix:
		return exit.Usagef("give only one condition: TERM or --equal, --prefix, or bounds such as --from and --to")
	case f.from != "" && f.after != "", f.to != "" && f.before != "":
		return exit.Usagef("give each bound once: --from or --after, and --to or --before")
	case f.asText && !hasBounds:
		return exit.Usagef("--as-text applies only to --from, --after, --to and --before")
	case len(equal) > 0:
		f.Terms = client.OneOf(equal...)
	case hasPrefix:
		f.Terms = client.BeginsWith(f.prefix)
	case from != "" && to != "":
		f.Terms = client.Between(from, to)
	case from != "":
		f.Terms = client.AtLeast(from)
	case to != "":
		f.Terms = client.AtMost(to)
	}
	if f.asText {
		f.Terms = f.Terms.AsText()
	}
	if f.after != "" {
		f.Terms = f.Terms.WithoutFrom()
	}
	if f.before != "" {
		f.Terms = f.Terms.WithoutTo()
	}
	f.Index = index
	return cmp.Or(f.readWhere(), readBound(f.key, "--key-prefix", &f.KeyPrefix))
}

// readWhere fills in f.Where.
func (f *queryFlags) readWhere() error {
	if len(f.where) > 0 && !strings.Contains(f.Index, ",") {
		return exit.Usagef("--where applies only to a compound index: use TERM for an index of one field")
	}
	f.Where = make(map[string]string)
	for _, pair := range f.where {
		field, value, ok := strings.Cut(pair, "=")
		if !ok {
			return exit.Usagef("--where %s: use FIELD=VALUE", printing.Name(pair))
		}
		if _, isRepeated := f.Where[field]; isRepeated {
			return exit.Usagef("--where names the field %s twice: a query takes one value for it", printing.Name(field))
		}
		f.Where[field] = value
	}
	return nil
}

func (f *queryFlags) printCount(ctl *cli.Session, cmd *cobra.Command, bucket string) error {
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		n, err := c.BucketType(f.key.BucketType).Bucket(bucket).CountMatches(ctx, f.Query, readOptions(ctl, f.r)...)
		if err != nil {
			return err
		}
		if ctl.JSON() {
			return printing.JSON(ctl.Out, map[string]int64{"matches": n})
		}
		_, err = fmt.Fprintln(ctl.Out, n)
		return err
	})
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
	head := listedKey(m.Key)
	if f.terms {
		head += "\t" + printing.Name(m.Term)
	}
	if f.Values {
		return valueLines(head, m.Object)
	}
	return head + "\n"
}
