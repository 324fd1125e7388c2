package repair

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func salvageCommand(ctl *cli.Session) *cobra.Command {
	request := new(ringdv1.SalvageRequest)
	cmd := &cobra.Command{
		Use:   "salvage DIR",
		Short: "Recover the data on the disk of a removed member",
		Long: `salvage recovers data from DIR, the data directory of a removed member. DIR must be
on the host of the member at --addr, which sends each key in it to the key's owners.
Values that the owners know change nothing, deleted values stay deleted, and
concurrent values become siblings. An owner that can't be reached gets the data
later, as a hint, if any owner of the partition answers. DIR is only read.

Strict keys are left alone: salvage only counts those that have a value in DIR and
none in the cluster. With --strict-keys it writes each such value, unless it has
expired. The value gets a new version, and keeps its content type, metadata and
expiry. This can bring back a key that was deleted since, such as a released lock.
A strict key that has a value in the cluster is never changed.

--strict-keys leaves the keys that may be only a part of a transaction, as when
another lost disk may have the rest. Check the keys that the events salvage_key_differs
and salvage_in_doubt name, and then add --partial-transactions.

Values in doubt are left too, unless --in-doubt is given. These are values that may
bring back deleted or cleared data, and increments that a restore may have counted.

The exit code is 1 if records are corrupt or could not be delivered. Run the command
again to deliver the rest. It is also 1 if values in doubt, or strict keys without a
value in the cluster, were left alone. Without these flags, salvaging twice does no harm.`,
		Example: `  ringctl --addr node4:7600 salvage /mnt/node2/ringd`,
		Args:    cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.PartialTransactions && !request.StrictKeys {
				return exit.Usagef("--partial-transactions needs --strict-keys")
			}
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return exit.Usagef("DIR %q: %v", args[0], err)
			}
			request.Directory = dir
			return runSalvage(cmd.Context(), ctl, request)
		},
	}
	cmd.Flags().BoolVar(&request.StrictKeys, "strict-keys", false,
		"write strict keys that have no value in the cluster; this can bring back keys that were deleted since")
	cmd.Flags().BoolVar(&request.InDoubt, "in-doubt", false,
		"write the values that are in doubt too; this can bring back deleted data, or count twice")
	cmd.Flags().BoolVar(&request.PartialTransactions, "partial-transactions", false,
		"with --strict-keys, also write the keys that may be only a part of a transaction")
	return cmd
}

// salvageTotals holds the latest progress report for "ringctl salvage".
type salvageTotals struct {
	mu   sync.Mutex
	last *ringdv1.SalvageProgress
}

func (t *salvageTotals) set(p *ringdv1.SalvageProgress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = p
}

func (t *salvageTotals) get() *ringdv1.SalvageProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last
}

func (t *salvageTotals) text() string {
	p := t.get()
	return fmt.Sprintf("%d of %d partitions, %s", p.GetPartitionsDone(), p.GetPartitionsTotal(), salvageText(p))
}

func (t *salvageTotals) position() (now, total int64) {
	p := t.get()
	return int64(p.GetPartitionsDone()), int64(p.GetPartitionsTotal())
}

func salvageText(p *ringdv1.SalvageProgress) string {
	text := fmt.Sprintf("%d objects read (%s), %d copies changed, %d kept as hints",
		p.GetObjectsRead(), progress.Bytes(int64(p.GetBytesRead())), p.GetCopiesChanged(), p.GetObjectsHinted())
	missing := p.GetStrictKeysMissing()
	written := p.GetStrictKeysWritten()
	differing := p.GetStrictKeysDiffering()
	if missing+written+differing > 0 {
		text += fmt.Sprintf("; strict keys: %d missing, %d written, %d keep another value", missing, written, differing)
	}
	return text
}

func runSalvage(ctx context.Context, ctl *cli.Session, request *ringdv1.SalvageRequest) error {
	c, self, err := connectOne(ctx, ctl)
	if err != nil {
		return err
	}
	defer c.Close()
	var totals salvageTotals
	shown := progress.Show(ctl.Err, ctl.ErrTerminal, totals.text, totals.position)
	stream, err := c.AdminOf(self).Salvage(ctx, request)
	err = receive(stream, err, totals.set)
	shown.Close()
	if err != nil {
		return exit.Interrupted(ctx, err, "salvaging again does what is left")
	}
	p := totals.get()
	if ctl.JSON() {
		err = printing.Proto(ctl.Out, p)
	} else {
		_, err = fmt.Fprintf(ctl.Out, "From %s: %s.\n", printing.Name(p.GetMember()), salvageText(p))
	}
	if err != nil {
		return err
	}
	return salvageFailure(request, p)
}

// salvageFailure returns an error that lists the data that a salvage did not recover, or nil if it
// recovered everything.
func salvageFailure(request *ringdv1.SalvageRequest, p *ringdv1.SalvageProgress) error {
	var problems, hints []string
	if n := p.GetStrictKeysMissing(); n > 0 {
		problems = append(problems,
			fmt.Sprintf("%d strict keys have a value in the directory and none in the cluster: they were lost, or deleted since", n))
		hints = append(hints,
			"to write the strict keys, salvage again with --strict-keys, which also brings back those that were deleted since")
	}
	if n := p.GetStrictKeysUnfinished(); n > 0 {
		problems = append(problems, fmt.Sprintf("%d lost keys were in unfinished transactions, which may have taken effect only in part", n))
		hints = append(hints, `check the keys that "ringctl events --kind salvage_in_doubt" names`)
	}
	if n := p.GetStrictKeysInDoubt(); n > 0 {
		problems = append(problems, fmt.Sprintf("%d strict keys may be only a part of a transaction, and were not written", n))
		hints = append(hints, `run this command for each lost disk, check the keys that "ringctl events --kind salvage_key_differs" names, `+
			"which keep their values, and then add --partial-transactions to write the missing keys")
	}
	if n := p.GetObjectsInDoubt() - p.GetStrictKeysInDoubt(); n > 0 {
		problems = append(problems, fmt.Sprintf("%d objects are in doubt, and were not written", n))
		if !request.GetInDoubt() {
			hints = append(hints, "--in-doubt writes them all, which can bring back deleted data, or count twice")
		}
	}
	if n := p.GetObjectsLeft() - p.GetObjectsInDoubt(); n > 0 || len(p.GetPartitionsLeft()) > 0 {
		problems = append(problems, fmt.Sprintf("%d objects are left in %d partitions", n, len(p.GetPartitionsLeft())))
		hints = append(hints, "salvaging again does what is left")
	}
	if n := p.GetRecordsDamaged(); n > 0 {
		problems = append(problems, fmt.Sprintf("%d records are damaged", n))
		if len(hints) == 0 {
			hints = append(hints, "what can be read of it was brought in")
		}
	}
	if p.GetObjectsLeft()+p.GetRecordsDamaged() > 0 || len(p.GetPartitionsLeft()) > 0 {
		problems[len(problems)-1] += ", the last: " + p.GetLastError()
	}
	if len(problems) == 0 {
		return nil
	}
	return exit.New(exit.Failed, strings.Join(hints, "; "), "%s", strings.Join(problems, "; "))
}
