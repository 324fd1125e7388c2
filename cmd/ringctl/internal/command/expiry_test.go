package command

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// expiryIn is the expiry of a key's only value in the output of "get -o json".
func expiryIn(t *testing.T, s *session, bucket, key string, args ...string) (time.Time, bool) {
	t.Helper()
	doc := parse(t, s.ok(append([]string{"get", bucket, key, "-o", "json"}, args...)...))
	text, ok := doc["siblings"].([]any)[0].(map[string]any)["expiry"].(string)
	if !ok {
		return time.Time{}, false
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return at, true
}

func TestTTL(t *testing.T) {
	s := startReal(t)
	before := time.Now().Add(-time.Millisecond)
	s.ok("put", "b", "k", "v", "--ttl", "90m")
	at, ok := expiryIn(t, s, "b", "k")
	if in := at.Sub(before); !ok || in < 90*time.Minute || in > 91*time.Minute {
		t.Errorf("it expires in %v", in)
	}
	date := at.Format("2006-01-02T15:04")
	for _, args := range [][]string{{"get", "b", "k", "--head"}, {"inspect", "b", "k"}} {
		if out := s.ok(args...); !strings.Contains(out, date) || !strings.Contains(out, "expires") {
			t.Errorf("%q doesn't say when it expires:\n%s", args, out)
		}
	}
	s.ok("put", "b", "stays", "v")
	if at, ok := expiryIn(t, s, "b", "stays"); ok {
		t.Errorf("a value without a ttl expires at %v", at)
	}
	for _, ttl := range []string{"0s", "-1s"} {
		s.fails(exit.Usage, "above 0", "put", "b", "k", "v", "--ttl", ttl)
	}
	s.fails(exit.Usage, "ttl", "put", "b", "k", "v", "--ttl", "1M")

	if out := s.ok("bucket-type", "create", "cache", "--ttl", "1h"); !strings.Contains(out, "1h0m0s") {
		t.Errorf("bucket-type create:\n%s", out)
	}
	s.ok("put", "b", "k", "v", "--bucket-type", "cache")
	if at, ok := expiryIn(t, s, "b", "k", "--bucket-type", "cache"); !ok || at.Sub(before) > 61*time.Minute {
		t.Errorf("the type's default was not taken: %v", at)
	}
	if out := s.ok("bucket-type", "update", "cache", "--w", "one"); !strings.Contains(out, "1h0m0s") {
		t.Errorf("the ttl was changed by the way:\n%s", out)
	}
	if out := s.ok("bucket-type", "update", "cache", "--ttl", "0"); strings.Contains(out, "1h0m0s") || !strings.Contains(out, "for ever") {
		t.Errorf("bucket-type update --ttl 0:\n%s", out)
	}
	s.fails(exit.Usage, "negative", "bucket-type", "update", "cache", "--ttl", "-1s")
}

// An export, imported elsewhere, gives values that expire when the first do.
func TestExpiryRoundTrip(t *testing.T) {
	s := startReal(t)
	s.ok("bucket-type", "create", "cache", "--ttl", "1h")
	const (
		dated  = `{"key":"dated","value":"v","expiry":"2094-01-31T12:00:00.123Z"}` + "\n"
		never  = `{"key":"never","value":"v","expiry":"never"}` + "\n"
		mixed  = `{"key":"two","siblings":[{"value":"a","expiry":"2094-01-31T12:00:00.000Z"},{"value":"b","expiry":"never"}]}` + "\n"
		silent = `{"key":"silent","value":"v"}` + "\n"
	)
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), dated+never+silent+mixed)
	s.ok("import", file, "--bucket-type", "cache")
	at, _ := expiryIn(t, s, "b", "silent", "--bucket-type", "cache")
	if in := time.Until(at); in < 59*time.Minute || in > time.Hour {
		t.Errorf("a line without expiry expires in %v, want the type's default", in)
	}
	first := s.ok("export", "--bucket", "b", "--bucket-type", "cache")
	if want := dated + never + strings.Replace(silent, "}", `,"expiry":"`+printing.Time(at)+`"}`, 1) + mixed; sortedLines(first) != sortedLines(want) {
		t.Errorf("exported\n%swant\n%s", first, want)
	}
	s.ok("delete", "b", "silent", "--bucket-type", "cache")
	s.in = strings.NewReader(first)
	s.ok("import", "-", "--bucket", "c", "--bucket-type", "cache")
	if again := s.ok("export", "--bucket", "c", "--bucket-type", "cache"); sortedLines(again) != sortedLines(first) {
		t.Errorf("exported again\n%swant\n%s", again, first)
	}
	// The same lines once more are the same writes.
	puts := s.member.writes("cache", "c")
	s.in = strings.NewReader(first)
	if s.ok("import", "-", "--bucket", "c", "--bucket-type", "cache"); s.member.writes("cache", "c") != puts {
		t.Errorf("importing again wrote %d values", s.member.writes("cache", "c")-puts)
	}
	// Where values stay for ever by default, nothing needs to be said.
	s.ok("put", "d", "k", "v")
	if got := s.ok("export", "--bucket", "d"); got != `{"key":"k","value":"v"}`+"\n" {
		t.Errorf("exported %s", got)
	}
}

