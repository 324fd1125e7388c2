package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestValuesAreExact(t *testing.T) {
	s := startReal(t)
	value := "\x00\xff no line break"
	file := write(t, filepath.Join(t.TempDir(), "value"), value)
	s.ok("put", "b", "from file", "--file", file)
	s.in = strings.NewReader(value)
	s.ok("put", "b", "from stdin", "-")
	s.ok("put", "b", "from argument", "v")
	s.ok("put", "b", "empty", "")
	for key, want := range map[string]string{"from file": value, "from stdin": value, "from argument": "v", "empty": ""} {
		if got := s.ok("get", "b", key); got != want {
			t.Errorf("%s: %q", key, got)
		}
	}
	s.ok("put", "YmI=", "AAD/", "v", "--base64")
	if got := parse(t, s.ok("get", "YmI=", "AAD/", "--base64", "-o", "json")); got["bucket"] != "bb" || got["key_b64"] != "AAD/" {
		t.Errorf("the names are %v", got)
	}
}

func TestSiblings(t *testing.T) {
	s := startReal(t)
	s.ok("put", "carts", "bob", `{"eggs":6}`, "--content-type", "application/json", "--meta", "a=1=2")
	s.ok("put", "carts", "bob", "\xff", "--overwrite=false")
	code, out, errOut := s.run("get", "carts", "bob")
	if code != exit.Siblings || out != "" || !strings.Contains(errOut, `{"eggs":6}`) || !strings.Contains(errOut, "(binary)") {
		t.Errorf("exit code %d, stdout %q, stderr:\n%s", code, out, errOut)
	}
	if got := s.ok("get", "carts", "bob", "--sibling", "2"); got != "\xff" {
		t.Errorf("sibling 2 is %q", got)
	}
	doc := parse(t, s.ok("get", "carts", "bob", "-o", "json"))
	siblings := doc["siblings"].([]any)
	first, second := siblings[0].(map[string]any), siblings[1].(map[string]any)
	if first["value"].(map[string]any)["eggs"] != 6.0 || first["metadata"].(map[string]any)["a"] != "1=2" || second["value_b64"] != "/w==" {
		t.Errorf("the siblings are %v", siblings)
	}
	context := strings.TrimSpace(s.ok("get", "carts", "bob", "--context-only"))
	if context != doc["context"] {
		t.Errorf("contexts %q and %q", context, doc["context"])
	}
	written := parse(t, s.ok("put", "carts", "bob", "merged", "--context", context, "--return", "body", "-o", "json"))
	if all := written["siblings"].([]any); len(all) != 1 || all[0].(map[string]any)["value"] != "merged" || len(written["request_id"].(string)) != 32 {
		t.Errorf("the put answered %v", written)
	}
	if got := s.ok("get", "carts", "bob"); got != "merged" {
		t.Errorf("the value is %q", got)
	}
	s.ok("delete", "carts", "bob", "--context", context) // it does not cover the merged value
	if code, _, errOut := s.run("get", "carts", "bob"); code != exit.Siblings || !strings.Contains(errOut, "(deleted)") {
		t.Errorf("exit code %d\n%s", code, errOut)
	}
	s.fails(exit.NotFound, "deletion", "get", "carts", "bob", "--sibling", "2")
}

func TestPutReplacesWhatIsThere(t *testing.T) {
	s := startReal(t)
	s.ok("put", "tokens", "4711", "bob")
	s.ok("put", "tokens", "4711", "alice", "--overwrite=false")
	if code, out, errOut := s.run("put", "tokens", "4711", "alice", "--ttl", "1h"); code != exit.OK || errOut != "" {
		t.Errorf("exit code %d\n%s%s", code, out, errOut)
	}
	if all := s.member.siblings("tokens", "4711"); len(all) != 1 || all[0].Expiry.IsZero() {
		t.Errorf("the key has %v, want one value that expires", all)
	}
	s.fails(exit.Usage, "--context", "put", "tokens", "4711", "v", "--overwrite", "--context", "")
	s.fails(exit.Usage, "--if-absent", "put", "tokens", "4711", "v", "--overwrite", "--if-absent")
}

// A read shows equal values as one, but a put counts them as the limit does.
func TestPutBesideOtherValues(t *testing.T) {
	s := startReal(t)
	s.ok("put", "carts", "bob", "eggs")
	code, out, errOut := s.run("put", "carts", "bob", "eggs", "--overwrite=false")
	if code != exit.OK || out != "stored bob in carts\n" || !strings.Contains(errOut, "2 siblings") {
		t.Errorf("exit code %d\n%s%s", code, out, errOut)
	}
	if got := s.ok("get", "carts", "bob"); got != "eggs" {
		t.Errorf("the value is %q", got)
	}
	got := parse(t, s.ok("put", "carts", "bob", "milk", "--context", "", "--return", "head", "-o", "json"))
	if got["sibling_count"] != 3.0 || len(got["siblings"].([]any)) != 2 {
		t.Errorf("a put beside two equal values answers %v", got)
	}
}

