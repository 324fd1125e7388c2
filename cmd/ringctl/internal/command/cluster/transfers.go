package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func transfersCommand(ctl *cli.Session) *cobra.Command {
	var (
		watch bool
		every time.Duration
	)
	cmd := &cobra.Command{
		Use:   "transfers",
		Short: "Show the progress of hinted handoff, anti-entropy and rebalancing",
		Long: `transfers asks all members what they are sending each other, and what they counted
since they started:

hints            hinted handoff of writes for owners that could not be reached: kept
                 now, stored, delivered, dropped (their owner gets them by anti-entropy),
                 refused (hint_bytes_max was reached)
anti-entropy     sessions in which two owners of a partition were compared, and what they
                 found; "oldest" is the longest time since a session
deletions        tombstones: forgotten once all owners saw them; kept until then; stuck
                 because a write that they name is lost with the vnode that made it

It also estimates how many writes a member has missed while it was down, and how long
a rebuild or a move will take. "limited by" says what holds a transfer back:

transfer_rate    that setting
clients          the member has lowered the rate, so as not to delay requests
rebuild          a rebuild goes first
members          the speed of their disks, processors or network

--watch shows a bar for each transfer until Ctrl-C.`,
		Example: `  ringctl transfers
  ringctl transfers --watch
  ringctl transfers -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch && ctl.JSON() {
				return exit.Usagef("--watch can't print JSON: run the command repeatedly with -o json instead")
			}
			if every <= 0 {
				return exit.Usagef("--every %v: it has to be above 0", every)
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				if watch {
					return watchTransfers(ctx, ctl, c, every)
				}
				return showTransfers(ctx, ctl, c)
			})
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "continue showing them until Ctrl-C")
	cmd.Flags().DurationVar(&every, "every", time.Second, "how often --watch asks")
	return cmd
}

// askTransfers asks all members for their data transfers in progress. Failures of single members
// are recorded in the answers; an invalid or unauthorized request is returned as an error.
func askTransfers(ctx context.Context, c *client.Client) ([]cli.MemberResponse[*ringdv1.TransfersResponse], error) {
	all, err := cli.AskAll(ctx, c, func(
		_ *ringdv1.Member, admin ringdv1.AdminClient,
	) (*ringdv1.TransfersResponse, error) {
		return admin.Transfers(ctx, &ringdv1.TransfersRequest{})
	})
	if err == nil {
		_, err = cli.CountFailed(all)
	}
	return all, err
}

func showTransfers(ctx context.Context, ctl *cli.Session, c *client.Client) error {
	all, err := askTransfers(ctx, c)
	if err != nil {
		return exit.Interrupted(ctx, err, "")
	}
	if ctl.JSON() {
		err = transfersJSON(ctl, all)
	} else {
		printTransfers(ctl, all)
	}
	if err != nil {
		return err
	}
	failed, err := cli.PrintFailed(ctl, all)
	if err != nil {
		return err
	}
	if failed > 0 {
		return exit.New(exit.Unavailable, `"ringctl status" shows who is up`, "%d of %d members could not be asked",
			failed, len(all))
	}
	return nil
}

func transfersJSON(ctl *cli.Session, all []cli.MemberResponse[*ringdv1.TransfersResponse]) error {
	type member struct {
		Name      string          `json:"name"`
		Error     string          `json:"error,omitempty"`
		Transfers json.RawMessage `json:"transfers,omitempty"`
	}
	var out struct {
		Members []member `json:"members"`
	}
	for _, t := range all {
		m := member{Name: t.Member.GetName()}
		if t.Err != nil {
			m.Error = cli.Reason(t.Err)
		} else {
			var err error
			m.Transfers, err = printing.ProtoJSON(t.Said)
			if err != nil {
				return err
			}
		}
		out.Members = append(out.Members, m)
	}
	return printing.JSON(ctl.Out, out)
}

func printTransfers(ctl *cli.Session, all []cli.MemberResponse[*ringdv1.TransfersResponse]) {
	failed, _ := cli.CountFailed(all)
	if failed == len(all) {
		return
	}
	for _, line := range append(backlogLines(all), rebuildLines(all)...) {
		fmt.Fprintln(ctl.Out, line)
	}
	var running [][]string
	for _, t := range all {
		for _, r := range t.Said.GetTransfers() {
			running = append(running, []string{
				printing.Name(t.Member.GetName()), r.GetKind(), printing.Number(r.GetPartition()),
				direction(r), objects(r),
				progress.Bytes(int64(r.GetBytesDone())), rate(r), fmt.Sprintf("%.1f s", r.GetSeconds()),
				optionalName(r.GetLimit()),
			})
		}
	}
	if len(running) == 0 {
		fmt.Fprintln(ctl.Out, "no transfer is in progress"+cli.OfAnswering(failed))
	} else {
		printing.Table(ctl.Out, []string{
			"begun by", "kind", "partition>", "from > to", "objects>", "bytes>", "rate>", "for>", "limited by",
		}, running)
	}
	printTotals(ctl, all, []string{"hints", "kept>", "bytes kept>", "stored>", "delivered>", "dropped>", "refused>"},
		func(r *ringdv1.TransfersResponse) []numericCell {
			h := r.GetHints()
			return []numericCell{
				count64(h.GetKept()), bytes64(h.GetKeptBytes()), count64(h.GetStored()),
				count64(h.GetDelivered()), count64(h.GetDropped()), count64(h.GetRefused()),
			}
		})
	printTotals(ctl, all,
		[]string{
			"anti-entropy", "sessions>", "failed>", "keys differed>", "objects sent>",
			"bytes sent>", "bytes read>", "oldest>",
		},
		func(r *ringdv1.TransfersResponse) []numericCell {
			e := r.GetAntiEntropy()
			return []numericCell{
				count64(e.GetSessions()), count64(e.GetSessionsFailed()), count64(e.GetKeysDiffered()),
				count64(e.GetObjectsSent()),
				bytes64(e.GetBytesSent()), bytes64(e.GetBytesRead()), age(e.GetOldestSeconds()),
			}
		})
	printTotals(ctl, all, []string{
		"deletions", "forgotten>", "kept>", "stuck>",
	}, func(r *ringdv1.TransfersResponse) []numericCell {
		d := r.GetReaping()
		return []numericCell{count64(d.GetReaped()), count64(d.GetKept()), count64(d.GetStuck())}
	})
}

// numericCell is a number in a table, with its formatter. If the field largest is true, the
// column's total is the maximum instead of the sum.
type numericCell struct {
	n       float64
	text    func(float64) string
	largest bool
}

func count64(n uint64) numericCell {
	return numericCell{n: float64(n), text: func(n float64) string { return strconv.FormatFloat(n, 'f', 0, 64) }}
}

func bytes64(n uint64) numericCell {
	return numericCell{n: float64(n), text: func(n float64) string { return progress.Bytes(int64(n)) }}
}

func age(seconds float64) numericCell {
	return numericCell{n: seconds, largest: true, text: func(n float64) string { return fmt.Sprintf("%.0f s", n) }}
}

// printTotals prints a row for each member that answered, and one with the totals.
func printTotals(
	ctl *cli.Session,
	all []cli.MemberResponse[*ringdv1.TransfersResponse],
	header []string,
	of func(*ringdv1.TransfersResponse) []numericCell,
) {
	var rows [][]string
	var total []numericCell
	row := func(name string, cells []numericCell) {
		out := []string{name}
		for _, c := range cells {
			out = append(out, c.text(c.n))
		}
		rows = append(rows, out)
	}
	for _, t := range all {
		if t.Err != nil {
			continue
		}
		cells := of(t.Said)
		row(printing.Name(t.Member.GetName()), cells)
		if total == nil {
			total = make([]numericCell, len(cells))
		}
		for i, c := range cells {
			if c.largest {
				c.n = max(c.n, total[i].n)
			} else {
				c.n += total[i].n
			}
			total[i] = c
		}
	}
	if len(rows) == len(all) {
		row("all", total)
	} else {
		row(fmt.Sprintf("%d of %d", len(rows), len(all)), total)
	}
	printing.Table(ctl.Out, header, rows)
}

func direction(t *ringdv1.Transfer) string {
	to := optionalName(t.GetTo())
	if t.GetKind() == "hints" {
		to += fmt.Sprintf(" (slot %d)", t.GetSlot())
	}
	if t.GetFrom() == "" && t.GetTo() == "" {
		return ""
	}
	return optionalName(t.GetFrom()) + " > " + to
}

// optionalName is like printing.Name, but leaves an empty name unquoted.
func optionalName(s string) string {
	if s == "" {
		return s
	}
	return printing.Name(s)
}

func objects(t *ringdv1.Transfer) string {
	if hasEstimate(t) {
		seconds := t.GetSeconds() * float64(t.GetItemsLeft()) / float64(t.GetItemsDone())
		return fmt.Sprintf("%d of about %d, %s left", t.GetItemsDone(), itemsExpected(t), printing.Span(seconds))
	}
	if t.GetItemsTotal() == 0 {
		return strconv.FormatUint(t.GetItemsDone(), 10)
	}
	return fmt.Sprintf("%d of %d", t.GetItemsDone(), t.GetItemsTotal())
}

func rate(t *ringdv1.Transfer) string { return progress.Bytes(int64(t.GetBytesPerSecond())) + "/s" }
