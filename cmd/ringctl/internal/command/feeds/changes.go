package feeds

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// changesFlags are the flags of "ringctl changes".
type changesFlags struct {
	key           cli.KeyFlags
	follow        bool
	from          string
	positionFile  string
	printPosition bool
	collection    string
	group         string
	deleteGroup   bool
}

func changesCommand(ctl *cli.Session) *cobra.Command {
	var f changesFlags
	cmd := &cobra.Command{
		Use: "changes [BUCKET]", SuggestFor: []string{"feed", "tail", "subscribe"},
		Short: "Print or follow the change feed of a bucket (change data capture)",
		Long: `changes reads the change feed of a bucket, or without BUCKET that of a whole bucket
type. "ringctl bucket-type update NAME --feed" switches a feed on. The command ends when
it has caught up. With --follow it continues until Ctrl-C, or until its pipe is closed.

Each line is an event: its kind, the bucket, the key and the key's values, with tabs
between them. Text that is not printable is quoted as in Go. The kinds are written,
deleted, expired and changed. "changed" has no values, so read the key: it is the kind
for data types and for very large values. With "-o json" each line is an object: kind,
bucket_type, bucket, key, context, version and siblings, as "get" prints them. Every
event of a strict key has a version, which grows across deletions too.

Every change is printed at least once, and the changes of one key in order. Changes that
follow each other closely may come as one. "--from start" first prints every key.

A position says how far a reader has come. It is one word of up to some 25 KB, valid for
the feed's retention. --position-file saves it after the events were written. If the
file has a position already, the command continues there, and --from does not count.
--print-position prints it as the last line: "position", a tab and the word, or
{"position":"..."}. The id of an event over HTTP is a position too.

In a bucket type with a separator, --collection reads only the keys of one collection,
such as alice/0001 and alice/0002. Its position is short, and valid for it alone.

Readers with the same --group share the partitions, and take over from each other. The
cluster keeps their positions, so --from counts only the first time. Without --follow,
a reader ends when it has caught up with its own share. A group that may have missed
changes is refused until --delete-group. "ringctl groups" lists the groups. With
accounts, a group belongs to the user who has created it.

An event counts as handled once it is written to stdout, even if the program at the
other end of a pipe never reads it.`,
		Example: `  ringctl changes carts
  ringctl changes carts --follow --from now
  ringctl changes --bucket-type orders --position-file orders.position -o json >> orders.jsonl
  ringctl changes orders --bucket-type history --collection alice --follow
  ringctl changes carts --follow --group indexer
  ringctl changes carts --group indexer --delete-group`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			bucket := ""
			if len(args) > 0 {
				if bucket, _, err = f.key.Read(args); err != nil {
					return err
				}
			}
			if err := f.check(cmd); err != nil {
				return err
			}
			if f.collection != "" {
				f.collection, err = f.key.Name("--collection", f.collection)
				if err != nil {
					return err
				}
			}
			run, err := newChangesRun(ctl, f)
			if err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(f.key.BucketType).AllBuckets()
				if bucket != "" {
					b = c.BucketType(f.key.BucketType).Bucket(bucket)
				}
				if f.deleteGroup {
					return deleteGroup(ctx, ctl, c, b, f.group)
				}
				return run.run(ctx, c, b)
			})
		},
	}
	f.key.Define(ctl, cmd)
	flags := cmd.Flags()
	flags.Lookup("base64").Usage = "BUCKET and --collection are given in base64 (for bytes that a command line can't hold)"
	flags.BoolVarP(&f.follow, "follow", "f", false, "continue printing new changes until Ctrl-C")
	flags.SetNormalizeFunc(cli.Alias("watch", "follow"))
	flags.StringVar(&f.from, "from", "start", "where to begin: start, now, or a position")
	flags.StringVar(&f.positionFile, "position-file", "",
		"continue at the position in this file, and keep it up to date")
	flags.BoolVar(&f.printPosition, "print-position", false, "print the position as the last line")
	flags.StringVar(&f.collection, "collection", "", "only the keys of this collection of BUCKET")
	flags.StringVar(&f.group, "group", "", "join this consumer group")
	flags.BoolVar(&f.deleteGroup, "delete-group", false,
		"read nothing, and remove the positions of --group, which must have no readers")
	cli.Must(cmd.RegisterFlagCompletionFunc("from",
		cobra.FixedCompletions([]string{"start", "now"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// check validates the flags.
func (f *changesFlags) check(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	fromPosition := f.from != "start" && f.from != "now"
	switch {
	case f.collection != "" && cmd.Flags().NArg() == 0:
		return exit.Usagef("--collection needs a BUCKET")
	case f.collection != "" && f.group != "":
		return exit.New(exit.Usage, "keep the position with --position-file",
			"--group can't be used with --collection: a group shares partitions among readers, and a collection is in a single partition")
	case f.deleteGroup && f.group == "":
		return exit.Usagef("--delete-group needs --group")
	case f.deleteGroup && (f.follow || given("from")):
		return exit.Usagef("--delete-group reads nothing, so it takes neither --follow nor --from")
	case f.group != "" && (f.positionFile != "" || f.printPosition || fromPosition):
		return exit.New(exit.Usage, "use only --from start or --from now with --group",
			"--group can't be used with --position-file, --print-position or --from POSITION: the cluster keeps the positions of a group")
	}
	return nil
}

func deleteGroup(ctx context.Context, ctl *cli.Session, c *client.Client, b *client.Bucket, group string) error {
	switch found, err := c.DeleteGroup(ctx, b, group); {
	case err != nil:
		return err
	case !found:
		return exit.New(exit.NotFound, "give the BUCKET and --bucket-type that its readers gave",
			"deleting consumer group: group %s has no positions", printing.Name(group))
	}
	return printDeletedGroup(ctl, group)
}
