package alarms

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// remedies has the alarms that a command can end, each with the scenario that types that command.
// All other alarms need a repair outside ringd, or a choice that no member can make. Their advice
// only shows more. TestAlarms/runbook lists them.
var remedies = map[string]string{
	"member_unreachable":  "lost_one_of_four",
	"copies_missing":      "lost_for_good",
	"no_leader":           "lost_for_good",
	"no_owners":           "no_commit",
	"data_set_aside":      "old_volume",
	"data_lost":           "lost_stores",
	"hints_near_limit":    "absent_owner",
	"move_stalled":        "dead_new_owner",
	"quota_low":           "filling_quota",
	"backup_check_failed": "unmounted_backups",
}

// advice is what "ringctl status" prints below an alarm.
type advice struct {
	condition string
	commands  []string
}

var (
	alarmLine  = regexp.MustCompile(`^alarm +\S+ (\w+)`)
	adviceLine = regexp.MustCompile(`^  (next|run) +(.*)`)
)

// adviceIn returns the first advice for the named alarm in the output of "ringctl status".
func adviceIn(status, name string) (a advice) {
	current := ""
	for line := range strings.SplitSeq(status, "\n") {
		if found := alarmLine.FindStringSubmatch(line); found != nil {
			current = found[1]
		}
		found := adviceLine.FindStringSubmatch(line)
		switch {
		case current != name:
		case strings.HasPrefix(line, "  to do") && (a.condition != "" || len(a.commands) > 0):
			return a
		case found != nil && found[1] == "next":
			a.condition = found[2]
		case found != nil:
			a.commands = append(a.commands, found[2])
		}
	}
	return a
}

// ctl returns a ringctl for the first member that runs.
func (t *trial) ctl() proctest.Ctl {
	return proctest.Of(t.T, t.firstRunning()).Ctl()
}

// awaitAdvice returns the advice for an alarm, once its text matches a regular expression.
func (t *trial) awaitAdvice(name, want string) (a advice) {
	t.Helper()
	slowly(3*time.Minute).For(t.T, "the advice for "+name, func(ctx context.Context) error {
		status := t.ctl().Run(ctx, "status")
		a = adviceIn(status.Stdout, name)
		if text := strings.Join(append([]string{a.condition}, a.commands...), " "); !regexp.MustCompile(want).MatchString(text) {
			return fmt.Errorf("it does not match %q:\n%s", want, status.Output())
		}
		return nil
	})
	return a
}

// follow waits for advice that matches want, and types its commands. The runbook has to explain each.
func (t *trial) follow(name, want string) {
	t.Helper()
	t.followAt(t.firstRunning(), name, want)
}

// followAt is like follow, with m as ringctl's default member.
func (t *trial) followAt(m *proctest.Process, name, want string) {
	t.Helper()
	a := t.awaitAdvice(name, want)
	if a.condition == "" || len(a.commands) == 0 {
		t.Fatalf("%s has no remedy: %+v", name, a)
	}
	entry := t.ctl().Must(t.T, "alarms", name).Stdout
	for _, command := range a.commands {
		if verb := strings.Join(strings.Fields(command)[:2], " "); !strings.Contains(entry, verb) {
			t.Errorf("the runbook does not mention %q:\n%s", verb, entry)
		}
		t.typeCommand(m, command)
	}
	t.followed = append(t.followed, name)
}

// checkAdvice types the advice for a raised alarm, if that only shows more. Any other advice has to be in remedies.
func (t *trial) checkAdvice(raised alarm) {
	t.Helper()
	var next *ringdv1.Advice
	slowly(time.Minute).For(t.T, "advice for "+raised.name, func(ctx context.Context) error {
		health, err := t.monitor().Health(ctx, &ringdv1.HealthRequest{})
		i := slices.IndexFunc(health.GetAlarms(), raised.is)
		if err != nil || i < 0 || health.Alarms[i].Clearing {
			return err // some causes last only for a moment
		}
		next = health.Alarms[i].Next
		if next == nil {
			return fmt.Errorf("there is none: %v", health.Alarms[i])
		}
		return nil
	})
	if next.GetCondition() != "" {
		if remedies[raised.name] == "" {
			t.Errorf("no scenario follows the advice for %s: %v", raised.name, next)
		}
		return
	}
	for _, command := range next.GetCommands() {
		// A command that asks all members fails if one is down, but it has to be understood.
		const unavailable = 5
		// At a member that refuses connections, ringctl tries for all of its timeout before it says so.
		ctx, cancel := context.WithTimeout(t.Context(), 2*proctest.Within)
		r := t.ctl().Run(ctx, command.Args...)
		cancel()
		if r.Err != nil && r.Code != unavailable {
			t.Errorf("the advice for %s, ringctl %q: %v", raised.name, command.Args, r.Err)
		}
	}
}

// typeCommand runs a line in a shell on a terminal, and answers "y" to its question.
func (t *trial) typeCommand(m *proctest.Process, line string) {
	t.Helper()
	if _, err := exec.LookPath("script"); err != nil {
		t.Skip("typing a command needs the program script of util-linux")
	}
	cmd := exec.CommandContext(within(t.T), "script", "--quiet", "--return", "--command", line, os.DevNull)
	cmd.Env = t.shellEnvironment(m.At.GRPC)
	cmd.Stdin = strings.NewReader("y\n")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	t.Logf("$ %s\n%s", line, out)
}

// shellEnvironment returns the environment of a shell in which ringctl leads to the given addresses.
func (t *trial) shellEnvironment(addrs string) []string {
	path := filepath.Dir(proctest.Binary(t.T, "ringctl")) + ":" + os.Getenv("PATH")
	return append(os.Environ(), "SHELL=/bin/sh", "RINGCTL_ADDR="+addrs, "PATH="+path)
}
