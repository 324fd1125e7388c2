package monitor

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func alarmsCommand(ctl *cli.Session) *cobra.Command {
	var (
		watch bool
		every time.Duration
	)
	cmd := &cobra.Command{
		Use:   "alarms [NAME]",
		Short: "Show the alarms that are raised, and what to do about them",
		Long: `alarms shows the alarms of all members, the critical ones first. A critical alarm asks
a person to act now, and a warning within hours. With a NAME, it prints the runbook's
entry for that alarm.

The exit code is 0 if all is well, 1 if an alarm is raised, and 5 if none is raised but
a member did not answer, or is still getting lost data back.

--watch shows the present alarms, and then a line for each that is raised or cleared,
until Ctrl-C. An alarm is "unknown" while a member that raised it does not answer. With
-o json, each line is an alarm with "change": present, raised, unknown or cleared.`,
		Example: `  ringctl alarms
  ringctl alarms --watch
  ringctl alarms disk_low
  ringctl alarms -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if watch && len(args) > 0 {
				return exit.Usagef("--watch shows all alarms, and NAME prints an entry of the runbook: give only one of them")
			}
			if err := checkEvery(every); err != nil {
				return err
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				switch {
				case len(args) > 0:
					return showRunbook(ctx, ctl, c, args[0])
				case watch:
					return watchAlarms(ctx, ctl, c, every)
				}
				return showAlarms(ctx, ctl, c)
			})
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "continue showing changes until Ctrl-C")
	cmd.Flags().SetNormalizeFunc(cli.Alias("follow", "watch"))
	cmd.Flags().DurationVar(&every, "every", time.Second, "how often --watch asks")
	return cmd
}

func showAlarms(ctx context.Context, ctl *cli.Session, c *client.Client) error {
	h, err := c.Monitor().Health(ctx, &ringdv1.HealthRequest{})
	if err != nil {
		return err
	}
	if !ctl.JSON() {
		printAlarms(ctl.Out, h)
	} else if err := printing.Proto(ctl.Out, h); err != nil {
		return err
	}
	if len(h.GetAlarms()) == 0 && h.GetIncomplete() != "" {
		return exit.New(exit.Unavailable, `"ringctl transfers" shows the progress`, "%s", printing.OneLine(h.GetIncomplete()))
	}
	if len(h.GetAlarms()) == 0 {
		return incompleteError(h.GetUnanswered())
	}
	new(unresponsiveMembers).update(ctl.Err, h.GetUnanswered())
	return exit.New(exit.Failed,
		fmt.Sprintf("%q prints the runbook's entry", "ringctl alarms "+h.GetAlarms()[0].GetName()),
		"%s raised", printing.Plural(uint32(len(h.GetAlarms())), "alarm"))
}

func printAlarms(w io.Writer, h *ringdv1.HealthResponse) {
	fmt.Fprintln(w, printing.OneLine(h.GetSummary()))
	for _, alarm := range h.GetAlarms() {
		began := time.Now().Add(-time.Duration(alarm.GetRaisedSeconds() * float64(time.Second)))
		since := fmt.Sprintf("%s (%s ago)", began.UTC().Format(time.RFC3339), printing.Span(alarm.GetRaisedSeconds()))
		if alarm.GetClearing() {
			since += "; the cause is gone, and the alarm will clear"
		}
		fmt.Fprintf(w, "\n%s\n", printing.AlarmTitle(alarm))
		printLabeled(w, "since", since)
		printLabeled(w, "seen by", strings.Join(alarm.GetSeenBy(), ", "))
		printLabeled(w, "detail", alarm.GetDetail())
		for _, line := range printing.Advice(alarm) {
			printLabeled(w, line.Label, line.Text)
		}
	}
}

func printLabeled(w io.Writer, label, text string) {
	fmt.Fprintf(w, "  %-9s %s\n", label, printing.OneLine(text))
}

func showRunbook(ctx context.Context, ctl *cli.Session, c *client.Client, name string) error {
	book, err := c.Monitor().Runbook(ctx, &ringdv1.RunbookRequest{})
	if err != nil {
		return err
	}
	var names []string
	for _, e := range book.GetEntries() {
		if e.GetName() != name {
			names = append(names, printing.Name(e.GetName()))
			continue
		}
		if ctl.JSON() {
			return printing.Proto(ctl.Out, e)
		}
		fmt.Fprintf(ctl.Out, "%s (%s)\n", printing.Name(name), printing.Severity(e.GetSeverity()))
		printLabeled(ctl.Out, "meaning", e.GetMeaning())
		printLabeled(ctl.Out, "raised", e.GetRaised())
		printLabeled(ctl.Out, "cleared", e.GetCleared())
		printLabeled(ctl.Out, "to do", e.GetAction())
		for i, step := range e.GetSteps() {
			printLabeled(ctl.Out, fmt.Sprint("step ", i+1), step.GetText())
			if step.GetMetric() != "" {
				printLabeled(ctl.Out, "", "metric: "+step.GetMetric())
			}
		}
		return nil
	}
	return exit.New(exit.NotFound, "the alarms are "+strings.Join(names, ", "), "no alarm is named %q", name)
}
