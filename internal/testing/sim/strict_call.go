package sim

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
)

// strictCall is a client's get or write of a strict key, over all its attempts.
type strictCall struct {
	client string
	isGet  bool
	write  replica.Write
	// expected is the value whose version the write's context names.
	expected string
	// ended is zero while the call is in flight. deadline is the latest deadline of its attempts.
	began, ended, deadline time.Time
	// maybe is true if an attempt ended with an error, and may have been applied.
	maybe   bool
	outcome callOutcome
	err     *replica.Error // of the last attempt
	// result is what a successful call has read or written.
	result versionedValue
	// of is the transaction of which the call is a part, or nil.
	of *transaction
}

// callOutcome is what a client may conclude from the answers to a call.
type callOutcome string

const (
	succeeded callOutcome = "succeeded"
	// refused means that the condition did not hold. The write was not applied, and never will be.
	refused callOutcome = "refused"
	// failed means that the call had no effect, and tells nothing about the key.
	failed callOutcome = "failed"
	// unknown means that the write may have been applied, or may still be.
	unknown callOutcome = "unknown"
)

// isAnswered reports whether the call has succeeded or was refused.
func (c *strictCall) isAnswered() bool { return c.outcome == succeeded || c.outcome == refused }

// take records the result of an attempt.
func (c *strictCall) take(r quorum.Result) {
	c.err = r.Err
	switch {
	case r.Err == nil:
		c.outcome, c.result = succeeded, versionedValue{string(c.write.Value), register.Version(r.Context)}
		if s := r.Object.State(); c.isGet && s != nil && !s.Tombstone {
			c.result.value = string(s.Value)
		}
	case c.isGet:
		c.outcome = failed
	case r.Err.Kind == replica.KindPrecondition && !r.Err.MaybeApplied && (!c.maybe || c.write.IfMatch || r.Err.Final):
		// After an attempt with an unknown outcome, only if_match is refused permanently: a version
		// never returns. A key can become absent again while that attempt is still in flight,
		// unless it has stored the refusal.
		c.outcome = refused
	case c.maybe || r.Err.MaybeApplied:
		c.outcome, c.maybe = unknown, true
	default:
		c.outcome = failed
	}
}

// String describes what the call asks for.
func (c *strictCall) String() string {
	if c.isGet {
		return "get"
	}
	s := fmt.Sprintf("put %q", c.write.Value)
	if c.write.Delete {
		s = "delete"
	}
	if c.write.IfAbsent {
		s += " if absent"
	}
	if c.write.IfMatch {
		s += fmt.Sprintf(" if %q", c.expected)
	}
	if c.write.Expiry != 0 {
		s += fmt.Sprintf(" until %v", time.UnixMilli(c.write.Expiry).Sub(begin))
	}
	if c.write.Once {
		s += " once"
	}
	return s
}

func (c *strictCall) describeOutcome() string {
	if c.outcome == succeeded {
		return fmt.Sprintf("%q, version %#x", c.result.value, c.result.version)
	}
	return fmt.Sprintf("%s (%v)", c.outcome, c.err)
}
