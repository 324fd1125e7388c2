package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/value"
)

const (
	// ErrPattern is returned when matching a glob pattern exceeds its work limit (see glob.Budget).
	ErrPattern   OwnRefusal = "ERR the pattern takes too long to match: use a shorter one"
	errReplySize OwnRefusal = "ERR the reply is too large: ask for less at a time"
)

// ErrTimeUp aborts an execution whose IsTimeUp has returned true.
var ErrTimeUp = errors.New("executing commands: time limit exceeded")

const (
	// StringBytesMax is the maximum length of a string value, unless the setting value_bytes_max is
	// higher. Even a member with the minimum memory can load a string of this length whole.
	StringBytesMax = 16 << 20
	// CollectionBytesMax is the maximum size of a collection, and of all keys that share a hash tag.
	// Such data is stored in pages, and the ids of all its pages must fit in memory.
	CollectionBytesMax = 8 << 30
)

const stringTooLong = "ERR string exceeds maximum allowed size (%d bytes)"

// stringBytesMax returns the length of the longest string that the command may make.
func (c *call) stringBytesMax() int { return max(cmp.Or(c.BytesMax, defaultBytesMax), StringBytesMax) }

// checkSize fails the call if giving key the value v would exceed a size limit.
func (c *call) checkSize(key Key, v value.Value) {
	most, isString := cmp.Or(c.BytesMax, defaultBytesMax), v.Type() == value.TypeString
	switch {
	case len(key.Name) > most,
		!isString && slices.ContainsFunc(c.args, func(arg string) bool { return len(arg) > most }):
		c.fail(OwnRefusal(fmt.Sprintf("ERR a name or an element has more than %d bytes (value_bytes_max)", most)))
	case isString && v.Len() > c.stringBytesMax():
		c.fail(OwnRefusal(fmt.Sprintf(stringTooLong, c.stringBytesMax())))
	case v.Size() > CollectionBytesMax && !c.isForConsumers(key, v):
		c.fail(OwnRefusal(fmt.Sprintf("ERR the write would make the key larger than %d GiB", CollectionBytesMax>>30)))
	}
}

// isForConsumers reports whether v is a stream that grew only by the bookkeeping of its consumer
// groups. Such growth is allowed up to twice the size limit, so that consumers can drain a full
// stream.
func (c *call) isForConsumers(key Key, v value.Value) bool {
	old, _ := c.entry(key).Value.(value.Stream)
	s, isStream := v.(value.Stream)
	return isStream && s.Last == old.Last && s.Size() <= 2*CollectionBytesMax
}

// redisBytesMax is the most that Redis allocates for a string, or for the table of LCS.
const redisBytesMax = 512 << 20

// tooLong returns the error for a command that needs too many bytes: a Refusal if Redis would
// refuse it too, and otherwise an OwnRefusal.
func tooLong(text string, atRedisToo bool) error {
	if atRedisToo {
		return Refusal(text)
	}
	return OwnRefusal(text)
}

// stepsPerTimeCheck is how many elements a command handles between calls of IsTimeUp. Small
// commands therefore never read the clock.
const stepsPerTimeCheck = 4096

// mayContinue reports whether the call may handle another element: it has neither failed nor run
// out of time. Every loop that changes or combines collections must call it.
func (c *call) mayContinue() bool {
	c.steps++
	if c.steps >= stepsPerTimeCheck {
		c.steps = 0
		if c.IsTimeUp != nil && c.IsTimeUp() {
			c.fail(ErrTimeUp)
		}
	}
	return !c.failed()
}

// mayContinueWith is like mayContinue, but counts a long element as several, because reading it may
// have loaded a page from storage. The time limit is thus checked sooner. Use it in loops that no
// memory limit would stop.
func (c *call) mayContinueWith(element string) bool {
	const bytesPerStep = 16
	c.steps += len(element) / bytesPerStep
	return c.mayContinue()
}
