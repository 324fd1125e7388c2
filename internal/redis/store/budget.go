package store

import (
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/replica"
)

var errNoMemory = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second / 10,
	Message: "the member has too many bytes of Redis keys in use (--memory)",
}

// A loan is what one call or runner holds of a limit. It is safe for concurrent use.
type loan struct {
	memory.Share
	// forBatches is what a runner's present batches hold of the same limit. They wait for the runner, so they must not
	// keep it out.
	forBatches int64
}

func loanFrom(limit *memory.Limit) loan { return loan{Share: memory.Share{Of: limit}} }

// raise counts further bytes until Release, even if it returns an error.
func (l *loan) raise(bytes int) error {
	switch held := l.Add(int64(bytes)); {
	case held > group.CallBytesMax && held > int64(bytes):
		return group.ErrTooMuch
	case bytes > 0 && !l.Of.Admits(held+l.forBatches):
		return errNoMemory
	}
	return nil
}
