package repair

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func repairVerifyCommand(ctl *cli.Session) *cobra.Command {
	var (
		scope scopeFlags
		quiet bool
	)
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check the Merkle trees of all members against their data",
		Long: `verify has every member compute its Merkle trees again from its data while it serves,
and correct any errors. Sessions of repair compare the trees, so that an entry
that is wrong hides a difference or finds one that isn't there. It also reads all large
values, no faster than the setting transfer_rate. Corrupt keys are restored.

The exit code is 1 if something was wrong, even though it was corrected. Only a
fault of the disk or of ringd makes a tree wrong. The keys of wrong entries are
printed, the first 100 of each member. "ringctl verify" compares owners with each
other instead.`,
		Example: `  ringctl repair verify
  ringctl repair verify --partition 17 -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, partition := scope.read(cmd)
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return runCheckTrees(ctx, ctl, c, &ringdv1.CheckTreesRequest{Partition: partition}, quiet)
			})
		},
	}
	scope.definePartition(cmd)
	quietFlag(cmd, &quiet)
	return cmd
}

func quietFlag(cmd *cobra.Command, to *bool) {
	cmd.Flags().BoolVarP(to, "quiet", "q", false, "no progress on stderr")
}

// treeCheckTotals adds up what the members report about their Merkle trees.
type treeCheckTotals struct {
	mu  sync.Mutex
	all []*memberTreeCheck
}

type memberTreeCheck struct {
	last   *ringdv1.CheckTreesProgress
	wrong  []*ringdv1.Key
	failed []string
}

func (t *treeCheckTotals) addMember() *memberTreeCheck {
	t.mu.Lock()
	defer t.mu.Unlock()
	of := new(memberTreeCheck)
	t.all = append(t.all, of)
	return of
}

func (t *treeCheckTotals) take(of *memberTreeCheck, p *ringdv1.CheckTreesProgress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	of.last = p
	of.wrong = append(of.wrong, p.GetWrong()...)
	of.failed = append(of.failed, p.GetFailed()...)
}

func (t *treeCheckTotals) sum() *ringdv1.CheckTreesProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := new(ringdv1.CheckTreesProgress)
	for _, of := range t.all {
		out.PartitionsTotal += of.last.GetPartitionsTotal()
		out.PartitionsDone += of.last.GetPartitionsDone()
		out.KeysChecked += of.last.GetKeysChecked()
		out.EntriesWrong += of.last.GetEntriesWrong()
		out.SumsWrong += of.last.GetSumsWrong()
		out.KeysCorrupt += of.last.GetKeysCorrupt()
	}
	return out
}

func (t *treeCheckTotals) text() string {
	s := t.sum()
	return fmt.Sprintf("checked %d copies of %d of %d partitions", s.KeysChecked, s.PartitionsDone, s.PartitionsTotal)
}

func (t *treeCheckTotals) position() (now, total int64) {
	s := t.sum()
	return int64(s.PartitionsDone), int64(s.PartitionsTotal)
}

func runCheckTrees(
	ctx context.Context, ctl *cli.Session, c *client.Client, request *ringdv1.CheckTreesRequest, quiet bool,
) error {
	var totals treeCheckTotals
	var shown *progress.Display
	if !quiet {
		shown = progress.Show(ctl.Err, ctl.ErrTerminal, totals.text, totals.position)
	}
	began := time.Now()
	answers, err := cli.AskAll(ctx, c, func(_ *ringdv1.Member, admin ringdv1.AdminClient) (*memberTreeCheck, error) {
		of := totals.addMember()
		stream, err := admin.CheckTrees(ctx, request)
		return of, receive(stream, err, func(p *ringdv1.CheckTreesProgress) { totals.take(of, p) })
	})
	shown.Close()
	if err != nil {
		return exit.Interrupted(ctx, err, "")
	}
	failed, err := cli.PrintFailed(ctl, answers)
	if err != nil {
		return err
	}
	return reportTrees(ctl, answers, failed, &totals, time.Since(began))
}

func reportTrees(
	ctl *cli.Session,
	answers []cli.MemberResponse[*memberTreeCheck],
	membersFailed int,
	totals *treeCheckTotals,
	took time.Duration,
) error {
	s := totals.sum()
	out := treeCheckSummary{
		Partitions: s.PartitionsDone, Keys: s.KeysChecked, EntriesWrong: s.EntriesWrong, SumsWrong: s.SumsWrong,
		KeysCorrupt: s.KeysCorrupt, MembersFailed: membersFailed, Seconds: printing.Seconds(took),
	}
	for _, of := range answers {
		name := of.Member.GetName()
		for _, k := range of.Said.wrong {
			out.Wrong = append(out.Wrong, badTreeEntry{Member: name, keyJSON: keyToJSON(k)})
			if !ctl.JSON() {
				fmt.Fprintf(ctl.Out, "%s: %s\n", printing.Name(name), keyText(k))
			}
		}
		out.Failed += len(of.Said.failed)
		printFirstLines(ctl, printing.Name(name)+": ", of.Said.failed)
	}
	if ctl.JSON() {
		if err := printing.JSON(ctl.Out, out); err != nil {
			return err
		}
	} else if _, err := fmt.Fprintf(ctl.Out, "%d copies checked, %d entries and %d sums were wrong\n", out.Keys, out.EntriesWrong, out.SumsWrong); err != nil {
		return err
	}
	switch {
	case out.KeysCorrupt > 0:
		return exit.New(exit.Failed, "the members restore them from the other owners: run this command again to confirm the repair",
			"%d copies are corrupt, or lack a large value", out.KeysCorrupt)
	case out.EntriesWrong+out.SumsWrong > 0:
		return exit.New(exit.Failed, `"ringctl repair" can now find the differences between replicas that these errors hid`,
			"%d entries and %d sums of Merkle trees were wrong, and were corrected", out.EntriesWrong, out.SumsWrong)
	case out.Failed > 0:
		return exit.New(exit.Failed, "", "%d partitions could not be checked", out.Failed)
	case membersFailed > 0:
		return exit.New(exit.Failed, `"ringctl status" shows who is up`,
			"%d of %d members could not be asked, or did not finish the check", membersFailed, len(answers))
	}
	return nil
}

// treeCheckSummary is the JSON output of "ringctl repair verify".
type treeCheckSummary struct {
	Partitions    uint64         `json:"partitions"`
	Keys          uint64         `json:"keys"`
	EntriesWrong  uint64         `json:"entries_wrong"`
	SumsWrong     uint64         `json:"sums_wrong"`
	KeysCorrupt   uint64         `json:"keys_corrupt"`
	Wrong         []badTreeEntry `json:"wrong"`
	Failed        int            `json:"partitions_failed"`
	MembersFailed int            `json:"members_failed"`
	Seconds       float64        `json:"seconds"`
}

type badTreeEntry struct {
	Member string `json:"member"`
	keyJSON
}

// printedLinesMax is how many lines of one kind are printed on a terminal.
const printedLinesMax = 10

// printFirstLines writes up to printedLinesMax lines to stderr, followed by the number of lines omitted.
func printFirstLines(ctl *cli.Session, prefix string, lines []string) {
	for i, line := range lines {
		if i == printedLinesMax {
			fmt.Fprintf(ctl.Err, "%sand %d more\n", prefix, len(lines)-i)
			return
		}
		fmt.Fprintf(ctl.Err, "%s%s\n", prefix, line)
	}
}
