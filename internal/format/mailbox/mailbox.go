// Package mailbox defines the part of an entity's record that holds its messages: the outbox of a
// sender, and the inbox in which a receiver recognises duplicates. internal/feature/entity/DESIGN.md
// describes the protocol.
//
// No method changes an outbox or an inbox in place, so copies of a record may share them.
package mailbox

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// RecordVersion is the format of an entity's record while its mailbox has messages. Release 0.5 would
// drop them with its next write, but refuses to load this format.
const RecordVersion = 2

// Mailbox is embedded in the JSON record of a strict entity. All times are Unix milliseconds. They
// decide when something is tried, never whether a message takes effect.
type Mailbox struct {
	Outbox Outbox `json:"outbox,omitempty"`
	Inbox  Inbox  `json:"inbox,omitempty"`
	// ReviewAt is when the entity next prunes its inbox. It is 0 if the inbox was stored empty.
	ReviewAt int64 `json:"review_at,omitempty"`
	// Removed has the ids of messages that an operator has removed: see RemovalPatch.
	Removed map[string]bool `json:"removed,omitempty"`
}

// HasMessages reports whether the outbox or the inbox has an entry.
func (b Mailbox) HasMessages() bool { return len(b.Outbox)+len(b.Inbox) > 0 }

// Never is the result of DueAt for a mailbox that needs no wake-up.
const Never int64 = math.MaxInt64

// DueAt returns when the entity has to be woken up for its messages. Waiting ones don't count.
func (b Mailbox) DueAt() int64 {
	at := Never
	if len(b.Inbox) > 0 {
		at = b.ReviewAt
	}
	for _, m := range b.Outbox.Heads() {
		if !m.IsWaiting {
			at = min(at, m.RetryAt)
		}
	}
	return at
}

// RemovalPatch returns a merge patch of the record that removes a message from the outbox. A patch
// can't remove one element of an array, so it adds the id to Mailbox.Removed.
func RemovalPatch(id string) []byte {
	patch, _ := json.Marshal(Mailbox{Removed: map[string]bool{id: true}}) // can't fail
	return patch
}

// IsRemovalPatch reports whether patch is a result of RemovalPatch.
func IsRemovalPatch(patch []byte) bool { return removalPatch.Match(patch) }

var removalPatch = regexp.MustCompile(`^\{"removed":\{"[^"]{1,64}":true\}\}$`)

// ApplyRemovals takes the messages in b.Removed out of the outbox. Call it after decoding a record.
func (b *Mailbox) ApplyRemovals() {
	if b.Removed != nil {
		b.Outbox = b.Outbox.Without(slices.Collect(maps.Keys(b.Removed)))
		b.Removed = nil
	}
}

// MergedWith returns b with the entries that only a later mailbox of the same entity has.
func (b Mailbox) MergedWith(later Mailbox) Mailbox {
	b.Outbox = slices.Concat(b.Outbox, later.Outbox.Without(b.Outbox.IDs()))
	for _, entry := range later.Inbox {
		known := b.Inbox.From(entry.Sender).IDs
		entry.IDs = slices.Concat(known, except(entry.IDs, known))
		b.Inbox = b.Inbox.With(entry)
	}
	return b
}

// Address names an entity. Its text is the service, a slash, and the percent-encoded key, because
// a key may have bytes that a JSON string can't hold.
type Address struct{ Service, Key string }

func (a Address) String() string { return a.Service + "/" + url.QueryEscape(a.Key) }

// MarshalText implements encoding.TextMarshaler.
func (a Address) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Address) UnmarshalText(text []byte) error {
	service, escaped, _ := strings.Cut(string(text), "/")
	key, err := url.QueryUnescape(escaped)
	if err != nil || service == "" || key == "" {
		return fmt.Errorf("%.100q is not the address of an entity", text)
	}
	*a = Address{service, key}
	return nil
}
