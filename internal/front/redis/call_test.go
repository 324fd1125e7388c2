package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

func TestWhichCommandsOfAFailedCallAreRepeatedAlone(t *testing.T) {
	commands := [][]string{{"mset", "a", "1", "b", "1"}, {"del", "a", "b"}}
	mayBeApplied := replica.ReasonDiskFull.Errorf("the disk is full")
	mayBeApplied.MaybeApplied = true
	for name, c := range map[string]struct {
		err            error
		isJoined, want bool
	}{
		"a full disk":                         {replica.ReasonDiskFull.Errorf("the disk is full"), false, true},
		"a limit":                             {replica.Errorf(replica.KindInvalid, "the commands take too long"), false, true},
		"no majority":                         {replica.Errorf(replica.KindUnavailable, "too few owners"), false, false},
		"no majority for joined transactions": {replica.Errorf(replica.KindUnavailable, "too few owners"), true, true},
		"an unknown outcome":                  {mayBeApplied, false, false},
		"an unknown outcome of joined transactions": {mayBeApplied, true, false},
	} {
		call := &sessionCall{RedisCall: request.RedisCall{Commands: commands, IsDivisible: true, IsJoined: c.isJoined}, err: c.err}
		if got := call.maySucceedAlone(); got != c.want {
			t.Errorf("after %s, the deletion is repeated: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWhichCommandsShareACall(t *testing.T) {
	// numbered returns format n times, filled with the numbers below n.
	numbered := func(format string, n int) (lines string) {
		for i := range n {
			lines += fmt.Sprintf(format+";", i)
		}
		return lines
	}
	for name, c := range map[string]struct {
		db    int
		lines string
		want  []int // the requests of each call
		// joint is the same while joint writes succeed, or nil if that makes no difference.
		joint []int
	}{
		"a few writes":               {0, "set a 1; set b 1; set a 2", []int{1, 1, 1}, []int{3}},
		"one keyset":                 {0, "get a; set a 1; get {a}b; set b 1", []int{3, 1}, []int{4}},
		"a database with one tag":    {16, "set a 1; get b; mset c 1 d 1", []int{3}, nil},
		"transactions on one keyset": {0, "del a b; del b c; del d e; del e", []int{2, 1, 1}, []int{4}},
		"many such transactions":     {0, numbered("del a b%d", 40), []int{32, 8}, []int{40}},
		"many writes":                {0, numbered("set k%d 1", 16) + "get a; set b 1", []int{16, 1, 1}, nil},
		"writes with their reads":    {0, numbered("incr k%d; get k%[1]d", 16), []int{32}, nil},
		"reads":                      {0, numbered("get k%d", 4) + "set a 1; get b; get c", []int{4, 1, 1, 1}, nil},
		"too many keysets":           {0, numbered("del a%d b%[1]d", 66), []int{64, 1, 1}, []int{64, 2}},
		"a command without keys":     {0, numbered("set k%d 1", 16) + "flushdb", []int{16, 1}, nil},
	} {
		var b pipelineBatch
		for line := range strings.SplitSeq(strings.TrimSuffix(c.lines, ";"), ";") {
			args := strings.Fields(line)
			s := replySlot{commands: [][]string{args}}
			s.touched.add(c.db, command.Named(args[0]), args)
			b.addRequest(s)
		}
		calls := func() (requests []int) {
			for left := b.chains; len(left) > 0; {
				count := b.joinCount(left)
				requests = append(requests, left[count-1].end-left[0].first)
				left = left[count:]
			}
			return requests
		}
		if c.joint == nil {
			c.joint = c.want
		}
		if got := calls(); !slices.Equal(got, c.joint) {
			t.Errorf("%s: got calls of %v requests, want %v", name, got, c.joint)
		}
		b.fewWritesJoinFrom = time.Now().Add(time.Hour)
		if got := calls(); !slices.Equal(got, c.want) {
			t.Errorf("%s, without joint writes: got calls of %v requests, want %v", name, got, c.want)
		}
	}
}
