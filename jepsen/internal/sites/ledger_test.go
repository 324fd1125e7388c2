package sites

import (
	"strings"
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	east, west, wiped := new(site), new(site), new(site)
	wiped.isWiped.Store(true)
	acknowledged := func(s *site, value string, replaces ...string) write {
		return write{site: s, value: value, replaces: replaces, isAcknowledged: true}
	}
	first, unknownDelete := acknowledged(east, "1"), write{site: west, replaces: []string{"1"}}
	for _, test := range []struct {
		name        string
		writes      ledger
		final, want string
	}{
		{"siblings", ledger{first, acknowledged(west, "2")}, "1 2", ""},
		{"one winner", ledger{first, acknowledged(west, "2")}, "2", "lost"},
		{"deleted", ledger{first, acknowledged(west, "", "1")}, "", ""},
		{"revived", ledger{first, acknowledged(west, "", "1")}, "1", "back"},
		{"revived and deleted again", ledger{first, acknowledged(west, "", "1"), acknowledged(west, "", "1")}, "", "back"},
		{"deleted at both sites", ledger{first, acknowledged(west, "", "1"), acknowledged(east, "", "1")}, "", ""},
		{"unknown delete, applied", ledger{first, unknownDelete}, "", ""},
		{"unknown delete, not applied", ledger{first, unknownDelete}, "1", ""},
		{"refused delete, applied", ledger{first, {site: west, replaces: []string{"1"}, isRefused: true}}, "", "lost"},
		{"refused put, applied", ledger{{site: west, value: "1", isRefused: true}}, "1", "never written"},
		{"last write of a wiped site", ledger{first, acknowledged(wiped, "2", "1")}, "1", ""},
		{"invented", ledger{first}, "1 2", "never written"},
	} {
		for i := range test.writes {
			w := &test.writes[i]
			w.key, w.began, w.ended = "k", time.Duration(2*i), time.Duration(2*i+1)
		}
		anomalies := test.writes.judge(contents{"k": strings.Fields(test.final)})
		if kind, _, _ := strings.Cut(strings.Join(anomalies, "\n"), ":"); kind != test.want {
			t.Errorf("%s: got %q, want %q", test.name, anomalies, test.want)
		}
	}
}

func TestCheckEqual(t *testing.T) {
	all := []contents{{}, {"a": {"1"}}, {"a": {"1", "2"}}, {"a": {"1"}, "b": {"2"}}}
	for i, one := range all {
		for j, other := range all {
			if err := one.checkEqual(other); (err == nil) != (i == j) {
				t.Errorf("%v and %v: %v", one, other, err)
			}
		}
	}
}
