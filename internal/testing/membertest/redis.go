package membertest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/wait"
)

// StoreLargeRedisKey stores a list with pages in many partitions. It returns a function that checks it at a member, which should not
// have the pages in its cache yet.
func StoreLargeRedisKey(t *testing.T, m *Member) (check func(*Member)) {
	push, want := []string{"rpush large"}, []string{"*400"}
	for i := range 400 {
		element := fmt.Sprintf("%01000d", i)
		push, want = append(push, element), append(want, "$1000", element)
	}
	AwaitRedisType(t, m)
	wait.Until(t, "the list is stored", func() bool { return strings.HasSuffix(Redis(t, m, "del large; "+strings.Join(push, " ")), " :400") })
	return func(m *Member) {
		t.Helper()
		wait.Until(t, "the list is whole", func() bool { return Redis(t, m, "lrange large 0 -1") == strings.Join(want, " ") })
	}
}

// RedisRequestOf returns one transaction. Semicolons separate its commands, and spaces their arguments.
func RedisRequestOf(lines string) *ringdv1.RedisRequest {
	transaction := new(ringdv1.RedisTransaction)
	for line := range strings.SplitSeq(lines, ";") {
		transaction.Commands = append(transaction.Commands, &ringdv1.RedisCommand{Arguments: bytes.Fields([]byte(line))})
	}
	return &ringdv1.RedisRequest{Transactions: []*ringdv1.RedisTransaction{transaction}}
}

// RedisWords returns the replies to the first transaction, with spaces for line breaks, or its error.
func RedisWords(r *ringdv1.RedisResponse, err error) string {
	if err != nil {
		return err.Error()
	}
	return r.Results[0].Error.GetMessage() + strings.Join(strings.Fields(string(bytes.Join(r.Results[0].Replies, nil))), " ")
}

// Redis returns the replies to a transaction in RESP3, with spaces for line breaks, or its error.
func Redis(t *testing.T, m *Member, lines string) string {
	return RedisWords(request.As[*ringdv1.RedisResponse](m.Core.Open(request.Program).Do(t.Context(), RedisRequestOf(lines))))
}

// RedisInTime does what Redis does, but sends the transaction again if the member has run out of time or has too much load.
// It also reports whether such an earlier attempt may have been applied.
func RedisInTime(t *testing.T, m *Member, lines string) (replies string, wasUnknown bool) {
	t.Helper()
	wait.Until(t, "the member answers in time", func() bool {
		r, err := request.As[*ringdv1.RedisResponse](m.Core.Open(request.Program).Do(t.Context(), RedisRequestOf(lines)))
		replies = RedisWords(r, err)
		var failure *ringdv1.ErrorDetail
		if err != nil {
			failure = request.Detail(err)
		} else {
			failure = r.Results[0].Error
		}
		switch failure.GetCode() {
		case request.CodeUnknownOutcome, request.CodeUnavailable, request.CodeOverloaded:
			t.Logf("%.20s: %s", lines, replies)
			wasUnknown = wasUnknown || failure.GetMaybeApplied()
			return false
		}
		return true
	})
	return replies, wasUnknown
}

// AwaitRedisType waits until the members execute Redis commands.
func AwaitRedisType(t *testing.T, members ...*Member) {
	for _, m := range members {
		wait.Until(t, "the type for Redis exists", func() bool { return Redis(t, m, "exists k") == ":0" })
	}
}

// LeastRedisCommand returns a command with as few arguments as it takes.
func LeastRedisCommand(row *command.Spec) string {
	if row.Is(command.Container) {
		return row.Name + " help"
	}
	return row.Name + strings.Repeat(" 1", max(row.Arity, -row.Arity)-1)
}
