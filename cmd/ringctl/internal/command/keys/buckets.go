package keys

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

func bucketsCommand(ctl *cli.Session) *cobra.Command {
	var (
		bucketType string
		r          cli.QuorumFlag
		raw, all   bool
	)
	cmd := &cobra.Command{
		Use:   "buckets",
		Short: "List the buckets that hold a key",
		Long: `buckets prints the buckets that hold a key, one a line, in the order of their
bytes. Buckets need not be made: the first key makes one.

On a terminal, it shows the buckets of all types, each after its type. Into a pipe
or a file, and with --null or "-o json", it prints only the names of the buckets
of one type, so that a script can pass them on. --bucket-type always does that.
--all-types always prints all: the type, a tab and the bucket, or in JSON with the
field "bucket_type".

Names are printed as "keys" prints keys; with "-o json" an object a line:
{"bucket":"..."} or {"bucket_b64":"..."}. All partitions are asked, which takes a
while on a large cluster.`,
		Example: `  ringctl buckets
  ringctl buckets --bucket-type orders
  ringctl buckets --all-types -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("all-types") {
				all = ctl.OutTerminal && !ctl.JSON() && !raw && !cmd.Flags().Changed("bucket-type")
			}
			if all {
				return printListing(ctl, cmd, typedBucketLine(ctl), func(
					c *client.Client,
				) iter.Seq2[typedBucket, error] {
					noteHiddenBuckets(cmd.Context(), ctl, c, "")
					return allBuckets(cmd.Context(), c, listOptions(ctl, r))
				})
			}
			return printListing(ctl, cmd, nameLine(ctl, "bucket", raw), func(
				c *client.Client,
			) iter.Seq2[string, error] {
				noteHiddenBuckets(cmd.Context(), ctl, c, bucketType)
				return c.BucketType(bucketType).Buckets(cmd.Context(), listOptions(ctl, r)...)
			})
		},
	}
	ctl.BucketTypeFlag(cmd, &bucketType)
	cmd.Flags().BoolVar(&raw, "null", false, "print the names as they are, each with a zero byte after it")
	cmd.Flags().BoolVar(&all, "all-types", false, "list the buckets of all bucket types (default: only on a terminal)")
	cmd.MarkFlagsMutuallyExclusive("all-types", "bucket-type")
	cmd.MarkFlagsMutuallyExclusive("all-types", "null")
	cli.DefineCount(cmd, &r, "r", "read quorum in each partition: a number, one, quorum or all")
	return cmd
}

// typedBucket is a bucket name together with its bucket type.
type typedBucket struct {
	bucketType, name string
	// typeWidth is the length of the longest bucket type name, for aligning the output.
	typeWidth int
}

// allBuckets lists the buckets of every bucket type. It skips types that the user lacks permission
// to list, and fails if that applies to all of them.
func allBuckets(ctx context.Context, c *client.Client, options []client.ListOption) iter.Seq2[typedBucket, error] {
	return func(yield func(typedBucket, error) bool) {
		r, err := c.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
		if err != nil {
			yield(typedBucket{}, err)
			return
		}
		width, denied := 0, 0
		for _, t := range r.BucketTypes {
			width = max(width, len(t.Name))
		}
		for _, t := range r.BucketTypes {
			isFirst := true
			for name, err := range c.BucketType(t.Name).Buckets(ctx, options...) {
				if isFirst && lacksGrant(err) {
					denied++
					if denied < len(r.BucketTypes) {
						break
					}
				}
				isFirst = false
				if records.IsBookkeeping(t, name) {
					continue
				}
				if err != nil {
					err = fmt.Errorf("bucket type %s: %w", t.Name, err)
				}
				if !yield(typedBucket{t.Name, name, width}, err) {
					return
				}
			}
		}
	}
}

// lacksGrant reports whether err means that the user is authenticated, but not authorized.
func lacksGrant(err error) bool {
	return errors.Is(err, client.ErrDenied) && !errors.Is(err, client.ErrUnauthenticated) &&
		!errors.Is(err, client.ErrTLS)
}

func typedBucketLine(ctl *cli.Session) func(typedBucket) string {
	return func(b typedBucket) string {
		switch {
		case ctl.JSON():
			line := lines.AppendKey([]byte("{"), "bucket_type", []byte(b.bucketType))
			return string(lines.AppendKey(append(line, ','), "bucket", []byte(b.name))) + "}\n"
		case ctl.OutTerminal:
			return fmt.Sprintf("%-*s  %s\n", b.typeWidth, printing.Name(b.bucketType), printing.Name(b.name))
		}
		return printing.Name(b.bucketType) + "\t" + printing.Name(b.name) + "\n"
	}
}

// noteHiddenBuckets warns that the listing is incomplete if the user may list only some buckets of
// a type. An empty bucketType stands for all types.
func noteHiddenBuckets(ctx context.Context, ctl *cli.Session, c *client.Client, bucketType string) {
	who, err := c.Accounts().WhoAmI(ctx, &ringdv1.WhoAmIRequest{})
	if err != nil || !who.GetEnabled() {
		// With accounts disabled, no buckets are hidden. If WhoAmI failed, leave it to the listing itself
		// to report an error.
		return
	}
	if !slices.ContainsFunc(who.GetGrants(), func(g *ringdv1.Grant) bool {
		lists := g.GetAction() == ringdv1.Action_ACTION_LIST || g.GetAction() == ringdv1.Action_ACTION_ADMINISTER
		r := g.GetRange()
		coversType := r.GetBucketType() == bucketType && len(r.GetBucket()) == 0
		return lists && (r.GetBucketType() == "" || coversType)
	}) {
		ctl.Note("buckets that you may not list are left out")
	}
}
