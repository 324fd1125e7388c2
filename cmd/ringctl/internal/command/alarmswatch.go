package command

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// alarmChange is the last thing that "alarms --watch" has learned about an alarm.
type alarmChange struct {
	alarm *ringdv1.Alarm
	what  string
}

// The changes of an alarm.
const (
	alarmPresent = "present" // it was raised before the watch began
	alarmRaised  = "raised"
	alarmUnknown = "unknown"
	alarmCleared = "cleared"
)

func (a *app) watchAlarms(ctx context.Context, c *client.Client, every time.Duration) error {
	var (
		open   []alarmChange
		silent silentMembers
	)
	w := watcher{notes: a.Err}
	return w.run(ctx, every, func() error {
		h, err := c.Monitor().Health(ctx, &ringdv1.HealthRequest{})
		if err != nil {
			return err
		}
		first := !w.answered
		w.heard()
		silent.update(a.Err, h.GetUnanswered())
		var changes []alarmChange
		open, changes = compareAlarms(open, h.GetAlarms(), silent)
		if first && !a.json() {
			printAlarms(a.Out, h)
			_, err := fmt.Fprintln(a.Out)
			return err
		}
		for _, change := range changes {
			if first {
				change.what = alarmPresent
			}
			if err := a.printAlarmChange(change); err != nil {
				return err
			}
		}
		return nil
	})
}

// compareAlarms returns the alarms that are not known to be cleared, and the changes since before.
func compareAlarms(before []alarmChange, now []*ringdv1.Alarm, silent silentMembers) (open, changes []alarmChange) {
	for _, alarm := range now {
		open = append(open, alarmChange{alarm, alarmRaised})
		if was := findAlarm(before, alarm); was == nil || was.what == alarmUnknown {
			changes = append(changes, alarmChange{alarm, alarmRaised})
		}
	}
	for _, was := range before {
		switch {
		case findAlarm(open, was.alarm) != nil:
		case slices.ContainsFunc(was.alarm.GetSeenBy(), func(name string) bool { return silent[name] }):
			open = append(open, alarmChange{was.alarm, alarmUnknown})
			if was.what != alarmUnknown {
				changes = append(changes, alarmChange{was.alarm, alarmUnknown})
			}
		default:
			changes = append(changes, alarmChange{was.alarm, alarmCleared})
		}
	}
	return open, changes
}

func findAlarm(all []alarmChange, alarm *ringdv1.Alarm) *alarmChange {
	for i, c := range all {
		if c.alarm.GetName() == alarm.GetName() && c.alarm.GetMember() == alarm.GetMember() {
			return &all[i]
		}
	}
	return nil
}

func (a *app) printAlarmChange(c alarmChange) error {
	if a.json() {
		line, err := protoWith(c.alarm, "change", []byte(strconv.Quote(c.what)))
		if err != nil {
			return err
		}
		return jsonLine(a.Out, line)
	}
	more := ""
	switch c.what {
	case alarmRaised:
		more = fmt.Sprintf(": %s; to do: %s", oneLine(c.alarm.GetDetail()), oneLine(c.alarm.GetAction()))
	case alarmUnknown:
		more = ": a member that raised it does not answer"
	}
	_, err := fmt.Fprintf(a.Out, "%s %-7s %s%s\n", timeText(time.Now()), c.what, alarmTitle(c.alarm), more)
	return err
}
