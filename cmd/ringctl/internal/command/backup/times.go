package backup

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/duration"
)

// formatStart formats a backup's start time, rounded down to a second. formatEnd rounds up, so the
// printed times enclose the backup, and passing a printed end time to --before selects that backup.
func formatStart(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// formatEnd formats a backup's end time, rounded up to a second. It returns "" for the zero time.
func formatEnd(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return formatStart(t.Add(time.Second - 1))
}

func formatSpan(started, ended time.Time) string {
	if ended.IsZero() {
		return formatStart(started)
	}
	return formatStart(started) + " to " + formatEnd(ended)
}

// readBefore parses the value of --before. It warns if the time has no zone or is in the future.
func readBefore(ctl *cli.Session, text string) (time.Time, error) {
	now := time.Now()
	t, isLocal := parseTime(text, now)
	if t.IsZero() {
		return t, exit.Usagef(`--before %s: write a time like 2030-01-31T14:05:00Z, "2030-01-31 15:05 +01:00", "2030-01-31 15:05" or "90m ago"`, printing.Short(text))
	}
	if isLocal {
		ctl.Note(fmt.Sprintf("--before has no zone, and is read as this machine's local time: %s",
			t.Format(time.RFC3339)))
	}
	if t.After(now.Add(time.Second)) { // allow a second, because formatEnd rounds up
		ctl.Note(fmt.Sprintf("--before is in the future: it is %s now", formatStart(now)))
	}
	return t, nil
}

// isoTime matches a date with an optional time of day and zone. A zone name that follows a numeric
// offset is ignored.
var isoTime = regexp.MustCompile(`^(\d{4})[-/](\d\d)[-/](\d\d)(?:[T _](\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?)?(?: ?(Z|UTC|GMT)| ?([+-]\d\d)(?::?(\d\d))?(?: [A-Z]+)?)?$`)

// parseTime returns the time that text names, or the zero time. It rejects ambiguous input, such as
// 01/02/2030 or the zone CST.
func parseTime(text string, now time.Time) (t time.Time, isLocal bool) {
	text = strings.Join(strings.Fields(text), " ")
	if m := isoTime.FindStringSubmatch(strings.ToUpper(text)); m != nil {
		written := fmt.Sprintf("%s-%s-%s %s%s", m[1], m[2], m[3], cmp.Or(m[4], "00:00"), cmp.Or(m[5], ":00"))
		if m[6] == "" && m[7] == "" {
			t, _ = time.ParseInLocation(time.DateTime, written, now.Location())
			return t, true
		}
		t, _ = time.Parse(time.DateTime+"-0700", written+cmp.Or(m[7], "+00")+cmp.Or(m[8], "00"))
		return t, false
	}
	if age, ok := strings.CutSuffix(text, " ago"); ok {
		if d, err := duration.Parse(age); err == nil && d >= 0 {
			return now.Add(-d), false
		}
	}
	if digits, ok := strings.CutPrefix(text, "@"); ok {
		if seconds, err := strconv.ParseUint(digits, 10, 33); err == nil {
			// The limit of 33 bits admits Unix times in seconds, and rejects those in milliseconds.
			return time.Unix(int64(seconds), 0), false
		}
	}
	// These are the forms of date(1), mail and HTTP. Package time would read the name of a foreign zone as UTC.
	for _, layout := range []string{time.RFC1123Z, "Mon Jan _2 15:04:05 UTC 2006", "Mon, 02 Jan 2006 15:04:05 GMT"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, false
		}
	}
	return time.Time{}, false
}
