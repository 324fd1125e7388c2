package cluster

import (
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/format/linkstatus"
)

// askHealth returns the cluster's health. If the call fails, it returns the error, and a summary
// which says that the alarms are unknown.
func askHealth(ctx context.Context, c *client.Client) (*ringdv1.HealthResponse, error) {
	h, err := c.Monitor().Health(ctx, &ringdv1.HealthRequest{})
	if err != nil {
		return &ringdv1.HealthResponse{Summary: "alarms are unknown: " + cli.Reason(err)}, err
	}
	return h, nil
}

// countWarnings clears h.Well and updates the health summary if the status s contains warnings.
func countWarnings(h *ringdv1.HealthResponse, s *ringdv1.StatusResponse) {
	if n := len(s.GetWarnings()); n > 0 && h.GetWell() {
		h.Well = false
		h.Summary = "no alarm, but " + printing.Plural(uint32(n), "warning")
	}
}

func printHealth(ctl *cli.Session, h *ringdv1.HealthResponse, brief briefMode) {
	fmt.Fprintf(ctl.Out, "%-11s %s\n", "health", printing.OneLine(h.GetSummary()))
	var alike []*ringdv1.Alarm
	for i, alarm := range h.GetAlarms() {
		alike = append(alike, alarm)
		if i+1 == len(h.Alarms) || h.Alarms[i+1].GetName() != alarm.GetName() {
			printAlarms(ctl, alike, brief)
			alike = nil
		}
	}
	var silent []string
	for _, u := range h.GetUnanswered() {
		silent = append(silent, printing.Name(u.GetMember())+": "+printing.OneLine(u.GetReason()))
	}
	brief.printLines(ctl, fmt.Sprintf("%-11s", "no report"), silent, briefAlike)
}

// printAlarms prints alarms of one kind, and then what to do about them. It prints equal advice once.
func printAlarms(ctl *cli.Session, alike []*ringdv1.Alarm, brief briefMode) {
	var lines []string
	var advice [][]printing.LabeledText
	for _, alarm := range alike {
		detail := printing.OneLine(alarm.GetDetail())
		if alarm.GetClearing() {
			detail = "the cause is gone; it was: " + detail
		}
		lines = append(lines, fmt.Sprintf("%s for %s: %s",
			printing.AlarmTitle(alarm), printing.Span(alarm.GetRaisedSeconds()), detail))
		next := printing.Advice(alarm)
		isRepeated := slices.ContainsFunc(advice, func(other []printing.LabeledText) bool { return slices.Equal(other, next) })
		if !isRepeated && !alarm.GetClearing() {
			advice = append(advice, next)
		}
	}
	brief.printLines(ctl, fmt.Sprintf("%-11s", "alarm"), lines, briefAlike)
	if brief {
		advice = advice[:min(len(advice), briefAlike)]
	}
	for _, line := range slices.Concat(advice...) {
		fmt.Fprintf(ctl.Out, "  %-9s %s\n", line.Label, line.Text)
	}
}

// printSites prints the state of replication to and from other sites, one line per flow. Flows that
// need attention come first.
func printSites(ctl *cli.Session, h *ringdv1.HealthResponse, all bool) {
	var others, following []string
	for _, f := range linkstatus.Flows(h.GetSites()) {
		if f.State() == linkstatus.Following && f.KeysDiffering == 0 {
			following = append(following, printing.Flow(f))
		} else {
			others = append(others, printing.Flow(f))
		}
	}
	briefMode(!all).printLines(ctl, fmt.Sprintf("%-11s", "site"), append(others, following...), briefRows)
}

func statusJSON(ctl *cli.Session, s *ringdv1.StatusResponse, h *ringdv1.HealthResponse) error {
	health, err := printing.ProtoJSON(h)
	if err != nil {
		return err
	}
	out, err := printing.ProtoWith(s, "health", health)
	if err != nil {
		return err
	}
	return printing.Raw(ctl.Out, out)
}
