package command

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestDeleteOfManyKeys(t *testing.T) {
	s := startReal(t)
	left := func(want int) {
		t.Helper()
		if got := s.member.keys("b"); got != want {
			t.Fatalf("%d keys are left, want %d", got, want)
		}
	}
	for _, key := range []string{"-", "a", "b", "c", `"quoted"`, "two\nlines", "raw\n"} {
		s.ok("put", "b", key, "v")
	}
	s.in = strings.NewReader("a\n")
	s.ok("delete", "b", "-") // it is a key, and not stdin
	s.fails(exit.Usage, "one key", "delete", "b", "a", "b", "--context", "")
	s.fails(exit.Usage, "KEY is empty", "delete", "b", "a", "b", "")
	s.fails(exit.Usage, "KEY is missing", "delete", "b")
	left(6)

	s.ok("delete", "b", "a", "b", "never written")
	s.ok("delete", "b", "c")
	s.ok("bucket-type", "create", "strict", "--strict")
	s.ok("put", "b", "c", "v", "--bucket-type=strict")
	code, out, _ := s.run("delete", "b", "c", "a", "--if-exists", "--bucket-type=strict", "-o", "json")
	if code != exit.Failed || !strings.HasPrefix(out, `{"key":"c"}`+"\n"+`{"key":"a","error":{"code":"precondition"`) {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	s.in = strings.NewReader("raw\n\x00")
	s.ok("delete", "b", "--stdin", "--null")
	left(2)
	s.in = strings.NewReader(s.ok("keys", "b"))
	s.ok("delete", "b", "--stdin")
	left(0)
}

func TestInsertAndPatch(t *testing.T) {
	s := startReal(t)
	const strict = "--bucket-type=profiles"
	s.ok("bucket-type", "create", "profiles", "--strict")
	key := strings.TrimSpace(s.ok("insert", "b", `{"city":"Rome","fax":1}`, "--prefix", "alice/", strict))
	s.ok("patch", "b", key, `{"city":"Oslo","fax":null}`, strict)
	if got := s.ok("get", "b", key, strict); !strings.HasPrefix(key, "alice/") || strings.TrimSpace(got) != `{"city":"Oslo"}` {
		t.Errorf("the key %q has %q", key, got)
	}
	s.fails(exit.NotFound, "no value", "patch", "b", "bob", "{}", strict)
	s.fails(exit.Usage, "PATCH is missing", "patch", "b", key, strict)
	s.fails(exit.Precondition, "no value", "put", "b", "bob", "v", "--if-exists", strict)
	s.ok("put", "b", key, "v", "--if-exists", strict)
	s.ok("expire", "b", key, "1h", "--if-exists", strict)
}
