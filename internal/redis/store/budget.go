package store

import (
	"sync/atomic"

	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/replica"
)

var errNoMemory = replica.Errorf(replica.KindOverloaded, "the member has too many bytes of Redis keys in use (--memory)")

// A budget bounds the bytes that are in use.
type budget struct {
	most int64
	used atomic.Int64
}

// A loan is what one user has taken from a budget. It is safe for concurrent use.
type loan struct {
	from  *budget
	bytes atomic.Int64
}

// raise counts further bytes. It returns an error if the budget was used up before, so even a larger amount gets its turn.
func (l *loan) raise(bytes int) error {
	held, usedBefore := l.bytes.Add(int64(bytes)), l.from.used.Add(int64(bytes))-int64(bytes)
	switch {
	case held > group.CallBytesMax && held > int64(bytes):
		return group.ErrTooMuch
	case bytes > 0 && usedBefore >= l.from.most:
		return errNoMemory
	}
	return nil
}

// repay gives all bytes back, also those for which raise has returned an error.
func (l *loan) repay() { l.from.used.Add(-l.bytes.Swap(0)) }
