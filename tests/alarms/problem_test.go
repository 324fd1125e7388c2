package alarms

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// problem is something that a scenario causes and mends.
type problem struct {
	// what says in a few words what the cause is.
	what        string
	cause, mend func()
	// raises has the alarms that have to be raised, all at the same time.
	raises []alarm
	// mayRaise names the other alarms that can follow from the cause.
	mayRaise []string
	// restarts says that cause or mend starts members.
	restarts bool
	// witness names a member that has to raise the alarms. By default, any member will do. A member that the mend
	// restarts forgets its alarms, and so can't report that they are cleared.
	witness string
	// longestWait is the longest real wait of the alarms, if it is more than five minutes.
	longestWait time.Duration
}

// alarm is an alarm that a scenario expects.
type alarm struct {
	name string
	// member is empty for an alarm about the whole cluster.
	member string
	// detail is a regular expression for a part of the alarm's detail.
	detail string
}

func (a alarm) is(other *ringdv1.Alarm) bool { return a.name == other.Name && a.member == other.Member }

// With shortened waits, a moment of trouble is enough for an alarm. The real waits tolerate none of these.
var (
	// ofBusyMachine are the alarms that other programs on the machine can cause.
	ofBusyMachine = []string{"disk_slow", "requests_slow", "queue_saturated", "requests_refused"}
	// ofRestart are the alarms whose conditions hold while a member starts.
	ofRestart = []string{"member_unreachable", "copies_missing", "no_leader", "gossip_broken"}
)

// show causes and mends a problem in a cluster that is well. It checks what Health, the metrics and the events say.
func (t *trial) show(p problem) {
	t.Helper()
	bound := 3*time.Minute + time.Duration(float64(max(p.longestWait, 5*time.Minute))*t.patience)
	slowly(bound).For(t.T, "all to be well at first", func(ctx context.Context) error {
		health, err := t.monitor().Health(ctx, &ringdv1.HealthRequest{})
		return cmp.Or(err, t.trouble(p, health))
	})
	rows := make([]row, len(p.raises))

	caused := time.Now()
	p.cause()
	seenBy := make([]string, len(p.raises))
	slowly(bound).For(t.T, "the alarms to be raised", func(ctx context.Context) error {
		health, err := t.monitor().Health(ctx, &ringdv1.HealthRequest{})
		for i, want := range p.raises {
			j := slices.IndexFunc(health.GetAlarms(), want.is)
			if j >= 0 && rows[i].raised == 0 {
				rows[i] = row{alarm: want.name, test: t.Name(), cause: p.what, raised: time.Since(caused)}
				t.Logf("raised after %.1f s: %s (%s): %s", rows[i].raised.Seconds(), want.name, want.member, health.Alarms[j].Detail)
			}
			if j < 0 || health.Alarms[j].Clearing || !regexp.MustCompile(want.detail).MatchString(health.Alarms[j].Detail) {
				err = errors.Join(err, fmt.Errorf("%v is not among %v", want, health.GetAlarms()))
				continue
			}
			seenBy[i] = cmp.Or(p.witness, health.Alarms[j].SeenBy[0])
			if !slices.Contains(health.Alarms[j].SeenBy, seenBy[i]) {
				err = errors.Join(err, fmt.Errorf("%s has not raised %v", seenBy[i], want))
			}
		}
		return err
	})
	for i, a := range p.raises {
		t.waitForMetric(seenBy[i], a, `[1-9]`)
		t.waitForLine(seenBy[i], `ringd_alarm_raised\{alarm="`+a.name+`",member="`+regexp.QuoteMeta(a.member)+`",severity="\w+"\} 1`)
		t.waitForEvent("alarm_raised", a, caused)
	}
	t.checkOthers(p, caused) // a member that the mend restarts forgets its events
	for _, a := range p.raises {
		t.checkAdvice(a)
	}

	mended := time.Now()
	p.mend()
	slowly(bound).For(t.T, "the alarms to be cleared", func(ctx context.Context) error {
		health, err := t.monitor().Health(ctx, &ringdv1.HealthRequest{})
		if err != nil {
			return err
		}
		for i, a := range p.raises {
			if slices.ContainsFunc(health.Alarms, a.is) {
				rows[i].cleared = 0
			} else if rows[i].cleared == 0 && len(health.Unanswered) == 0 {
				rows[i].cleared = time.Since(mended)
			}
		}
		return t.trouble(p, health)
	})
	for i, a := range p.raises {
		t.waitForMetric(seenBy[i], a, `0`)
		t.waitForEvent("alarm_cleared", a, mended)
	}
	t.checkOthers(p, caused)
	t.rows = append(t.rows, rows...)
}

