package workload

import (
	"testing"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
)

func TestResendMayBeUnknownOnlyBeyondTheManualsLimit(t *testing.T) {
	const forgotten = "the earlier attempt's outcome is no longer known"
	put := func(key string, second time.Duration) history.Op {
		return history.Op{
			Kind:     kindTransact,
			Begin:    second * time.Second,
			End:      second * time.Second,
			Outcome:  history.OK,
			Accesses: []history.Access{{Verb: verbPuts, Key: key}},
		}
	}
	for name, c := range map[string]struct {
		other          history.Op
		times          int
		level, failure string
		anomalies      int
	}{
		"16 other writes":     {other: put("k", 13), times: 16, failure: forgotten},
		"15 other writes":     {other: put("k", 13), times: 15, failure: forgotten, anomalies: 1},
		"of another key":      {other: put("x", 13), times: 16, failure: forgotten, anomalies: 1},
		"of a created key":    {other: put("new", 13), times: 16, failure: forgotten, anomalies: 1},
		"before the original": {other: put("k", 11), times: 16, failure: forgotten, anomalies: 1},
		"after the resend":    {other: put("k", 16), times: 16, failure: forgotten, anomalies: 1},
		"exactly once":        {other: put("k", 13), times: 16, failure: forgotten, level: once, anomalies: 1},
		"another error":       {other: put("k", 13), times: 16, failure: "not enough owners", anomalies: 1},
	} {
		original := put("k", 12)
		original.Accesses = append(original.Accesses,
			history.Access{Verb: verbRequires, Key: "k", Version: 7},
			history.Access{Verb: verbRequires, Key: "new"},
			history.Access{Verb: verbPuts, Key: "new"},
		)
		original.Value = "t1"
		original.Level = c.level
		resend := history.Op{Kind: kindResend, Value: "t1", Begin: 15 * time.Second, End: 15 * time.Second, Failure: c.failure}
		h := history.History{Ops: []history.Op{original, resend}}
		for range c.times {
			h.Ops = append(h.Ops, c.other)
		}
		if found := CheckLiveness(h, Conditions{Time: 19 * time.Second, IsPatient: true}); len(found) != c.anomalies {
			t.Errorf("%s: want %d anomalies, got %v", name, c.anomalies, found)
		}
	}
}
