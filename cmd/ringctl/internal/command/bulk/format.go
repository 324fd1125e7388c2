package bulk

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
)

// defaultKeySeparator joins the values of several --key columns into one key, unless the bucket
// type defines its own separator.
const defaultKeySeparator = "/"

// defineRowFlags defines the flags that say how an import reads rows.
func defineRowFlags(cmd *cobra.Command, o *table.Options) {
	flags := cmd.Flags()
	flags.StringArrayVar(&o.Keys, "key", nil,
		"store each row of a table, or each JSON object, under the key in this `column` or field; repeat it for a key of several")
	flags.StringVar(&o.KeySeparator, "key-separator", "",
		"text between the parts of a key (default: the separator of the bucket type, or "+defaultKeySeparator+")")
	flags.StringVar(&o.SortKeys, "sort-keys", "",
		"how a number after the first part of a key is written: ordered, so that 9 sorts before 12, or plain (default: ordered for DynamoDB and cqlsh)")
	flags.StringArrayVar(&o.Columns, "column", nil,
		"spelling and type of a column, as `NAME[:TYPE]` with text, number, boolean or json; may be repeated")
	flags.StringVar(&o.Header, "header", "", "`names` of the columns of a table that has no header, with commas between them")
	flags.StringVar((*string)(&o.Unwrap), "unwrap", "",
		"turn the typed values in the JSON export of this `store` into plain ones: dynamodb or mongodb")
	flags.StringVar(&o.Delimiter, "delimiter", "",
		"character between the cells of a table, or tab (default: as in the header)")
	flags.StringVar(&o.Quoting, "quoting", "",
		"what quotes in a table mean: csv if they enclose cells, none if they are plain text, backslash or backslash-twice for cqlsh's escapes (default: csv, unless in doubt)")
	flags.StringVar(&o.Decimal, "decimal", "", "how a table writes numbers: point (1,234.5) or comma (1.234,5)")
	flags.StringVar(&o.Encoding, "encoding", "",
		"encoding of a table that is not in UTF-8 or UTF-16, such as windows-1252")
	cmd.MarkFlagsMutuallyExclusive("all", "key")
}

// exportDelimiter returns the delimiter of the table that --format or the file's name asks for, or 0 for JSON lines.
func exportDelimiter(format, path string) (byte, error) {
	delimiters := map[string]byte{".jsonl": 0, ".csv": ',', ".tsv": '\t'}
	if format == "" {
		return delimiters[filepath.Ext(strings.TrimSuffix(strings.ToLower(path), ".gz"))], nil
	}
	delimiter, ok := delimiters["."+strings.ToLower(format)]
	if !ok {
		return 0, exit.Usagef("--format %q: give jsonl, csv or tsv", format)
	}
	return delimiter, nil
}
