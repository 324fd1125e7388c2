package command

import (
	"strings"
	"syscall"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// TestTerminalShowsStoredTextAsText: nothing that somebody stored reaches a terminal as an escape
// sequence, and a pipe gets every byte.
func TestTerminalShowsStoredTextAsText(t *testing.T) {
	s := startReal(t)
	const bad = "\x1b]0;title\x07\u009b31m\u202egnp\r"
	s.ok("put", "b", "k", "\x9b"+bad+"\n", "--content-type", bad)
	s.ok("put", "b", "two", bad, "--content-type", "a"+bad)
	s.ok("put", "b", "two", bad, "--content-type", "b"+bad, "--overwrite=false")
	s.ok("put", "b", "\x9b"+bad, "v")
	const sets = "--bucket-type=sets"
	s.ok("bucket-type", "create", "sets", "--data", "set")
	s.ok("set", "add", "b", "set", bad, "a\nb", "ü", sets)
	for _, terminal := range []bool{true, false} {
		s.outTerminal, s.errTerminal = terminal, terminal
		for _, args := range [][]string{
			{"get", "b", "k"},
			{"get", "b", "k", "-o", "json"},
			{"get", "b", "k", "--head"},
			{"get", "b", "two"},
			{"keys", "b"},
			{"keys", "b", "--null"},
			{"set", "members", "b", "set", sets},
			{"get", "b", "k", "--bucket-type", bad},
		} {
			_, out, errOut := s.run(args...)
			if all := out + errOut; terminal && strings.ContainsAny(all, "\x1b\x07\r\u009b\u202e") || all == "" {
				t.Errorf("ringctl %q writes %q", args, all)
			}
		}
		want := "\"a\\nb\"\nü\n"
		if !terminal {
			want = "a\nb\nü\n"
		}
		if got := s.ok("set", "members", "b", "set", sets); !strings.HasSuffix(got, want) {
			t.Errorf("terminal %v: the elements are %q", terminal, got)
		}
	}
	if got := s.ok("get", "b", "k"); got != "\x9b"+bad+"\n" {
		t.Errorf("a pipe gets %q", got)
	}
}

// TestErrorsWhereTheResultWouldBe: a program that reads the JSON output of a command finds the error there.
func TestErrorsWhereTheResultWouldBe(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "v")
	context := strings.TrimSpace(s.ok("get", "b", "k", "--context-only"))
	s.ok("put", "b", "deleted", "v")
	s.ok("delete", "b", "deleted")
	for _, c := range []struct {
		code exit.Code
		args []string
	}{
		{exit.NotFound, []string{"get", "b", "nothing", "-o", "json"}},
		{exit.NotFound, []string{"get", "b", "deleted", "-o", "json"}},
		{exit.NotFound, []string{"get", "b", "k", "--bucket-type", "nonsense", "-o", "json"}},
		{exit.NotFound, []string{"keys", "b", "--bucket-type", "nonsense", "-o", "json"}},
		{exit.Usage, []string{"put", "b", "two", "v", "--context", context, "-o", "json"}},
		{exit.Usage, []string{"get", "b", "--nonsense", "-o", "json"}},
		{exit.Usage, []string{"nonsense", "--output=json"}},
	} {
		code, out, errOut := s.run(c.args...)
		if code != c.code {
			t.Errorf("ringctl %q: exit code %d, want %d", c.args, code, c.code)
		}
		for _, text := range []string{out, errOut} {
			if e, _ := parse(t, text)["error"].(map[string]any); e["code"] != c.code.String() || e["exit_code"] != float64(c.code) {
				t.Errorf("ringctl %q: %s", c.args, text)
			}
		}
	}
	if got := parse(t, second(s.run("get", "b", "nothing", "-o", "json"))); got["found"] != false || got["context"] != "" {
		t.Errorf("a key that was never written is %v", got)
	}
	// Lines that are not JSON of ringctl's stay as they are.
	if _, out, _ := s.run("export", "--bucket", "b", "--bucket-type", "nonsense", "-o", "json"); out != "" {
		t.Errorf("an export that failed wrote %s", out)
	}
	s.oneOutput = true
	if _, out, errOut := s.run("get", "b", "k", "--bucket-type", "nonsense", "-o", "json"); out != "" || errOut == "" {
		t.Errorf("where stdout is stderr, the error is there twice: %s%s", out, errOut)
	}
}

func second(_ exit.Code, out, _ string) string { return out }

func TestOutputThatCannotBeWritten(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "v")
	s.out = writerFunc(func([]byte) (int, error) { return 0, syscall.ENOSPC })
	for _, line := range []string{
		"--help", "--version", "help format", "completion bash", "put b k v", "get b k", "keys b", "count b", "status", "members",
		"settings", "alarms", "export --bucket b", "delete b k", "transfers --watch", "top --watch", "alarms --watch",
	} {
		if code, _, errOut := s.run(strings.Fields(line)...); code != exit.Failed || !strings.Contains(errOut, syscall.ENOSPC.Error()) {
			t.Errorf("ringctl %s: exit code %d\n%s", line, code, errOut)
		}
	}
}

func TestCommandThatFailsAlsoReportsItsLostOutput(t *testing.T) {
	s := startMonitored(t, alarmed("disk_low"))
	s.out = writerFunc(func([]byte) (int, error) { return 0, syscall.ENOSPC })
	_, _, errOut := s.run("alarms")
	hasAll(t, errOut, "1 alarm raised", syscall.ENOSPC.Error())
}
