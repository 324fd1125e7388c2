package workload

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

func TestOnlyOutagesExcuseFailures(t *testing.T) {
	outages := liveness.Outages{
		{Begin: 20 * time.Second, End: 25 * time.Second},
		{Member: "stopped", Begin: 40 * time.Second, End: 45 * time.Second},
		{Member: "removed", Begin: 50 * time.Second, End: liveness.Forever},
	}
	unavailable := answered(t, codes.Unavailable, false)
	overloaded := answered(t, codes.ResourceExhausted, false)
	for name, c := range map[string]struct {
		err              error
		member, level    string
		begin, end       int // seconds
		isHasty, isWrong bool
	}{
		"a success":                {begin: 15, end: 15},
		"a failed condition":       {err: answered(t, codes.FailedPrecondition, false), begin: 15, end: 15},
		"at the start":             {err: unavailable, begin: 1, end: 1},
		"before a fault":           {err: unavailable, begin: 15, end: 15, isWrong: true},
		"a fault begins meanwhile": {err: unavailable, begin: 19, end: 21},
		"during the recovery":      {err: unavailable, begin: 34, end: 36},
		"after the recovery":       {err: unavailable, begin: 36, end: 36, isWrong: true},
		"at a stopped member":      {err: unavailable, member: "stopped", begin: 41, end: 41},
		"beside a stopped member":  {err: unavailable, member: "other", begin: 41, end: 41, isWrong: true},
		"w=all beside it":          {err: unavailable, member: "other", level: allWrite, begin: 41, end: 41},
		"at a member that is back": {err: unavailable, member: "stopped", begin: 48, end: 48, isWrong: true},
		"at a removed member":      {err: unavailable, member: "removed", begin: 55, end: 55},
		"cut short by the end":     {err: context.DeadlineExceeded, begin: 58, end: 60},
		"a timeout":                {err: context.DeadlineExceeded, begin: 36, end: 46, isWrong: true},
		"a hasty timeout":          {err: context.DeadlineExceeded, begin: 15, end: 16, isHasty: true},
		"hasty, and fails at once": {err: unavailable, begin: 15, end: 15, isHasty: true, isWrong: true},
		"overload":                 {err: overloaded, begin: 15, end: 15, isWrong: true},
		"overload between faults":  {err: overloaded, begin: 15, end: 15, isHasty: true},
	} {
		s := &Session{Record: noRecord{}, isPatient: !c.isHasty}
		op := history.Op{Level: c.level, Begin: time.Duration(c.begin) * time.Second, End: time.Duration(c.end) * time.Second}
		op = s.Do(t.Context(), Member{Name: c.member}, op, func(context.Context, *history.Op) error { return c.err })
		h := history.History{Ops: []history.Op{op, acknowledgedAt(45)}, Outages: outages}
		if found := CheckLiveness(h, Conditions{Time: time.Minute, IsPatient: !c.isHasty}); (len(found) > 0) != c.isWrong {
			t.Errorf("%s: found %v", name, found)
		}
	}
}

func acknowledgedAt(second int) history.Op {
	return history.Op{Write: true, Outcome: history.OK, End: time.Duration(second) * time.Second}
}

func TestSlowHardwareMakesProgress(t *testing.T) {
	failedAfter := func(took time.Duration) history.Op {
		return history.Op{Write: true, Outcome: history.Unknown, Failure: "no answer", Begin: 30 * time.Second, End: 30*time.Second + took}
	}
	for name, c := range map[string]struct {
		ops     []history.Op
		outages liveness.Outages
		want    string
	}{
		"one waits in vain for its turn": {ops: []history.Op{acknowledgedAt(25), failedAfter(10 * time.Second), acknowledgedAt(42)}},
		"one is given up early":          {ops: []history.Op{acknowledgedAt(25), failedAfter(2 * time.Second), acknowledgedAt(42)}, want: neverFails},
		"a stall":                        {ops: []history.Op{acknowledgedAt(25), failedAfter(10 * time.Second), acknowledgedAt(50)}, want: makesProgress},
		"a stall until the end":          {ops: []history.Op{acknowledgedAt(25)}, want: makesProgress},
		"a fault explains it":            {ops: []history.Op{acknowledgedAt(25)}, outages: liveness.Outages{{Begin: 30 * time.Second, End: 35 * time.Second}}},
	} {
		got := ""
		for _, a := range CheckLiveness(history.History{Ops: c.ops, Outages: c.outages}, Conditions{Time: time.Minute, IsPatient: true, IsCongested: true}) {
			got += a.Property
		}
		if got != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
