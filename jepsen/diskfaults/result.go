package diskfaults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// outcome is how a trial has ended.
type outcome string

const (
	// unharmed means that the victim needed no restart, and reported no repair.
	unharmed outcome = "unharmed"
	// repaired means that the victim noticed the fault, and came back without an operator.
	repaired outcome = "repaired"
	// refused means that the victim refused to start, and came back by its own advice.
	refused outcome = "refused"
	// skipped means that this victim had no file to which the fault applies.
	skipped outcome = "skipped"
	failed  outcome = "FAILED"
)

var outcomes = []outcome{unharmed, repaired, refused, skipped, failed}

// result is the result of a trial.
type result struct {
	spec    spec
	outcome outcome
	detail  string
	took    time.Duration
	dir     string
	err     error
}

func (r *result) fail(err error) {
	r.outcome = failed
	r.err = errors.Join(r.err, err)
}

func (r *result) String() string {
	return fmt.Sprintf("%-8s %v  %v  %s", r.outcome, r.spec, r.took.Round(time.Second), strings.TrimPrefix(r.detail, "; "))
}

var (
	crashLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |unexpected fault address ).*`)
	// repairEvent matches the events with which a member reports a fault of its own files.
	repairEvent = regexp.MustCompile(`event=(\w*(corrupt|damaged|incomplete|repairing|discarded|rolled_back)\w*)`)
	// damageEvent matches those of them that a restored member, which only lacks data, must not report.
	damageEvent = regexp.MustCompile(`event=\w*(corrupt|damaged|discarded|rolled_back)\w*`)
)

// judge returns the result of a trial that has ended.
func (t *trial) judge() result {
	r := result{spec: t.spec, outcome: unharmed, detail: t.injected, took: t.cluster.Since(), dir: t.dir}
	logs, err := readLogs(t.dir)
	event := repairEvent.FindStringSubmatch(logs)
	switch {
	case t.operator.remedy != "":
		r.outcome = refused
		r.detail += "; " + t.operator.remedy
	case event != nil:
		r.outcome = repaired
		r.detail += "; " + event[1]
	case t.operator.starts > 1:
		r.outcome = repaired
		r.detail += "; restarted"
	}
	if t.availability != "" && t.err == nil {
		r.detail += "; " + t.availability
	}
	if t.injected == "" && r.outcome != unharmed {
		r.fail(errors.New("false alarm: no file was broken"))
	} else if t.injected == "" && t.spec.kind != "" {
		r.outcome = skipped
	}
	r.failOn(logs, t.err, err)
	return r
}

// failOn fails the result if the logs show a crash, or if one of the errors is not nil.
func (r *result) failOn(logs string, errs ...error) {
	if line := crashLine.FindString(logs); line != "" {
		r.fail(fmt.Errorf("a member has crashed: %s", line))
	}
	if err := errors.Join(errs...); err != nil {
		r.fail(err)
	}
}

// readLogs returns the logs of all members, also of one that was replaced.
func readLogs(trialDir string) (string, error) {
	dir := filepath.Join(trialDir, "logs")
	entries, err := os.ReadDir(dir)
	var all strings.Builder
	for _, entry := range entries {
		log, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return "", err
		}
		all.Write(log)
	}
	return all.String(), err
}
