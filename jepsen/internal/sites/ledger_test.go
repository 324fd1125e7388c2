package sites

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
)

func TestJudge(t *testing.T) {
	named := func(name string) *site { return &site{Site: &cluster.Site{Name: name}} }
	east, west, wiped := named("east"), named("west"), named("wiped")
	wiped.isWiped.Store(true)
	acknowledged := func(s *site, value string, replaces ...string) writeRecord {
		return writeRecord{site: s, value: value, replaces: replaces, isAcknowledged: true}
	}
	first, unknownDelete := acknowledged(east, "1"), writeRecord{site: west, replaces: []string{"1"}}
	for _, test := range []struct {
		name        string
		writes      writeLedger
		final, want string
	}{
		{"siblings", writeLedger{first, acknowledged(west, "2")}, "1 2", ""},
		{"one winner", writeLedger{first, acknowledged(west, "2")}, "2", "lost"},
		{"deleted", writeLedger{first, acknowledged(west, "", "1")}, "", ""},
		{"revived", writeLedger{first, acknowledged(west, "", "1")}, "1", "back"},
		{"revived and deleted again", writeLedger{first, acknowledged(west, "", "1"), acknowledged(west, "", "1")}, "", "back"},
		{"deleted at both sites", writeLedger{first, acknowledged(west, "", "1"), acknowledged(east, "", "1")}, "", ""},
		{"unknown delete, applied", writeLedger{first, unknownDelete}, "", ""},
		{"unknown delete, not applied", writeLedger{first, unknownDelete}, "1", ""},
		{"refused delete, applied", writeLedger{first, {site: west, replaces: []string{"1"}, isRefused: true}}, "", "lost"},
		{"refused put, applied", writeLedger{{site: west, value: "1", isRefused: true}}, "1", "never written"},
		{"last write of a wiped site", writeLedger{first, acknowledged(wiped, "2", "1")}, "1", ""},
		{"invented", writeLedger{first}, "1 2", "never written"},
	} {
		for i := range test.writes {
			w := &test.writes[i]
			w.key, w.began, w.ended = "k", time.Duration(2*i), time.Duration(2*i+1)
		}
		anomalies := test.writes.judge(bucketContents{"k": strings.Fields(test.final)})
		if kind, _, _ := strings.Cut(strings.Join(anomalies, "\n"), ":"); kind != test.want {
			t.Errorf("%s: got %q, want %q", test.name, anomalies, test.want)
		}
	}
}

func TestCheckEqual(t *testing.T) {
	all := []bucketContents{{}, {"a": {"1"}}, {"a": {"1", "2"}}, {"a": {"1"}, "b": {"2"}}}
	for i, one := range all {
		for j, other := range all {
			if err := one.checkEqual(other); (err == nil) != (i == j) {
				t.Errorf("%v and %v: %v", one, other, err)
			}
		}
	}
}
