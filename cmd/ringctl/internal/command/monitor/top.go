package monitor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

// topRowsMax is the most rows that members return in each list.
const topRowsMax = 100

func topCommand(ctl *cli.Session) *cobra.Command {
	var (
		by    string
		limit int
		watch bool
		every time.Duration
	)
	orders := []string{"work", "requests", "bytes", "siblings"}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show hot keys, the busiest users, buckets and clients, and the largest collections",
		Long: `top shows the users, bucket types, keys, buckets and clients that cause the most work. A
request is one unit of work, and one more for every 16 KiB or 16 scanned keys. The
figures are estimates from samples of the last minute, so a key with few requests may be
missing. "siblings" and "largest" are the most that one request has seen.
It also shows who has hit which limit, and the fullest quotas.

For bucket types with a separator, top also shows the busiest collections, and those
that take more than a quarter of the members' --alarm-collection-size on disk.

--watch prints the lists again and again until Ctrl-C; with -o json, one line each time.
In JSON, buckets and keys are in base64.`,
		Example: `  ringctl top
  ringctl top --by siblings --limit 20
  ringctl top --by bytes --watch`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !slices.Contains(orders, by) {
				return exit.Usagef("--by %q: use work, requests, bytes or siblings", by)
			}
			if limit < 1 || limit > topRowsMax {
				return exit.Usagef("--limit %d: use 1 to %d", limit, topRowsMax)
			}
			if err := checkEvery(every); err != nil {
				return err
			}
			request := &ringdv1.TopRequest{
				By:    ringdv1.TopRequest_Order(ringdv1.TopRequest_Order_value[strings.ToUpper(by)]),
				Limit: uint32(limit),
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				if watch {
					return watchTop(ctx, ctl, c, request, every)
				}
				r, err := c.Monitor().Top(ctx, request)
				if err != nil {
					return err
				}
				if !ctl.JSON() {
					printTop(ctl, r)
				} else if err := printing.Proto(ctl.Out, r); err != nil {
					return err
				}
				return incompleteError(r.GetUnanswered())
			})
		},
	}
	cmd.Flags().StringVar(&by, "by", "work", "the order: work, requests, bytes or siblings")
	cmd.Flags().IntVar(&limit, "limit", 10, "rows in each list, up to 100")
	cmd.Flags().BoolVar(&watch, "watch", false, "continue showing them until Ctrl-C")
	cmd.Flags().DurationVar(&every, "every", 5*time.Second, "how often --watch asks")
	cli.Must(cmd.RegisterFlagCompletionFunc("by", cobra.FixedCompletions(orders, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func watchTop(
	ctx context.Context, ctl *cli.Session, c *client.Client, request *ringdv1.TopRequest, every time.Duration,
) error {
	w := cli.Poller{Notes: ctl.Err}
	return w.Run(ctx, every, func() error {
		r, err := c.Monitor().Top(ctx, request)
		if err != nil {
			return err
		}
		w.RecordSuccess()
		now := printing.Time(time.Now())
		if ctl.JSON() {
			line, err := printing.ProtoWith(r, "time", fmt.Appendf(nil, "%q", now))
			if err != nil {
				return err
			}
			return printing.JSONLine(ctl.Out, line)
		}
		if _, err := fmt.Fprintf(ctl.Out, "\n%s\n", now); err != nil {
			return err
		}
		printTop(ctl, r)
		new(unresponsiveMembers).update(ctl.Err, r.GetUnanswered())
		return nil
	})
}

func printTop(ctl *cli.Session, r *ringdv1.TopResponse) {
	fmt.Fprintf(ctl.Out, "%.2f requests/s%s. The figures are estimates from samples of the last minute.\n",
		r.GetRequestsPerSecond(), cmp.Or(cli.OfAnswering(len(r.GetUnanswered())), " in all"))
	bucket := func(row *ringdv1.TopResponse_Row) []string {
		return []string{printing.Name(row.GetKey().GetBucketType()), printing.Short(string(row.GetKey().GetBucket()))}
	}
	key := func(row *ringdv1.TopResponse_Row) []string {
		return append(bucket(row), printing.Short(string(row.GetKey().GetKey())), printing.Number(row.GetPartition()))
	}
	printTopRows(ctl, r.GetUsers(), []string{"user"}, func(row *ringdv1.TopResponse_Row) []string {
		return []string{printing.Name(row.GetUser())}
	})
	printTopRows(ctl, r.GetBucketTypes(), []string{"type"}, func(row *ringdv1.TopResponse_Row) []string {
		return []string{printing.Name(row.GetKey().GetBucketType())}
	})
	printTopRows(ctl, r.GetBuckets(), []string{"type", "bucket"}, bucket)
	printTopRows(ctl, r.GetKeys(), []string{"type", "bucket", "key", "partition>"}, key)
	printTopRows(ctl, r.GetCollections(), []string{"type", "bucket", "collection", "partition>"}, key)
	printTopRows(ctl, r.GetClients(), []string{"client"}, func(row *ringdv1.TopResponse_Row) []string {
		return []string{printing.Name(row.GetClient())}
	})
	printLargeCollections(ctl, r.GetLargeCollections())
	printStoredTypes(ctl, r.GetStoredTypes())
	printRefusals(ctl, r.GetRefusals())
	printQuotas(ctl, r.GetQuotas())
}

func printLargeCollections(ctl *cli.Session, list []*ringdv1.TopResponse_LargeCollection) {
	if len(list) == 0 {
		return
	}
	var rows [][]string
	for _, c := range list {
		k := c.GetKey()
		rows = append(rows, []string{
			printing.Name(k.GetBucketType()), printing.Short(string(k.GetBucket())), printing.Short(string(k.GetKey())),
			printing.Number(c.GetPartition()), progress.Bytes(int64(c.GetDiskBytes())),
		})
	}
	fmt.Fprintln(ctl.Out, "The largest collections, with the estimated size of one copy:")
	printing.Table(ctl.Out, []string{"type", "bucket", "collection", "partition>", "on disk>"}, rows)
}

// printTopRows prints one table of "ringctl top". The header and the names function supply the
// leading columns, which identify each row.
func printTopRows(
	ctl *cli.Session, list []*ringdv1.TopResponse_Row, header []string, names func(*ringdv1.TopResponse_Row) []string,
) {
	if len(list) == 0 {
		return
	}
	var rows [][]string
	for _, row := range list {
		rows = append(rows, append(names(row),
			fmt.Sprintf("%.1f", row.GetWorkPerSecond()), fmt.Sprintf("%.1f", row.GetRequestsPerSecond()),
			progress.Bytes(int64(row.GetBytesPerSecond())), printing.Number(row.GetSiblings()),
			progress.Bytes(int64(row.GetLargestBytes()))))
	}
	printing.Table(ctl.Out, append(header, "work/s>", "requests/s>", "bytes/s>", "siblings>", "largest>"), rows)
}
