package command

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func (a *app) alarms() *cobra.Command {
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
a member did not answer.

--watch shows the present alarms, and then a line for each that is raised or cleared,
until Ctrl-C. An alarm is "unknown" while a member that raised it does not answer. With
-o json, each line is an alarm with "change": present, raised, unknown or cleared.`,
		Example: `  ringctl alarms
  ringctl alarms --watch
  ringctl alarms disk_low
  ringctl alarms -o json`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if watch && len(args) > 0 {
				return exit.Usagef("--watch shows all alarms, and NAME prints an entry of the runbook: give only one of them")
			}
			if err := checkEvery(every); err != nil {
				return err
			}
			return a.monitor(cmd, func(ctx context.Context, c *client.Client) error {
				switch {
				case len(args) > 0:
					return a.showRunbook(ctx, c, args[0])
				case watch:
					return a.watchAlarms(ctx, c, every)
				}
				return a.showAlarms(ctx, c)
			})
		},
	}
	cmd.Flags().BoolVar(&watch, "watch", false, "go on showing changes until Ctrl-C")
	cmd.Flags().SetNormalizeFunc(alias("follow", "watch"))
	cmd.Flags().DurationVar(&every, "every", time.Second, "how often --watch asks")
	return cmd
}

func (a *app) showAlarms(ctx context.Context, c *client.Client) error {
	h, err := c.Monitor().Health(ctx, &ringdv1.HealthRequest{})
	if err != nil {
		return err
	}
	if !a.json() {
		printAlarms(a.Out, h)
	} else if err := printing.Proto(a.Out, h); err != nil {
		return err
	}
	if len(h.GetAlarms()) == 0 {
		return partial(h.GetUnanswered())
	}
	new(silentMembers).update(a.Err, h.GetUnanswered())
	return exit.New(exit.Failed, fmt.Sprintf("%q prints the runbook's entry", "ringctl alarms "+h.GetAlarms()[0].GetName()),
		"%s raised", plural(uint32(len(h.GetAlarms())), "alarm"))
}

func printAlarms(w io.Writer, h *ringdv1.HealthResponse) {
	fmt.Fprintln(w, oneLine(h.GetSummary()))
	for _, alarm := range h.GetAlarms() {
		began := time.Now().Add(-time.Duration(alarm.GetRaisedSeconds() * float64(time.Second)))
		since := fmt.Sprintf("%s (%s ago)", began.UTC().Format(time.RFC3339), spanText(alarm.GetRaisedSeconds()))
		if alarm.GetClearing() {
			since += "; the cause is gone, and the alarm will clear"
		}
		fmt.Fprintf(w, "\n%s\n", alarmTitle(alarm))
		printLabeled(w, "since", since)
		printLabeled(w, "seen by", strings.Join(alarm.GetSeenBy(), ", "))
		printLabeled(w, "detail", alarm.GetDetail())
		printLabeled(w, "to do", alarm.GetAction())
	}
}

func printLabeled(w io.Writer, label, text string) {
	fmt.Fprintf(w, "  %-9s %s\n", label, oneLine(text))
}

// alarmTitle returns words such as "critical disk_full (node1)".
func alarmTitle(alarm *ringdv1.Alarm) string {
	about := "the cluster"
	if alarm.GetMember() != "" {
		about = printing.Name(alarm.GetMember())
	}
	return fmt.Sprintf("%s %s (%s)", severityText(alarm.GetSeverity()), printing.Name(alarm.GetName()), about)
}

func severityText(s ringdv1.Severity) string {
	return strings.ToLower(strings.TrimPrefix(s.String(), "SEVERITY_"))
}

func (a *app) showRunbook(ctx context.Context, c *client.Client, name string) error {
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
		if a.json() {
			return printing.Proto(a.Out, e)
		}
		fmt.Fprintf(a.Out, "%s (%s)\n", printing.Name(name), severityText(e.GetSeverity()))
		printLabeled(a.Out, "meaning", e.GetMeaning())
		printLabeled(a.Out, "raised", e.GetRaised())
		printLabeled(a.Out, "cleared", e.GetCleared())
		printLabeled(a.Out, "to do", e.GetAction())
		for i, step := range e.GetSteps() {
			printLabeled(a.Out, fmt.Sprint("step ", i+1), step.GetText())
			if step.GetMetric() != "" {
				printLabeled(a.Out, "", "metric: "+step.GetMetric())
			}
		}
		return nil
	}
	return exit.New(exit.NotFound, "the alarms are "+strings.Join(names, ", "), "no alarm is named %q", name)
}
