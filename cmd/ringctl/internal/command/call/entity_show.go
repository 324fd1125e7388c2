package call

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/format/mailbox"
)

// shownTimer is a timer as "ringctl entity" prints it.
type shownTimer struct {
	Name       string `json:"name"`
	Due        string `json:"due"`
	Unfinished int    `json:"unfinished"`
}

// shownMessage is a message as "ringctl entity" prints it.
type shownMessage struct {
	ID       string          `json:"id"`
	To       string          `json:"to"`
	Name     string          `json:"name"`
	Argument json.RawMessage `json:"argument"`
	Sent     string          `json:"sent"`
	// NextAttempt is empty if the message waits for an earlier one.
	NextAttempt string `json:"next_attempt,omitempty"`
	Retries     int    `json:"retries"`
	Error       string `json:"error,omitempty"`
}

func timeOf(unixMilli int64) string { return printing.Time(time.UnixMilli(unixMilli)) }

func (e *storedEntity) describeTimer(name string) shownTimer {
	attempt := e.Attempts[name]
	return shownTimer{Name: name, Due: timeOf(max(e.Timers[name], attempt.RetryAt)), Unfinished: attempt.Count}
}

func describeMessage(m mailbox.Message) shownMessage {
	return shownMessage{
		ID:       m.ID,
		To:       m.To.String(),
		Name:     m.Name,
		Argument: m.Body,
		Sent:     timeOf(m.SentAt),
		Retries:  m.Retries,
		Error:    m.Error,
	}
}

func showEntity(_ context.Context, ctl *cli.Session, e *storedEntity, _ []string) error {
	timers := []shownTimer{}
	for name := range e.Timers {
		timers = append(timers, e.describeTimer(name))
	}
	slices.SortFunc(timers, func(a, b shownTimer) int {
		return cmp.Or(cmp.Compare(a.Due, b.Due), cmp.Compare(a.Name, b.Name))
	})
	messages := []shownMessage{}
	heads := e.Outbox.Heads()
	for _, m := range e.Outbox {
		shown := describeMessage(m)
		if heads[m.To].ID == m.ID {
			shown.NextAttempt = timeOf(m.RetryAt)
		}
		messages = append(messages, shown)
	}
	if ctl.JSON() {
		return printing.JSON(ctl.Out,
			map[string]any{"timers": timers, "messages": messages, "remembered_senders": len(e.Inbox)})
	}
	printTimers(ctl.Out, timers)
	printMessages(ctl.Out, messages)
	return nil
}

func printTimers(w io.Writer, timers []shownTimer) {
	if len(timers) == 0 {
		fmt.Fprintln(w, "no timers")
		return
	}
	var rows [][]string
	for _, t := range timers {
		rows = append(rows, []string{printing.Name(t.Name), t.Due, strconv.Itoa(t.Unfinished)})
	}
	printing.Table(w, []string{"timer", "due", "unfinished>"}, rows)
}

func printMessages(w io.Writer, messages []shownMessage) {
	if len(messages) == 0 {
		fmt.Fprintln(w, "no unsent messages")
		return
	}
	var rows [][]string
	for _, m := range messages {
		rows = append(rows, []string{
			printing.Name(m.ID), printing.Name(m.To), printing.Name(m.Name), m.Sent,
			cmp.Or(m.NextAttempt, "-"), strconv.Itoa(m.Retries), printing.OneLine(m.Error),
		})
	}
	printing.Table(w, []string{"id", "to", "message", "sent", "next attempt", "retries>", "last error"}, rows)
}
