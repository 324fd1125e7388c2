package monitor

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// reconnectPause is how long "events --follow" waits after its stream has broken.
const reconnectPause = 250 * time.Millisecond

// eventFilter selects the events that "ringctl events" prints.
type eventFilter struct {
	level ringdv1.Level
	kind  string
	limit int
}

func eventsCommand(ctl *cli.Session) *cobra.Command {
	var (
		f      eventFilter
		level  string
		follow bool
	)
	levels := []string{"info", "warning", "error"}
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Show what has happened at the members",
		Long: `events shows the recent events of all members, the oldest first, with the time of each
member's clock in UTC. A member keeps its last 1,000 events, and forgets them when it
stops. Its log has them all. With -o json, each line is one event.

--follow continues until Ctrl-C. If the member asked is lost, it continues through another
one. It says on stderr if events were missed, and which members don't answer.`,
		Example: `  ringctl events
  ringctl events --level warning --limit 10
  ringctl events --kind alarm_raised
  ringctl events --follow -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if level == "warn" { // as the log spells it
				level = "warning"
			}
			if !slices.Contains(levels, level) {
				return exit.Usagef("--level %q: use info, warning or error", level)
			}
			if f.limit < 0 {
				return exit.Usagef("--limit %d: give a number of events, or 0 for all", f.limit)
			}
			f.level = ringdv1.Level(ringdv1.Level_value["LEVEL_"+strings.ToUpper(level)])
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				if follow {
					return followEvents(ctx, ctl, c, f)
				}
				r, err := c.Monitor().Events(ctx, f.request())
				if err != nil {
					return err
				}
				if err := printEvents(ctl, r, f, true); err != nil {
					return err
				}
				return incompleteError(r.GetUnanswered())
			})
		},
	}
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "continue showing new events until Ctrl-C")
	cmd.Flags().SetNormalizeFunc(cli.Alias("watch", "follow"))
	cmd.Flags().StringVar(&level, "level", "info", "leave out events below this level: info, warning or error")
	cmd.Flags().IntVar(&f.limit, "limit", 50, "how many past events to show; 0 shows all")
	cmd.Flags().StringVar(&f.kind, "kind", "", "only events of this kind, such as member_lost")
	cli.Must(cmd.RegisterFlagCompletionFunc("level",
		cobra.FixedCompletions(levels, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func (f eventFilter) request() *ringdv1.EventsRequest {
	r := &ringdv1.EventsRequest{Level: f.level}
	if f.kind == "" { // with --kind, filter and limit locally: members can't filter by kind
		r.Limit = uint32(min(f.limit, 1<<30))
	}
	return r
}

func followEvents(ctx context.Context, ctl *cli.Session, c *client.Client, f eventFilter) error {
	var (
		cursors map[string]uint64
		silent  unresponsiveMembers
	)
	w := cli.Poller{Notes: ctl.Err}
	return w.Run(ctx, reconnectPause, func() error {
		request := f.request()
		request.Cursors = cursors
		stream, err := c.Monitor().FollowEvents(ctx, request)
		if err != nil {
			return err
		}
		for {
			r, err := stream.Recv()
			if err != nil {
				return err
			}
			past := !w.Answered
			w.RecordSuccess()
			silent.update(ctl.Err, r.GetUnanswered())
			for _, name := range r.GetMissed() {
				fmt.Fprintf(ctl.Err, "events of %s were missed: it has restarted, or had too many; its log has them\n",
					printing.Name(name))
			}
			if err := printEvents(ctl, r, f, past); err != nil {
				return err
			}
			cursors = r.GetCursors()
		}
	})
}

// printEvents prints the events that pass f. The limit applies only to past events.
func printEvents(ctl *cli.Session, r *ringdv1.EventsResponse, f eventFilter, past bool) error {
	var others []string
	where := cli.OfAnswering(len(r.GetUnanswered()))
	events := slices.DeleteFunc(r.GetEvents(), func(e *ringdv1.Event) bool {
		others = append(others, printing.Name(e.GetKind()))
		return f.kind != "" && e.GetKind() != f.kind
	})
	switch {
	case !past:
	case len(others) == 0:
		fmt.Fprintln(ctl.Err, "no recent events"+where)
	case len(events) == 0:
		slices.Sort(others)
		fmt.Fprintf(ctl.Err,
			"no recent event%s is of the kind %q; the recent kinds are %s. docs/events.md lists all kinds\n",
			where, f.kind, strings.Join(slices.Compact(others), ", "))
	case f.limit > 0:
		events = events[max(0, len(events)-f.limit):]
	}
	for _, e := range events {
		if err := printEvent(ctl, e); err != nil {
			return err
		}
	}
	return nil
}

func printEvent(ctl *cli.Session, e *ringdv1.Event) error {
	if ctl.JSON() {
		line, err := printing.ProtoJSON(e)
		if err != nil {
			return err
		}
		return printing.JSONLine(ctl.Out, json.RawMessage(line))
	}
	level := strings.ToLower(strings.TrimPrefix(e.GetLevel().String(), "LEVEL_"))
	line := fmt.Appendf(nil, "%s %-7s %s %s: %s", printing.Time(time.UnixMilli(e.GetUnixMs())), level,
		printing.Name(e.GetMember()), printing.Name(e.GetKind()), printing.OneLine(e.GetText()))
	for _, field := range e.GetFields() {
		value := printing.Name(field.GetValue())
		if strings.ContainsAny(value, " =") {
			value = strconv.Quote(field.GetValue())
		}
		line = fmt.Appendf(line, " %s=%s", printing.Name(field.GetName()), value)
	}
	_, err := ctl.Out.Write(append(line, '\n'))
	return err
}
