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
	IDs []string `json:"ids"`
}

// Inbox is an entity's memory of the messages that it has handled.
//
// Invariant: it has the id of every handled message that is still in its sender's outbox.
type Inbox []InboxEntry

// From returns the ids of the given sender.
func (in Inbox) From(s Sender) []string {
	for _, entry := range in {
		if entry.Sender == s {
			return entry.IDs
		}
	}
	return nil
}

// With returns the inbox with ids in place of the sender's present ones.
func (in Inbox) With(s Sender, ids []string) Inbox {
	in = slices.DeleteFunc(slices.Clone(in), func(entry InboxEntry) bool { return entry.Sender == s })
	if len(ids) == 0 {
		return in
	}
	return append(in, InboxEntry{s, ids})
}

// Without returns the inbox without the given ids of a sender.
func (in Inbox) Without(s Sender, ids []string) Inbox { return in.With(s, except(in.From(s), ids)) }

// Size returns about how many bytes the encoded inbox has.
func (in Inbox) Size() (bytes int) {
	const entryOverhead, idBytes = 40, 35
	for _, entry := range in {
		bytes += entryOverhead + len(entry.BucketType) + len(entry.From.String()) + idBytes*len(entry.IDs)
	}
	return bytes
}

// except returns the ids that are not in others.
func except(ids, others []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(others, id) })
}
