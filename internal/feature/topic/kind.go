package topic

import (
	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/replica"
)

// PatternKind is the syntax of a Pattern. Its values are part of the protocol between members.
type PatternKind uint32

// The kinds of patterns. All except Stars exist for Redis clients.
const (
	// Stars is ringd's native pattern syntax, in which * is the only wildcard. See ParsePattern.
	Stars PatternKind = iota
	// Channel matches exactly one topic. No character is special.
	Channel
	// Glob has the wildcards of package glob.
	Glob
	// ShardChannel is like Channel, for Redis' sharded pub/sub. It matches only batches with IsSharded
	// set, which no other kind matches.
	ShardChannel
)

// globBytesMax limits the length of a glob after its literal prefix. That bounds the time for a
// match, which runs under the hub's lock.
const globBytesMax = 256

// Parse reads a pattern of the kind k.
func (k PatternKind) Parse(text string) (Pattern, error) {
	prefix, wild := text, ""
	switch k {
	case Stars:
		return ParsePattern(text)
	case Glob:
		prefix, wild = glob.CutPrefix(text)
	case Channel, ShardChannel:
	default:
		return Pattern{}, replica.Invalid("pattern", "is of the unknown kind %d", k)
	}
	if text == "" || len(prefix) > topicBytesMax {
		return Pattern{}, replica.Invalid("channel", "has %d bytes: use 1 to %d", len(prefix), topicBytesMax)
	}
	if len(wild) > globBytesMax {
		return Pattern{}, replica.Invalid("pattern", "has %d bytes from its first wildcard on: use at most %d",
			len(wild), globBytesMax)
	}
	return Pattern{kind: k, text: text, parts: []string{prefix}, wild: wild}, nil
}
