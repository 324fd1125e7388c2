package repair

import (
	"context"
	"errors"
	"fmt"
	"io"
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

func repairCommand(ctl *cli.Session) *cobra.Command {
	var (
		scope scopeFlags
		watch bool
	)
	cmd := &cobra.Command{
		Use:   "repair",
		Short: "Run anti-entropy now, and repair the replicas that differ",
		Long: `repair compares the owners of all partitions now. In each anti-entropy session,
two owners send each other the data that they lack. Members do the same by
themselves, each pair once in anti_entropy_every (see "ringctl settings"); repair
does not wait for it.

A session fails if one of its two owners can't be reached or is stopped meanwhile;
the exit code is 1 then, and repairing again does what is left. Repairing twice
does no harm. "ringctl repair verify" checks the Merkle trees that sessions compare.`,
		Example: `  ringctl repair
  ringctl repair --watch
  ringctl repair --bucket-type carts --partition 17`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			bucketType, partition := scope.read(cmd)
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return runRepair(ctx, ctl, c,
					&ringdv1.RepairRequest{BucketType: bucketType, Partition: partition}, watch)
			})
		},
	}
	scope.define(ctl, cmd)
	cmd.Flags().BoolVar(&watch, "watch", false, "show the progress on stderr")
	cmd.AddCommand(repairVerifyCommand(ctl), repairIncompleteCommand(ctl))
	return cmd
}

// repairTotals adds up what the members report about a repair.
type repairTotals struct {
	mu  sync.Mutex
	all map[string]*ringdv1.RepairProgress // latest progress, by member id
}

func (t *repairTotals) set(member string, p *ringdv1.RepairProgress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all[member] = p
}

func (t *repairTotals) sum() *ringdv1.RepairProgress {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := new(ringdv1.RepairProgress)
	for _, p := range t.all {
		out.SessionsTotal += p.GetSessionsTotal()
		out.SessionsDone += p.GetSessionsDone()
		out.SessionsFailed += p.GetSessionsFailed()
		out.KeysDiffered += p.GetKeysDiffered()
		out.ObjectsSent += p.GetObjectsSent()
		out.BytesSent += p.GetBytesSent()
		out.BytesRead += p.GetBytesRead()
		if p.GetLastError() != "" {
			out.LastError = p.GetLastError()
		}
	}
	return out
}

func (t *repairTotals) text() string {
	s := t.sum()
	return fmt.Sprintf("%d of %d sessions, %d keys differed, %d objects sent, %s",
		s.SessionsDone+s.SessionsFailed, s.SessionsTotal, s.KeysDiffered, s.ObjectsSent,
		progress.Bytes(int64(s.BytesSent)))
}

func (t *repairTotals) position() (now, total int64) {
	s := t.sum()
	return int64(s.SessionsDone + s.SessionsFailed), int64(s.SessionsTotal)
}

func runRepair(
	ctx context.Context, ctl *cli.Session, c *client.Client, request *ringdv1.RepairRequest, watch bool,
) error {
	totals := repairTotals{all: make(map[string]*ringdv1.RepairProgress)}
	var shown *progress.Display
	if watch {
		shown = progress.Show(ctl.Err, ctl.ErrTerminal, totals.text, totals.position)
	}
	began := time.Now()
	answers, err := cli.AskAll(ctx, c, func(m *ringdv1.Member, admin ringdv1.AdminClient) (struct{}, error) {
		stream, err := admin.Repair(ctx, request)
		return struct{}{}, receive(stream, err, func(p *ringdv1.RepairProgress) { totals.set(m.GetId(), p) })
	})
	shown.Close()
	if err != nil {
		return exit.Interrupted(ctx, err, "repairing again does what is left")
	}
	failed, err := cli.PrintFailed(ctl, answers)
	if err != nil {
		return err
	}
	s := totals.sum()
	if err := printRepair(ctl, s, failed, time.Since(began)); err != nil {
		return err
	}
	again := `"ringctl status" shows who is up; repairing again does what is left`
	switch {
	case s.SessionsFailed > 0:
		return exit.New(exit.Failed, again, "%d of %d sessions failed, the last: %s",
			s.SessionsFailed, s.SessionsTotal, s.LastError)
	case failed > 0:
		return exit.New(exit.Failed, again, "%d of %d members did not complete the repair", failed, len(answers))
	}
	return nil
}

func printRepair(ctl *cli.Session, s *ringdv1.RepairProgress, members int, took time.Duration) error {
	if ctl.JSON() {
		return printing.JSON(ctl.Out, struct {
			Sessions       uint64  `json:"sessions"`
			SessionsFailed uint64  `json:"sessions_failed"`
			MembersFailed  int     `json:"members_failed"`
			KeysDiffered   uint64  `json:"keys_differed"`
			ObjectsSent    uint64  `json:"objects_sent"`
			BytesSent      uint64  `json:"bytes_sent"`
			BytesRead      uint64  `json:"bytes_read"`
			Seconds        float64 `json:"seconds"`
		}{
			s.SessionsDone, s.SessionsFailed, members, s.KeysDiffered, s.ObjectsSent, s.BytesSent,
			s.BytesRead, printing.Seconds(took),
		})
	}
	_, err := fmt.Fprintf(ctl.Out, "%d sessions, %d keys differed, %d objects sent, %s\n",
		s.SessionsDone, s.KeysDiffered, s.ObjectsSent, progress.Bytes(int64(s.BytesSent)))
	return err
}

// receive passes each message of the stream to the given function until EOF. If err, the error from
// opening the stream, is not nil, it reads nothing.
func receive[T any](stream interface{ Recv() (*T, error) }, err error, take func(*T)) error {
	for err == nil {
		var m *T
		if m, err = stream.Recv(); err == nil {
			take(m)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
