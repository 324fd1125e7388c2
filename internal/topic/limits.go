package topic

import (
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
)

const (
	// MessagesMax bounds the messages of one request, and so the time for which it holds the hub's lock.
	MessagesMax = 4096
	// postsMax is about how many items a request may add to mailboxes for the sake of queues. More would hold the lock for long,
	// and fill the memory before anybody can read.
	postsMax = 16 << 10
	// MessageBytesMax lets several messages fit into a mailbox of the smallest member.
	MessageBytesMax = 1 << 20
	topicBytesMax   = 1 << 10
	// patternBytesMax has room for a topic with a backslash before each byte.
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
		return replica.Invalid("messages", "are %d: send 1 to %d", len(messages), MessagesMax)
	}
	for _, m := range messages {
		if len(m) > MessageBytesMax {
			return replica.Invalid("message", "has %d bytes, above the limit of %d: store it under a key, and publish the key", len(m), MessageBytesMax)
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

// limits are the hub's limits of memory, and the bounds that follow from them.
type limits struct {
	// waiting counts the messages in all mailboxes, and mailboxBytes bounds those in one.
	waiting      *memory.Limit
	mailboxBytes int
	// interests counts the interests of all members, up to interestBytes. New ones are refused at half of that, because
	// other members admit subscriptions at the same time, and may have more memory. Only new ones need room in the
	// member's pool: to refuse another member's interest would break its link.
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
