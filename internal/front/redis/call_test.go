package redis

import (
	"testing"

	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/txn"
	"github.com/ringd/ringd/replica"
)

func TestWhichCommandsOfAFailedCallAreRepeatedAlone(t *testing.T) {
	commands := [][]string{{"mset", "a", "1", "b", "1"}, {"del", "a", "b"}}
	for name, c := range map[string]struct {
		err  error
		want bool
	}{
		"a full disk":        {replica.ReasonDiskFull.Errorf("the disk is full"), true},
		"a limit":            {replica.Errorf(replica.KindInvalid, "the commands take too long"), true},
		"no majority":        {replica.Errorf(replica.KindUnavailable, "too few owners"), false},
		"an unknown outcome": {txn.WithOutcome(replica.ReasonDiskFull.Errorf("the disk is full"), true), false},
	} {
		call := &sessionCall{RedisCall: request.RedisCall{Commands: commands}, err: c.err}
		if got := (replySlot{commands: commands[1:], call: call}).maySucceedAlone(); got != c.want {
			t.Errorf("after %s, the deletion is repeated: got %v, want %v", name, got, c.want)
		}
	}
}
