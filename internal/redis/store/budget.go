package store

import (
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/redis/command"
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
	// forPages is the part of the loan that is for pages.
	forPages atomic.Int64
}

func loanFrom(limit *memory.Limit) loan { return loan{Share: memory.Share{Of: limit}} }

// raise counts further bytes until Release, even if it returns an error.
func (l *loan) raise(bytes int) error {
	held := l.Add(int64(bytes))
	switch forKeys := held - l.forPages.Load(); {
	case forKeys > group.CallBytesMax && forKeys > int64(bytes):
		return group.ErrTooMuch
	case bytes > 0 && !l.Of.Admits(held+l.forBatches):
		return errNoMemory
	}
	return nil
}

// raiseForPage is like raise, but pages may take the whole limit.
func (l *loan) raiseForPage(bytes int) error {
	switch held := l.Add(int64(bytes)); {
	case l.forPages.Add(int64(bytes)) > l.Of.Most():
		return command.OwnRefusal("ERR the commands read too much of large keys at once (redis_calls): ask for less, scan the keys, or raise --memory")
	case !l.Of.Admits(held):
		return errNoMemory
	}
	return nil
}

// beginStep lets a further step of a round read as many pages as if it were alone. It reports whether the earlier steps have left room.
func (l *loan) beginStep() bool {
	l.forPages.Store(0)
	return l.Held() < l.Of.Most()/2
}

// Release gives all bytes back.
func (l *loan) Release() {
	l.Share.Release()
	l.forPages.Store(0)
}
