package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/linkstatus"
	"github.com/ringd/ringd/internal/monitor/alarm"
)

// healthOf merges the alarms of the members that have answered. It reuses and modifies their protobuf messages.
func healthOf(answers []*ringdv1.OverviewResponse, unanswered []*ringdv1.Unanswered) *ringdv1.HealthResponse {
	h := &ringdv1.HealthResponse{Unanswered: unanswered}
	byID := make(map[alarm.ID]*ringdv1.Alarm)
	for _, answer := range answers {
		if sites := answer.GetHealth().GetSites(); len(sites) > 0 { // only two members collect the status of the links
			h.Sites = sites
		}
		if b := answer.GetHealth().GetBackups(); b != nil && (h.Backups == nil || knowsMore(b, h.Backups)) {
			h.Backups = b
		}
		for _, a := range answer.GetHealth().GetAlarms() {
			id := alarm.ID{Name: a.Name, Member: a.Member}
			merged, ok := byID[id]
			if !ok {
				byID[id] = a
				h.Alarms = append(h.Alarms, a)
				continue
			}
			// Prefer the detail from the affected member, or from a member that still sees the problem.
			isFromAffected := slices.Contains(a.SeenBy, a.Member)
			if isFromAffected || (merged.Clearing && !a.Clearing) {
				merged.Detail = a.Detail
			}
			if merged.Next == nil { // the first member is clearing the alarm
				merged.Next = a.Next
			}
			merged.SeenBy = append(merged.SeenBy, a.SeenBy...)
			merged.RaisedSeconds = max(merged.RaisedSeconds, a.RaisedSeconds)
			merged.Clearing = merged.Clearing && a.Clearing
			merged.Posted = merged.Posted || a.Posted
		}
	}
	slices.SortFunc(h.Alarms, func(a, b *ringdv1.Alarm) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Member, b.Member))
	})
	h.Incomplete = incompleteOf(answers)
	h.Summary = summaryOf(h)
	h.Well = h.Summary == allIsWell
	return h
}

const allIsWell = "all is well"

// brokenFlowsOf returns a text such as "carts to west is down", or "" if all links replicate.
func brokenFlowsOf(links []*ringdv1.SiteLink) string {
	var broken []string
	for _, f := range linkstatus.Flows(links) {
		if s := f.State(); s == linkstatus.Stopped || s == linkstatus.Down || s == linkstatus.Failing {
			broken = append(broken, fmt.Sprintf("%s is %s", f.Name(), s))
		}
	}
	return firstOf(broken)
}

// incompleteOf returns a text such as "16 partitions are incomplete at b", or "" if all members that
// have answered have all their data.
func incompleteOf(answers []*ringdv1.OverviewResponse) string {
	partitions := make(map[uint32]bool)
	var lacking, unchecked []string
	for _, answer := range answers {
		for _, m := range answer.Members {
			for _, p := range m.Incomplete {
				partitions[p] = true
			}
			if len(m.Incomplete) > 0 {
				lacking = append(lacking, m.Name)
			}
			if m.Unchecked {
				unchecked = append(unchecked, m.Name)
			}
		}
	}
	switch {
	case len(partitions) == 1:
		return "1 partition is incomplete at " + firstOf(lacking)
	case len(partitions) > 1:
		return fmt.Sprintf("%d partitions are incomplete at %s", len(partitions), firstOf(lacking))
	case len(unchecked) > 0:
		return "partitions are still being checked at " + firstOf(unchecked)
	}
	return ""
}

// knowsMore reports whether a is a more recent backup status than b. On a tie it prefers the status
// with an error, because only the member that tries to start a backup knows why it can't.
func knowsMore(a, b *ringdv1.BackupStatus) bool {
	return cmp.Or(
		cmp.Compare(a.Runs, b.Runs), a.Last.GetEnded().AsTime().Compare(b.Last.GetEnded().AsTime()),
		cmp.Compare(a.Failures, b.Failures), cmp.Compare(len(a.Error), len(b.Error)),
	) > 0
}

// summaryOf returns the line that says whether all is well.
func summaryOf(h *ringdv1.HealthResponse) string {
	problem := cmp.Or(h.Incomplete, brokenFlowsOf(h.Sites))
	switch alarms := alarmSummaryOf(h); {
	case alarms == "" && problem == "":
		return allIsWell
	case alarms == "":
		return "no alarm, but " + problem
	case h.Incomplete == "":
		return alarms
	default:
		return alarms + "; " + h.Incomplete
	}
}

// alarmSummaryOf returns a text such as "2 alarms, 1 critical: disk_full (a), member_unreachable (b)".
// It returns "" if all members have answered, and none has raised an alarm.
func alarmSummaryOf(h *ringdv1.HealthResponse) string {
	var names []string
	critical := 0
	for _, a := range h.Alarms {
		names = append(names, titleOf(a.Name, a.Member))
		if a.Severity == ringdv1.Severity_SEVERITY_CRITICAL {
			critical++
		}
	}
	switch {
	case len(names) == 1 && critical == 1:
		return "1 critical alarm: " + names[0]
	case len(names) == 1:
		return "1 alarm: " + names[0]
	case critical > 0:
		return fmt.Sprintf("%d alarms, %d critical: %s", len(names), critical, firstOf(names))
	case len(names) > 0:
		return fmt.Sprintf("%d alarms: %s", len(names), firstOf(names))
	}
	for _, u := range h.Unanswered {
		names = append(names, u.Member)
	}
	if len(names) > 0 {
		return "no alarm so far, but no report from " + firstOf(names)
	}
	return ""
}

func titleOf(name, member string) string {
	if member == "" {
		return name
	}
	return fmt.Sprintf("%s (%s)", name, member)
}

// firstOf joins the first three names, and appends the number of any others.
func firstOf(names []string) string {
	const most = 3
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
