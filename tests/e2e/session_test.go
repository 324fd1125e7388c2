package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/wait"
)

// A session is a code block of the manual in which each command begins with "$ ", and is followed by its output.

// manualSection is a heading of a page, with the shell scripts and sessions below it.
type manualSection struct {
	heading string
	blocks  []string
}

func manualSections(t *testing.T, name string) (sections []manualSection) {
	page, err := os.ReadFile("../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range regexp.MustCompile("\n##+ ").Split(string(page), -1) {
		var section manualSection
		section.heading, _, _ = strings.Cut(text, "\n")
		for _, block := range regexp.MustCompile("(?s)```(?:sh|console)\n(.*?)```").FindAllStringSubmatch(text, -1) {
			section.blocks = append(section.blocks, block[1])
		}
		sections = append(sections, section)
	}
	return sections
}

func isSession(block string) bool { return strings.HasPrefix(block, "$ ") }

var (
	// commandAndOutput lets a command continue after a backslash, and in a here-document up to the line END.
	commandAndOutput = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*(?:.*<<'?END'?\n(?:.*\n)*?END$|.*))\n((?:[^$].*\n)*)`)
	// showsProgress matches the commands that a reader repeats until the cluster has got there.
	showsProgress = regexp.MustCompile(`^ringctl (.* )?(status|transfers|alarms|top)( --wait \w+)?$`)
)

// replay runs the commands of sessions. Each has to succeed, and to print what the manual shows.
func (o *operator) replay(sessions ...string) {
	o.Helper()
	steps := commandAndOutput.FindAllStringSubmatch(strings.Join(sessions, ""), -1)
	if len(steps) == 0 {
		o.Fatalf("%q has no commands", sessions)
	}
	for _, step := range steps {
		command, shown := step[1], step[2]
		run := func(context.Context) error {
			// Each command has a shell of its own, so a file carries the variables to the next.
			printed, code := o.try("set -a; touch variables; . ./variables\n" + command + "\nexport -p >variables")
			if code != 0 && strings.Contains(command, "--wait") {
				o.Fatalf("%s has given up", command)
			}
			if code != 0 {
				return fmt.Errorf("the exit code is %d", code)
			}
			return compareOutput(shown, printed)
		}
		// A member searches only briefly for a note on an empty listing, so a busy one may give none.
		showsNoteOfListing := strings.HasPrefix(command, "ringctl keys ") && strings.HasPrefix(shown, "note: ")
		switch {
		case strings.HasSuffix(command, "&"):
			o.startMember(command)
		case showsProgress.MatchString(command), showsNoteOfListing:
			wait.For(o.T, command, run)
		default:
			if err := run(o.Context()); err != nil {
				o.Fatalf("%s: %v", command, err)
			}
		}
	}
}

// incidental matches what differs from run to run, or depends on the size of the cluster.
var incidental = regexp.MustCompile(strings.Join([]string{
	`\d{4}-\d\d-\d\dT[\d:.]+Z`,
	`[0-9a-f-]{36}|[0-9a-f]{32}|[0-9a-f]{16}`,
	`token \d+|"version":"\d+"|\d+ process \d+ on \S+`,
	`\d+ of \d+ partitions are ready`,
	`127[\d.]+:\d+`,
	`(\d+m)?\d[\d.]* ?(B|kB|MB|ms|s|min)\b`,
	`(epoch|version|speak|partitions|keys) \d[\w.+]*`,
	`\d+ (-> \d+|slots|moves|sessions|partitions|lines|objects|of them|keys differ)`,
	`The (writes that have reached|first copy from) site .* may be lost.*`,
}, "|"))

// essenceOf returns a line without its alignment and its incidental figures.
func essenceOf(line string) string {
	return incidental.ReplaceAllString(strings.Join(strings.Fields(line), " "), "#")
}

// compareOutput checks that all lines that the manual shows were printed, in that order. Three dots stand for any text.
func compareOutput(shown, printed string) error {
	rest := strings.Split(printed, "\n")
	for line := range strings.Lines(shown) {
		if strings.TrimSpace(line) == "..." {
			continue
		}
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(essenceOf(line)), `\.\.\.`, ".*") + "$")
		i := slices.IndexFunc(rest, func(got string) bool { return pattern.MatchString(essenceOf(got)) })
		if i < 0 {
			return fmt.Errorf("the manual shows %q, which was not printed", line)
		}
		rest = rest[i+1:]
	}
	return nil
}

func TestCompareOutput(t *testing.T) {
	const printed = "│ n3 │ alive │ 0 -> 24 │\n2 of 7 keys differ\n1 written, 10 failed; 0.3 s\nmilk, tea"
	for shown, want := range map[string]bool{
		"│ n3   │ alive │ 0 -> 191 │\n...\nmilk, tea\n": true,

		"2 of 10 keys differ":         true,
		"1 written, 10 failed; 2 min": true,
		"│ n3 │ dead │ ...":           false,
		"0 of 7 keys differ":          false,
		"..., 0 failed; ...":          false,
		"milk":                        false,
		"milk, tea\n│ n3 ...":         false,
	} {
		if err := compareOutput(shown, printed); (err == nil) != want {
			t.Errorf("comparing %q: %v", shown, err)
		}
	}
}
