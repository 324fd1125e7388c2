package client

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// firstReadsBytesMax bounds a firstReads. It allows for some 20,000 removals.
const firstReadsBytesMax = 4 << 20

// firstReads keeps what Bucket.pin has made of the updates that a program may retry with their request
// ids. A retry that read the contexts again would undo the changes made since the first try. It is safe
// for concurrent use.
type firstReads struct {
	mu struct {
		sync.Mutex
		changes map[updateHash][]*ringdv1.Change
		order   []updateHash // oldest first
		bytes   int
	}
}

// updateHash identifies the tries of one update.
type updateHash [sha256.Size]byte

// hashUpdate returns the hash of u with the given changes, which are those before Bucket.pin.
func hashUpdate(u *updateOp, changes []*ringdv1.Change) updateHash {
	text := fmt.Appendf(nil, "%x %q %q %q", u.id[:], u.key.bucketType, u.key.bucket, u.key.key)
	return sha256.Sum256(appendMessage(text, &ringdv1.UpdateRequest{Changes: changes}))
}

func (f *firstReads) find(h updateHash) ([]*ringdv1.Change, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	changes, ok := f.mu.changes[h]
	return changes, ok
}

// keep remembers the changes of an update, unless it has those of an earlier try.
func (f *firstReads) keep(h updateHash, changes []*ringdv1.Change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.mu.changes[h]; ok {
		return
	}
	if f.mu.changes == nil {
		f.mu.changes = make(map[updateHash][]*ringdv1.Change)
	}
	f.mu.changes[h] = changes
	f.mu.order = append(f.mu.order, h)
	f.mu.bytes += keptBytes(changes)
	for f.mu.bytes > firstReadsBytesMax && len(f.mu.order) > 1 {
		oldest := f.mu.order[0]
		f.mu.order = f.mu.order[1:]
		f.mu.bytes -= keptBytes(f.mu.changes[oldest])
		delete(f.mu.changes, oldest)
	}
}

func keptBytes(changes []*ringdv1.Change) int {
	const overhead = 100 // of the entry, and of each change
	return (1+len(changes))*overhead + proto.Size(&ringdv1.UpdateRequest{Changes: changes})
}