// A value that expires by the bucket type's default is there that long after each import of it.
func TestImportAgainRenewsWhatExpires(t *testing.T) {
	s := startReal(t)
	cache := []string{"--bucket-type", "cache"}
	s.ok("bucket-type", "create", "cache", "--ttl", "1ms")
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), `{"key":"k","value":"v"}
{"key":"two","siblings":[{"value":"a"},{"value":"b"}]}
{"key":"k","value":"v"}
`)
	siblings := func(key string) int {
		return len(parse(t, s.ok(append([]string{"get", "b", key, "-o", "json"}, cache...)...))["siblings"].([]any))
	}
	args := append([]string{"import", file}, cache...)
	s.ok(args...)
	for {
		if code, _, _ := s.run(append([]string{"get", "b", "k"}, cache...)...); code == exit.NotFound {
			break
		}
	}
	for _, hours := range []time.Duration{1, 2, 3} {
		s.ok("bucket-type", "update", "cache", "--ttl", (hours * time.Hour).String())
		s.ok(args...)
		for key, want := range map[string]int{"k": 1, "two": 2} {
			at, _ := expiryIn(t, s, "b", key, cache...)
			if in := time.Until(at).Round(time.Hour); in != hours*time.Hour || siblings(key) != want {
				t.Errorf("%s has %d siblings, want %d, and expires in %v, want %v", key, siblings(key), want, in, hours*time.Hour)
			}
		}
	}
	// What others wrote stays.
	s.ok(append([]string{"put", "b", "k", "of others"}, cache...)...)
	if s.ok(args...); siblings("k") != 2 {
		t.Errorf("beside a value of others there are %d siblings, want 2", siblings("k"))
	}
}

func TestImportLeavesOutWhatHasExpired(t *testing.T) {
	s := startReal(t)
	file := write(t, filepath.Join(t.TempDir(), "b.jsonl"), `{"key":"gone","value":"v","expiry":"2001-01-31T12:00:00Z"}
{"key":"half","siblings":[{"value":"gone","expiry":"2001-01-31T12:00:00Z"},{"value":"there"}]}
{"key":"there","value":"v"}
`)
	if out := s.ok("import", file); !strings.Contains(out, "3 lines into b: 2 stored, 0 failed, 1 expired already") {
		t.Errorf("import printed %s", out)
	}
	if n, got := s.member.writes("default", "b"), s.ok("get", "b", "half"); n != 2 || got != "there" {
		t.Errorf("%d values were written; half is %q", n, got)
	}
	s.in = strings.NewReader(`{"key":"gone","value":"v","expiry":"2001-01-31T12:00:00Z"}`)
	doc := parse(t, s.ok("import", "-", "--bucket", "b", "--allow-empty", "-o", "json"))
	if doc["lines"] != 1.0 || doc["expired"] != 1.0 || doc["stored"] != 0.0 {
		t.Errorf("in JSON: %v", doc)
	}
}

func TestExpireAndPersist(t *testing.T) {
	s := embedded{startReal(t)}
	s.ok(words("put b k v")...)
	s.fails(exit.Usage, "ringctl bucket-type create NAME --strict", words("expire b k 1h")...)
	s.fails(exit.Usage, "ringctl bucket-type create NAME --strict", words("persist b k")...)

	const strict = "--bucket-type=sessions"
	s.ok(words("bucket-type create sessions --strict --ttl 1h")...)
	s.ok(words("put b k v --meta a=b", strict)...)
	stale := s.ok(words("get b k --context-only", strict)...)

	mentions(t, s.ok(words("expire b k 2d", strict)...), "changed the expiry of k in b as version ")
	if at, _ := expiryIn(t, s.session, "b", "k", strict); time.Until(at).Round(time.Hour) != 48*time.Hour {
		t.Errorf("it expires at %v", at)
	}
	s.fails(exit.Precondition, "precondition", words("persist b k --if-match --context", stale, strict)...)
	doc := parse(t, s.ok(words("expire b k --at 2094-01-31T13:00:00+01:00 -o json", strict)...))
	if _, hasID := doc["request_id"]; hasID || doc["key"] != "k" {
		t.Errorf("as JSON: %v", doc)
	}
	s.prints(`{"key":"k","value":"v","metadata":{"a":"b"},"expiry":"2094-01-31T12:00:00.000Z"}`+"\n", "export --bucket b", strict)
	mentions(t, s.ok(words("persist b k --if-match --context", doc["context"].(string), strict)...), "removed the expiry of k in b as version ")
	s.prints(`{"key":"k","value":"v","metadata":{"a":"b"},"expiry":"never"}`+"\n", "export --bucket b", strict)

	s.ok(words("expire b k --at 2001-01-31T12:00:00Z", strict)...)
	s.fails(exit.NotFound, "no value", words("persist b k", strict)...)
}

func TestExpireTypedWrong(t *testing.T) {
	s := start(t)
	for line, says := range map[string]string{
		"": "either DURATION", "1h --at 2094-01-31T12:00:00Z": "either DURATION", "60": "a number with a unit", "0s": "ringctl persist",
		"--at tomorrow": "such as 2031", "--at 1970-01-01T00:00:00Z": "after 1970", "--at 0001-01-01T00:00:00Z": "after 1970",
		"1h --context AA==": "missing [if-match]",
	} {
		s.fails(exit.Usage, says, words("expire b k "+line)...)
	}
}
