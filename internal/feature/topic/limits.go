package topic

import (
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
)

const (
	// MessagesMax bounds the messages of one request, and so the time for which it holds the hub's lock.
	MessagesMax = 4096
	// postsMax is the approximate limit on the separate deliveries that one publish request creates
	// when its messages are spread over queue subscribers. More would hold the lock too long, and fill
	// the memory before anyone can read.
	postsMax = 16 << 10
	// MessageBytesMax limits the size of a message. Several such messages fit into a subscriber's
	// buffer even on a member with minimal memory.
	MessageBytesMax = 1 << 20
	topicBytesMax   = 1 << 10
	// patternBytesMax limits the length of a subscription pattern. It fits the longest topic with every
	// byte escaped by a backslash.
	patternBytesMax = 2 * topicBytesMax
	starsMax        = 8
	queueBytesMax   = 64
)

// Check returns an error of KindInvalid if the messages can't be published to the topic.
func Check(topic []byte, messages ...[]byte) error {
	if len(topic) == 0 || len(topic) > topicBytesMax {
		return replica.Invalid("topic", "has %d bytes: use 1 to %d", len(topic), topicBytesMax)
	}
	if len(messages) == 0 || len(messages) > MessagesMax {
		return replica.Invalid("messages", "has %d entries: send 1 to %d", len(messages), MessagesMax)
	}
	for _, m := range messages {
		if len(m) > MessageBytesMax {
			return replica.Invalid("message",
				"has %d bytes, above the limit of %d: store it under a key, and publish the key",
				len(m), MessageBytesMax)
		}
	}
	return nil
}

func checkQueue(name string) error {
	if len(name) > queueBytesMax {
		return replica.Invalid("queue", "has %d bytes: use at most %d", len(name), queueBytesMax)
	}
	return nil
}

// limits holds the hub's memory limits, and the bounds derived from them.
type limits struct {
	// waiting tracks the memory of all queued messages. mailboxBytes limits the bytes queued for one
	// subscriber or member.
	waiting      *memory.Limit
	mailboxBytes int
	// interests tracks the memory for the subscribed patterns of all members:
	//   - Another member's pattern is accepted up to a total of interestBytes, even if this member's
	//     memory pool is full. Refusing it would break the link to that member.
	//   - A local pattern must fit in the pool, and is accepted only up to half of that total. This
	//     leaves room for other members, which accept subscriptions concurrently and may have more
	//     memory.
	interests     *memory.Limit
	interestBytes int
	subscriptions int
}

func limitsFor(all memory.Limits) limits {
	waiting, interests := all[memory.TopicMessages], all[memory.TopicPatterns]
	return limits{
		waiting: waiting, mailboxBytes: int(min(waiting.Most()/4, 32<<20)),
		interests: interests, interestBytes: int(interests.Most()), subscriptions: int(interests.Most() / (4 << 10)),
	}
}

func overloaded(format string, args ...any) error {
	e := replica.Errorf(replica.KindOverloaded, format, args...)
	e.RetryAfter = time.Second
	return e
}
