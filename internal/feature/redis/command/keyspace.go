package command

import (
	"time"

	"github.com/ringd/ringd/internal/feature/redis/value"
	"github.com/ringd/ringd/internal/format/redisdb"
)

// FirstWithOneTag is the lowest database number in which all keys are stored together, as if they
// shared one hash tag.
const FirstWithOneTag = redisdb.FirstWithOneTag

// A Key is a name in a database.
type Key struct {
	DB   int
	Name string
}

// An Entry is what a key holds. The zero value stands for a missing key.
type Entry struct {
	Value     value.Value // never an empty collection
	ExpiresAt int64       // the last millisecond of Unix time in which the key exists, or 0 for no expiry
}

// Expired reports whether the entry has expired at the given time.
func (e Entry) Expired(now time.Time) bool { return e.ExpiresAt != 0 && e.ExpiresAt < now.UnixMilli() }

func (e Entry) exists() bool { return e.Value != nil }

// A Change gives a key a new entry. The zero entry deletes the key.
type Change struct {
	Key
	Entry
}

// A Keyspace holds the keys on which commands are executed.
//
// If a method returns a [Refusal], that is the command's reply. Any other error, such as one that
// says that a key is not loaded, aborts the execution.
type Keyspace interface {
	// Get returns the entry of a key, or the zero entry if the key is missing or has expired.
	Get(key Key) (Entry, error)
	// Apply applies the changes of one command atomically. The keys are distinct, and each was passed
	// to Get before. changes lists exactly the keys whose WATCH must fail, which may include keys whose
	// entry is unchanged.
	Apply(changes []Change) error
}

// MemoryKeyspace is an in-memory [Keyspace]. It never expires keys.
type MemoryKeyspace map[Key]Entry

// Get implements [Keyspace].
func (m MemoryKeyspace) Get(key Key) (Entry, error) { return m[key], nil }

// Apply implements [Keyspace].
func (m MemoryKeyspace) Apply(changes []Change) error {
	for _, change := range changes {
		if change.exists() {
			m[change.Key] = change.Entry
		} else {
			delete(m, change.Key)
		}
	}
	return nil
}
