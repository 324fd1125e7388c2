package topic

import (
	"strings"

	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/replica"
)

// Pattern is a parsed subscription pattern, which matches one or more topics.
type Pattern struct {
	kind PatternKind
	text string
	// parts are the bytes before, between and after the stars. There is at least one part.
	parts []string
	// wild is the part of a Glob pattern that starts at its first wildcard. The literal prefix before
	// it is parts[0].
	wild string
}

// ParsePattern reads a pattern. A star stands for any bytes, and a backslash makes the next byte
// stand for itself. The other wildcards of globs are refused, so that a later release can support
// them without changing the meaning of existing patterns.
func ParsePattern(text string) (Pattern, error) {
	if text == "" || len(text) > patternBytesMax {
		return Pattern{}, replica.Invalid("pattern", "has %d bytes: use 1 to %d; * stands for all topics",
			len(text), patternBytesMax)
	}
	if !strings.ContainsAny(text, `*\?[`) {
		return Pattern{text: text, parts: []string{text}}, nil
	}
	p := Pattern{text: text}
	var part []byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '*':
			p.parts = append(p.parts, string(part))
			part = part[:0]
		case c == '\\' && i+1 < len(text):
			i++
			part = append(part, text[i])
		case c == '\\' || c == '?' || c == '[':
			return Pattern{}, replica.Invalid("pattern",
				`has an unescaped %c, but the only wildcard is *: write \%[1]c for the character itself`, c)
		default:
			part = append(part, c)
		}
	}
	if len(p.parts) > starsMax {
		return Pattern{}, replica.Invalid("pattern", "has %d stars: use at most %d", len(p.parts), starsMax)
	}
	p.parts = append(p.parts, string(part))
	return p, nil
}

// Kind returns the syntax of p.
func (p Pattern) Kind() PatternKind { return p.kind }

// String returns the text of p.
func (p Pattern) String() string { return p.text }

func (p Pattern) key(queue string) interestKey { return interestKey{p.kind, p.text, queue} }

// Prefix returns the bytes with which all topics of p begin.
func (p Pattern) Prefix() string { return p.parts[0] }

// HasWildcard reports whether p contains a wildcard, and so can match more than one topic.
func (p Pattern) HasWildcard() bool { return len(p.parts) > 1 || p.wild != "" }

// matches reports whether p matches topic. It needs no backtracking, because the earliest match of
// each part leaves the most text for the following parts.
func (p Pattern) matches(topic string) bool {
	rest, ok := strings.CutPrefix(topic, p.Prefix())
	if !ok || !p.HasWildcard() {
		return ok && rest == ""
	}
	if p.kind == Glob {
		return glob.Match(p.wild, rest)
	}
	last := len(p.parts) - 1
	for _, part := range p.parts[1:last] {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(rest, p.parts[last])
}

// redisEventChannels are the prefixes of the channels on which Redis itself reports changes of keys.
var redisEventChannels = []string{"__keyspace@", "__keyevent@", "__redis__:invalidate"}

// CheckSubscribable returns an error if a subscriber of p would wait for messages that never come. It
// is meant for new subscriptions: other members may run a release that has accepted such a pattern.
func (p Pattern) CheckSubscribable() error {
	literalBytes := 0
	for _, part := range p.parts {
		literalBytes += len(part)
	}
	if literalBytes > topicBytesMax {
		return replica.Invalid("pattern", "matches only names of %d bytes or more, but a topic has at most %d",
			literalBytes, topicBytesMax)
	}
	for _, channel := range redisEventChannels {
		// Redis' manual suggests the pattern "__key*__:*".
		isAbbreviated := p.HasWildcard() && strings.HasPrefix(p.Prefix(), "__key") && strings.HasPrefix(channel, p.Prefix())
		if isAbbreviated || strings.HasPrefix(p.Prefix(), channel) {
			return replica.Invalid("pattern",
				"asks for Redis' notifications about keys, which ringd does not send: keep the data in a bucket type with a change feed (docs/feeds.md), or publish to a channel of your own with each write")
		}
	}
	return nil
}
