package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// watchTransfers shows transfers until ctx ends.
func watchTransfers(ctx context.Context, ctl *cli.Session, c *client.Client, every time.Duration) error {
	board := progress.NewBoard(ctl.Out, ctl.OutTerminal)
	defer board.Close()
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		all, err := askTransfers(ctx, c)
		if ctx.Err() != nil {
			return nil
		}
		switch {
		case err == nil:
			board.Show(transfersText(all), transferRows(all))
		case retry.Transient(err):
			board.Show("no member answers; asking again", nil)
		default:
			return err
		}
		if err := ctl.OutError(); err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// transfersText returns the transfers of all members as one line for a terminal.
func transfersText(all []cli.MemberResponse[*ringdv1.TransfersResponse]) string {
	var running, failed int
	var speed, oldest float64
	var hints, bytes uint64
	for _, t := range all {
		if t.Err != nil {
			failed++
		}
		for _, r := range t.Said.GetTransfers() {
			running++
			speed += r.GetBytesPerSecond()
		}
		hints += t.Said.GetHints().GetKept()
		bytes += t.Said.GetHints().GetKeptBytes()
		oldest = max(oldest, t.Said.GetAntiEntropy().GetOldestSeconds())
	}
	s := fmt.Sprintf("%d transfers, %s/s; %d hints kept (%s); oldest comparison %.0f s",
		running, progress.Bytes(int64(speed)), hints, progress.Bytes(int64(bytes)), oldest)
	if failed == len(all) {
		return "no member answers; asking again"
	} else if failed > 0 {
		s = fmt.Sprintf("%d members don't answer; at the others, %s", failed, s)
	}
	return strings.Join(slices.Concat(rebuildLines(all), backlogLines(all), []string{s}), "; ")
}

func transferRows(all []cli.MemberResponse[*ringdv1.TransfersResponse]) []progress.Row {
	var rows []progress.Row
	for _, t := range all {
		for _, r := range t.Said.GetTransfers() {
			rows = append(rows, progress.Row{
				Key: fmt.Sprint(t.Member.GetName(), " ", r.GetKind(), r.GetPartition(), ".",
					r.GetSlot(), " ", r.GetTo()),
				Before: fmt.Sprintf("%s %d %s", r.GetKind(), r.GetPartition(), direction(r)),
				After:  fmt.Sprintf("%s, %s, %s", objects(r), progress.Bytes(int64(r.GetBytesDone())), rate(r)),
				Done:   int64(r.GetItemsDone()), Total: int64(itemsExpected(r)),
			})
		}
	}
	// Keep the rows in the same order, so that the bars don't jump.
	slices.SortFunc(rows, func(a, b progress.Row) int { return cmp.Compare(a.Key, b.Key) })
	return rows
}
