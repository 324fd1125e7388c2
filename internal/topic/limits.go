package topic

import (
	"time"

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

// limits divides Config.Bytes.
type limits struct {
	// waitingBytes bounds the messages in all mailboxes, and mailboxBytes those in one.
	waitingBytes, mailboxBytes int
	// interestBytes bounds the interests of all members. New ones are refused at half of it, because other members
	// admit subscriptions at the same time, and may have more memory.
	interestBytes int
	subscriptions int
}

func limitsFor(bytes int) limits {
	return limits{waitingBytes: bytes / 2, mailboxBytes: min(bytes/8, 32<<20), interestBytes: bytes / 2, subscriptions: bytes / (8 << 10)}
}

func overloaded(format string, args ...any) error {
	e := replica.Errorf(replica.KindOverloaded, format, args...)
	e.RetryAfter = time.Second
	return e
}