// A strict key has no siblings, so a put can't keep the promise of --overwrite=false to replace nothing.
func TestPutWithoutOverwriteSparesAStrictKey(t *testing.T) {
	s := startReal(t)
	const strict = "--bucket-type=strict"
	s.ok("bucket-type", "create", "strict", "--strict")
	s.ok("put", "b", "k", "1", "--overwrite=false", "--if-absent", strict)
	s.fails(exit.Usage, "--if-absent", "put", "b", "k", "2", "--overwrite=false", strict)
	if got := s.ok("get", "b", "k", strict); got != "1" {
		t.Errorf("the value is %q", got)
	}
}

// TestReadChangeWriteOfANewKey: a key without a value is read, changed and written in the same way as one with
// a value.
func TestReadChangeWriteOfANewKey(t *testing.T) {
	s := startReal(t)
	const strict = "--bucket-type=strict"
	s.ok("bucket-type", "create", "strict", "--strict")
	context := strings.TrimSuffix(s.ok("get", "b", "new", "--context-only", strict), "\n")
	s.ok("put", "b", "new", "1", "--context", context, "--if-match", strict)
	s.fails(exit.Precondition, "precondition", "put", "b", "new", "2", "--context", context, "--if-match", strict)
	s.fails(exit.Precondition, "precondition", "delete", "b", "new", "--context", context, "--if-match", strict)
	if got := s.ok("get", "b", "new", strict); got != "1" {
		t.Errorf("the value is %q", got)
	}
	s.fails(exit.NotFound, "nonsense", "get", "b", "new", "--context-only", "--bucket-type", "nonsense")
}

func TestDelete(t *testing.T) {
	s := startReal(t)
	s.ok("put", "b", "k", "1")
	context := strings.TrimSpace(s.ok("get", "b", "k", "--context-only"))
	s.ok("put", "b", "k", "2", "--overwrite=false")
	s.ok("delete", "b", "k", "--context", context)
	if code, out, _ := s.run("get", "b", "k", "-o", "json", "--sibling", "1"); code != exit.OK || !strings.Contains(out, `"value": "2"`) {
		t.Errorf("what came after the read is gone: %d\n%s", code, out)
	}
	absent := strings.TrimSpace(s.ok("get", "b", "other", "--context-only"))
	s.ok("put", "b", "other", "1")
	code, out, notes := s.run("delete", "b", "other", "--context", absent)
	if code != exit.OK || out != "" || !strings.Contains(notes, "nothing was deleted") {
		t.Errorf("with an empty context: exit code %d\n%s%s", code, out, notes)
	}
	s.ok("get", "b", "other")
	s.ok("delete", "b", "k")
	s.fails(exit.NotFound, "not found", "get", "b", "k")
	code, out, _ = s.run("get", "b", "k", "-o", "json")
	if doc := parse(t, out); code != exit.NotFound || doc["found"] != false || doc["context"] == "" {
		t.Errorf("exit code %d\n%s", code, out)
	}
	s.ok("delete", "b", "was never there")
}

func TestListings(t *testing.T) {
	s := startReal(t)
	printed := map[string]string{"a": "a", "b\n": `"b\n"`, "\xff": `"\xff"`, `"q"`: `"\"q\""`, "ü": "ü", "c d": "c d"}
	for key := range printed {
		s.ok("put", "b", key, "v")
	}
	var asLines, asTheyAre string
	listed := s.member.listed("default", "b")
	if len(listed) != len(printed) {
		t.Fatalf("the member has the keys %q", listed)
	}
	for _, key := range listed {
		asLines, asTheyAre = asLines+printed[key]+"\n", asTheyAre+key+"\x00"
	}
	if got, want := s.ok("keys", "b"), asLines; got != want {
		t.Errorf("keys:\n%s\nwant\n%s", got, want)
	}
	if got, want := s.ok("keys", "b", "--null"), asTheyAre; got != want {
		t.Errorf("keys --null: %q", got)
	}
	if got := s.ok("keys", "b", "-o", "json"); !strings.Contains(got, "{\"key\":\"b\\n\"}\n") || !strings.Contains(got, "{\"key_b64\":\"/w==\"}\n") {
		t.Errorf("keys -o json:\n%s", got)
	}
	if got := s.ok("keys", "nothing"); got != "" {
		t.Errorf("keys of an empty bucket: %q", got)
	}
	if got := s.ok("buckets"); got != "b\n" {
		t.Errorf("buckets: %q", got)
	}
	if got := s.ok("buckets", "-o", "json"); got != "{\"bucket\":\"b\"}\n" {
		t.Errorf("buckets -o json: %q", got)
	}
}

func TestOutputGoesNowhereElse(t *testing.T) {
	// A value that can't be read from its file leaves nothing behind.
	s := startReal(t)
	dir := t.TempDir()
	s.fails(exit.Failed, "is a directory", "put", "b", "k", "--file", dir)
	if n := s.member.keys("b"); n != 0 {
		t.Errorf("%d keys were stored", n)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 0 {
		t.Errorf("%v, %v", entries, err)
	}
}
