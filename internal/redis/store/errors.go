package store

import (
	"errors"

	"github.com/ringd/ringd/internal/redis/group"
	"github.com/ringd/ringd/replica"
)

var (
	errStopping = replica.Errorf(replica.KindUnavailable, "the member is stopping")
	errSilent   = replica.Errorf(replica.KindUnavailable, "the key's owners have not answered in time")
	errBusy     = replica.Errorf(replica.KindUnavailable, "other commands have held the key for too long")
)

func (s *Store) errTooLarge() error {
	return replica.Errorf(replica.KindInvalid, "%s", group.TooLargeText(s.member.State().Settings.ValueBytesMax))
}

// mayBeApplied reports whether err leaves the outcome of a write open.
func mayBeApplied(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && e.MaybeApplied
}

// withOutcome returns the error of a part as the error of the whole, which may have been applied or certainly was not.
func withOutcome(err error, mayBeApplied bool) error {
	if err == nil {
		return nil
	}
	whole := replica.Error{Kind: replica.KindUnavailable, Message: err.Error()}
	if part, ok := errors.AsType[*replica.Error](err); ok {
		whole = *part
	}
	if whole.MaybeApplied = mayBeApplied; mayBeApplied {
		whole.Kind = replica.KindUnknown
	} else if whole.Kind == replica.KindUnknown {
		whole.Kind = replica.KindUnavailable
	}
	return &whole
}