// trouble returns an error unless all members answer, and none has an alarm. With shortened waits, it tolerates the alarms of
// a busy machine, unless they are the problem's own: they may last as long as the scenario's load does.
func (t *trial) trouble(p problem, health *ringdv1.HealthResponse) error {
	counts := func(a *ringdv1.Alarm) bool {
		isOwn := slices.ContainsFunc(p.raises, func(want alarm) bool { return want.is(a) })
		return isOwn || t.patience >= 1 || !slices.Contains(ofBusyMachine, a.Name)
	}
	if len(health.GetUnanswered()) > 0 || slices.ContainsFunc(health.GetAlarms(), counts) {
		return fmt.Errorf("not well: %v", health)
	}
	return nil
}

// waitForMetric waits until a member's ringd_alarm_active for the alarm matches the regular expression value.
func (t *trial) waitForMetric(member string, a alarm, value string) {
	t.Helper()
	t.waitForLine(member, `ringd_alarm_active\{alarm="`+a.name+`",severity="\w+"\} `+value)
}

// waitForLine waits until a line of a member's metrics matches a regular expression.
func (t *trial) waitForLine(member, line string) {
	t.Helper()
	want := regexp.MustCompile(`(?m)^` + line + `$`)
	slowly(time.Minute).For(t.T, "the metrics of "+member, func(ctx context.Context) error {
		metrics, err := t.client.Metrics(ctx, &ringdv1.Member{Name: member, HttpAddress: t.member(member).At.HTTP})
		if err == nil && !want.MatchString(metrics) {
			return fmt.Errorf("no line matches %v", want)
		}
		return err
	})
}

// waitForEvent waits until some member has an event of the given kind for the alarm.
func (t *trial) waitForEvent(kind string, a alarm, since time.Time) {
	t.Helper()
	slowly(time.Minute).For(t.T, "the event "+kind, func(ctx context.Context) error {
		told, err := t.alarmsInEvents(ctx, kind, since)
		if err == nil && !slices.ContainsFunc(told, a.is) {
			return fmt.Errorf("%v is not among %v", a, told)
		}
		return err
	})
}

// checkOthers fails the test if an alarm was raised that does not follow from the problem, or that is about the wrong member.
func (t *trial) checkOthers(p problem, since time.Time) {
	t.Helper()
	raised, err := t.alarmsInEvents(within(t.T), "alarm_raised", since)
	check(t.T, err)
	for _, a := range raised {
		switch {
		case slices.ContainsFunc(p.raises, func(want alarm) bool { return want.is(a) }), slices.Contains(p.mayRaise, a.Name):
		case t.patience < 1 && (slices.Contains(ofBusyMachine, a.Name) || p.restarts && slices.Contains(ofRestart, a.Name)):
			t.Logf("tolerated because of the shortened waits: %v", a)
		default:
			t.Errorf("an alarm was raised that does not follow from the cause: %v", a)
		}
	}
}

// alarmsInEvents returns the alarms that the members' events of one kind tell of.
func (t *trial) alarmsInEvents(ctx context.Context, kind string, since time.Time) ([]*ringdv1.Alarm, error) {
	events, err := t.monitor().Events(ctx, &ringdv1.EventsRequest{})
	var alarms []*ringdv1.Alarm
	for _, e := range events.GetEvents() {
		if e.Kind != kind || e.UnixMs < since.UnixMilli() {
			continue
		}
		fields := make(map[string]string)
		for _, f := range e.Fields {
			fields[f.Name] = f.Value
		}
		alarms = append(alarms, &ringdv1.Alarm{Name: fields["alarm"], Member: fields["about"], Detail: fields["detail"], SeenBy: []string{e.Member}})
	}
	return alarms, err
}
