package replica

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// RedisType is the strict bucket type that has Redis' keys.
const RedisType = "redis"

// UnsettledGroup is the metadata that marks a key of RedisType whose value contains transaction
// locks (intents) or commit records.
var UnsettledGroup = []causal.Meta{{Key: "redis", Value: "unsettled"}}

// LockedGroup is used instead of UnsettledGroup if the key holds only locks, and is the primary
// (deciding) key of every transaction that owns one of those locks.
var LockedGroup = []causal.Meta{{Key: "redis", Value: "locked"}}

// IsUnsettled reports whether o, the object of k, holds a transaction's lock (intent) or commit
// record.
func IsUnsettled(k Key, o causal.Object) bool {
	s := o.State()
	if s == nil {
		return false
	}
	if s.State.Ledger != nil {
		return true
	}
	return k.Type == RedisType && (slices.Equal(s.Meta, UnsettledGroup) || slices.Equal(s.Meta, LockedGroup))
}

// Unsettled asks a local vnode for a page of the keys that have held transaction state (see
// [IsUnsettled]) for at least the duration in the field For. Keys for which that duration is
// unknown are included.
type Unsettled struct {
	For   time.Duration
	After Key // zero at the beginning
	Limit int
}

// UnsettledAnswer has up to Limit keys, in order.
type UnsettledAnswer struct {
	Keys []Key
	// Next is the cursor for the next request. It is zero if there are no more keys.
	Next Key
	// IsClear is true if none of the vnode's keys holds transaction state, however recent. The vnode
	// sends a notification when that changes.
	IsClear bool
}

func (Unsettled) message()       {}
func (UnsettledAnswer) message() {}
