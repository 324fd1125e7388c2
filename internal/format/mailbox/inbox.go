package mailbox

import "slices"

// InboxBytesMax is the size at which an inbox takes no further messages, until it has forgotten
// some. That is about 500 senders with short keys.
const InboxBytesMax = 64 << 10

// Sender says where the record of a sending entity is stored.
type Sender struct {
	BucketType string  `json:"bucket_type"`
	From       Address `json:"from"`
}

// InboxEntry has the ids of the messages that an entity has handled for one sender.
type InboxEntry struct {
	Sender
	IDs []string `json:"ids,omitempty"`
	// Begun is the id of a further message whose handler has begun, and has stored no outcome.
	Begun   string  `json:"begun,omitempty"`
	Attempt Attempt `json:"attempt,omitzero"`
}

// Attempt says that the handler of a message or a timer has begun. It is stored before the handler
// runs, and removed with its outcome. So a stored attempt is either in progress, or has lost its member.
type Attempt struct {
	// Count is the number of attempts in a row that have stored no outcome, including this one.
	Count int `json:"count"`
	// Host identifies the process that has begun the attempt.
	Host uint64 `json:"host"`
	// Began is when this attempt began, and RetryAt is when the next one may. Both are in Unix
	// milliseconds.
	Began   int64 `json:"began"`
	RetryAt int64 `json:"retry_at"`
}

// Inbox is an entity's memory of the messages that it has handled.
//
// Invariant: it has the id of every handled message that is still in its sender's outbox.
type Inbox []InboxEntry

// From returns the entry of the given sender, which may be empty.
func (in Inbox) From(s Sender) InboxEntry {
	for _, entry := range in {
		if entry.Sender == s {
			return entry
		}
	}
	return InboxEntry{Sender: s}
}

// With returns the inbox with the given entry in place of its sender's present one.
func (in Inbox) With(entry InboxEntry) Inbox {
	in = slices.DeleteFunc(slices.Clone(in), func(old InboxEntry) bool { return old.Sender == entry.Sender })
	if len(entry.IDs) == 0 && entry.Begun == "" {
		return in
	}
	return append(in, entry)
}

// Without returns the inbox without anything about the given messages of a sender.
func (in Inbox) Without(s Sender, ids []string) Inbox {
	entry := in.From(s)
	entry.IDs = except(entry.IDs, ids)
	if slices.Contains(ids, entry.Begun) {
		entry = InboxEntry{Sender: s, IDs: entry.IDs}
	}
	return in.With(entry)
}

// Size returns about how many bytes the encoded inbox has.
func (in Inbox) Size() (bytes int) {
	const entryOverhead, idBytes, attemptBytes = 40, 35, 140
	for _, entry := range in {
		bytes += entryOverhead + len(entry.BucketType) + len(entry.From.String()) + idBytes*len(entry.IDs)
		if entry.Begun != "" {
			bytes += attemptBytes
		}
	}
	return bytes
}

// except returns the ids that are not in others.
func except(ids, others []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(others, id) })
}
