package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

const (
	// movesShown is the maximum number of active partition moves to print, so that they fit on one
	// screen with the member table.
	movesShown = 10
	// waitLineEvery is how often waitForMoves prints a line if stderr is not a terminal. The lines may go to a log.
	waitLineEvery = 10 * time.Second
)

// movesText summarizes the progress of rebalancing.
func movesText(m *ringdv1.Moves) string {
	if m.GetTotal() == 0 {
		return "none"
	}
	return fmt.Sprintf("%d of %d done, %d in progress", m.GetDone(), m.GetTotal(), len(m.GetActive()))
}

func printMoves(ctl *cli.Session, m *ringdv1.Moves) {
	if len(m.GetActive()) == 0 {
		return
	}
	var rows [][]string
	for _, move := range m.GetActive()[:min(movesShown, len(m.GetActive()))] {
		kind, from := "move", optionalName(move.GetFrom())
		switch {
		case move.GetAdds() && move.GetRebuild():
			kind, from = "catch-up", "owners"
		case move.GetAdds():
			kind = "new slot"
		case move.GetRebuild():
			kind = "rebuild"
		}
		rows = append(rows, []string{
			fmt.Sprint(move.GetNumber()), kind, printing.Number(move.GetPartition()),
			printing.Number(move.GetSlot()), from + " > " + optionalName(move.GetTo()),
		})
	}
	printing.Table(ctl.Out, []string{"move>", "kind", "partition>", "slot>", "from > to"}, rows)
	if n := len(m.GetActive()) - movesShown; n > 0 {
		fmt.Fprintf(ctl.Out, "and %d more in progress\n", n)
	}
}

// unfinishedText says what a committed plan still waits for, or returns "" if it is complete.
func unfinishedText(s *ringdv1.StatusResponse) string {
	switch {
	case s.GetMoves().GetTotal() > 0:
		return "moves: " + movesText(s.GetMoves()) + deadLeaverAdvice(s)
	case s.GetStale():
		return "no leader confirms that the moves have ended; asking again"
	case s.GetDepartingVoters() > 0:
		return "a member that has left still has its vote: keep it running"
	}
	for _, m := range s.GetMembers() {
		if m.GetState() != "leaving" || m.GetSlots() > 0 {
			continue
		}
		name := printing.Name(m.GetName())
		if m.GetLiveness() != ringdv1.Member_ALIVE {
			return fmt.Sprintf(`%s can't leave while it is down: start it, or run "ringctl remove %[1]s" and commit`, name)
		}
		return name + " leaves once the owners have its last data and hints: keep it and them running"
	}
	return ""
}

// waitForMoves shows the progress of rebalancing until all moves have ended, and the leaving members
// have given up their votes. It keeps waiting if a member does not answer, because the other members
// continue their moves.
func waitForMoves(ctx context.Context, ctl *cli.Session, c *client.Client, every time.Duration) error {
	board := progress.NewBoard(ctl.Err, ctl.ErrTerminal)
	defer board.Close()
	tick := time.NewTicker(every)
	defer tick.Stop()
	var said time.Time
	for {
		head, rows := "", []progress.Row(nil)
		s, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{Fresh: true})
		switch {
		case err == nil:
			head = unfinishedText(s)
			if head == "" {
				return nil
			}
		case ctx.Err() == nil && (errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknown)):
			head = "no member answers; asking again (if this one has left, use another --addr)"
		case ctx.Err() == nil:
			return err
		}
		isShown := ctl.ErrTerminal || time.Since(said) >= waitLineEvery
		hasRebuilds := slices.ContainsFunc(s.GetMoves().GetActive(), (*ringdv1.Move).GetRebuild)
		showsBars := ctl.ErrTerminal && err == nil
		if showsBars || (isShown && hasRebuilds) {
			if all, err := askTransfers(ctx, c); err == nil && ctl.ErrTerminal {
				head, rows = head+"; "+transfersText(all), transferRows(all)
			} else if err == nil {
				head = strings.Join(append([]string{head}, rebuildLines(all)...), "; ")
			}
		}
		if ctx.Err() == nil && isShown {
			said = time.Now()
			board.Show(head, rows)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return exit.New(exit.Failed,
				`"ringctl status" shows how far they are, "ringctl commit --wait" waits again`,
				"interrupted; the moves continue")
		}
	}
}

// deadLeaverAdvice returns advice if moves wait for a leaving member that is dead, and otherwise "".
func deadLeaverAdvice(s *ringdv1.StatusResponse) string {
	for _, m := range s.GetMembers() {
		if m.GetState() == "leaving" && m.GetLiveness() == ringdv1.Member_DEAD {
			return fmt.Sprintf(`; %s is dead: start it, or if it is lost, run "ringctl remove %[1]s" and commit`,
				printing.Name(m.GetName()))
		}
	}
	return ""
}
