package exit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
)

func TestRefusalsGetAdvice(t *testing.T) {
	for message, added := range map[string]string{
		`import stopped: there is no bucket type "t"`:                                             "; ringctl bucket-type list names those that exist",
		`bucket type "a.b" keeps no change feed: name another type, or have its feed switched on`: "; ringctl bucket-type update a.b --feed switches it on",
		"member m6 has not joined, so its own --weight and --zone apply: stage its join first":    "; ringctl join m6 stages it",
		"/d is that of member m2, which was not removed: it brings in what it holds by itself":    "; ringctl remove m2 and ringctl commit do that",
		`there is no bucket type "t": ringctl bucket-type list names those that exist`:            "",
		"value: has 2000000 bytes, above the limit of 1048576 (value_bytes_max)":                  "; ringctl settings set value_bytes_max SIZE raises it",
		"there is no member to ask": "",
	} {
		if got := Of(errors.New(message)).Error(); got != message+added {
			t.Errorf("got %q, want %q", got, message+added)
		}
	}
}

func TestAdviceFollowsFromTheReason(t *testing.T) {
	for field, want := range map[string]string{
		"no_role":    "other words; ringctl role list names those that exist",
		"not_joined": "other words; ringctl join NAME stages it",
		"starting":   "other words; try again, or wait longer with --timeout",
	} {
		err := &client.Error{Code: client.CodeUnavailable, Field: field, Message: "other words"}
		if got := Of(err).Error(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNamesOfBucketsAndKeysGetNoAdvice(t *testing.T) {
	err := &client.Error{
		Op: "get", Bucket: "commit the first plan", Key: "have the quota raised",
		Code: client.CodeNotFound, Message: "the key has no value",
	}
	if got := Of(err).Error(); got != err.Error() {
		t.Errorf("got %q, want %q", got, err)
	}
}

// A refusal that is worded anew would lose its advice without a sign: in an older ringctl, or if it
// has no reason.
func TestAdviceIsForRefusalsThatExist(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{"cluster", "cluster/*", "internal/admin", "internal/feature/entity", "internal/feature/feed", "internal/front/grpc", "internal/member/quotas", "internal/request", "internal/request/*", "replica", "vnode"} {
		files, _ := filepath.Glob(filepath.Join("../../../..", dir, "*.go")) // fails only for a bad pattern
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(file, "_test.go") {
				source.Write(text)
			}
		}
	}
	withNames := strings.ReplaceAll(source.String(), "%q", `"name"`)
	for _, a := range allAdvice {
		if says := strings.NewReplacer(`" `, "%q ", `"`, "%").Replace(a.to.Phrase); !strings.Contains(source.String(), says) {
			t.Errorf("no refusal says %q", a.to.Phrase)
		}
		if a.name != nil && !a.name.MatchString(withNames) {
			t.Errorf("no refusal matches %q", a.name)
		}
	}
}
