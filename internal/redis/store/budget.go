package store

import (
	"sync/atomic"

	"github.com/ringd/ringd/replica"
)

// callBytesMax bounds the keys that one call holds, and separately its replies.
const callBytesMax = 32 << 20

var (
	errNoMemory = replica.Errorf(replica.KindOverloaded, "the member has too many bytes of Redis keys in use (--memory)")
	errTooMuch  = replica.Errorf(replica.KindInvalid, "the commands read or write more than %d MiB at once: send them in parts", callBytesMax>>20)
)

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
	case held > callBytesMax && held > int64(bytes):
		return errTooMuch
	case usedBefore >= l.from.most:
		return errNoMemory
	}
	return nil
}

// repay gives all bytes back, also those for which raise has returned an error.
func (l *loan) repay() { l.from.used.Add(-l.bytes.Swap(0)) }
