package command

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestDashAfterDashesIsAValue(t *testing.T) {
	s := startReal(t)
	for typed, want := range map[string]string{"put b k -- -": "-", "put -- b k -": "-", "put b k -": "piped", "put b k - --": "piped"} {
		s.in = strings.NewReader("piped")
		s.ok(strings.Fields(typed)...)
		if got := s.ok("get", "b", "k"); got != want {
			t.Errorf("%s has stored %q, want %q", typed, got, want)
		}
	}
}

// TestTypedWrong: what newcomers type is answered with what to type instead.
func TestTypedWrong(t *testing.T) {
	s := startReal(t)
	for _, c := range []struct {
		typed, says string
	}{
		{"put k -x 5", "put -- before it, after all flags: ringctl put k -- -x 5"},
		{"put k -x -", "put -- before it, after all flags, and give --file /dev/stdin in place of -"},
		{"put carts alice -x", ": ringctl put carts alice -- -x"},
		{"put carts alice --hello", ": ringctl put carts alice -- --hello"},
		{"put carts -x --timeout 1s y", ": ringctl put carts --timeout 1s -- -x y"},
		{"get carts alice --consistency all", `unknown flag: --consistency; see "ringctl get --help"`},
		{"counter increment stats visits -3 --bucket-type=c --no-sloppy", ": ringctl counter increment stats visits --bucket-type=c --no-sloppy -- -3"},
		{"lock a ls -l", `"ringctl lock NAME -- COMMAND ..."`},
		{"lock a --wiat 1s -- ls", "the most similar is --wait"},
		{"decommission", "the most similar is leave"},
		{"removenode", "the most similar is remove"},
		{"snapshot", "the most similar is backup"},
		{"keyspace", "the most similar is bucket-type"},
		{"stauts", `unknown command "stauts" for "ringctl": the most similar is status`},
		{"set memebrs carts alice", "the most similar is members"},
		{"get carts alice --sibing 1", "the most similar is --sibling"},
		{"set carts alice milk", `unknown command "carts" for "ringctl set": use one of add, clear, contains, members, remove, size`},
		{"backup bk --bucket p", "unknown flag: --bucket"},
		{"backup bk --ful", "unknown flag: --ful: the most similar is --full"},
		{"ls carts", "the most similar is keys;"},
		{"status --json", `unknown flag: --json; see "ringctl status --help"`},
		{"get carts", `accepts 2 arg(s), received 1: use "ringctl get BUCKET KEY"`},
		{"put carts alice hello world", `too many arguments: use "ringctl put BUCKET KEY [VALUE | --file FILE | -]", and quote what has blanks in it`},
		{"status now", `too many arguments: "ringctl status" takes none`},
	} {
		s.fails(exit.Usage, c.says, strings.Fields(c.typed)...)
	}
	s.ok("put", "k", "--", "-x", "5")
	if got := s.ok("get", "k", "--", "-x"); got != "5" {
		t.Errorf("the value is %q", got)
	}
	_, _, errOut := s.run("put", "carts", "alice", "-it's")
	if !strings.Contains(errOut, `put carts alice -- '-it'\''s'`) {
		t.Errorf("a value with a quote: %s", errOut)
	}
}
