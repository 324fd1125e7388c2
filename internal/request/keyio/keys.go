package keyio

import (
	"context"

	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Member is what this package needs of the member that it runs in.
type Member interface {
	checks.Member
	// Get reads a key.
	Get(ctx context.Context, g replica.Get) (quorum.Result, error)
	// Write carries out a write and waits for its outcome.
	Write(ctx context.Context, w replica.Write) (quorum.Result, error)
	// Parts reads one page of a CRDT's stored parts, such as the elements of a set.
	Parts(ctx context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error)
}

// KeyAccessor creates one member's handles for stored keys: a [PlainKey] for a read-modify-write,
// or a [CRDTPager] for reading a CRDT's parts. It is safe for concurrent use.
type KeyAccessor struct {
	member Member
	check  *checks.Checker
}

// New returns the KeyAccessor of the member m.
func New(m Member) *KeyAccessor { return &KeyAccessor{member: m, check: checks.New(m)} }

// RemembersRequest reports whether o shows that the request with the given id was applied: either a
// sibling was written under id, or id is listed in o.Spent.
func RemembersRequest(o causal.Object, id causal.RequestID) bool {
	_, isThere := o.HasRequest(id)
	return isThere || o.IsSpent(id)
}

// RemovalsPerWrite is how many elements or fields of a CRDT are removed with one write.
const RemovalsPerWrite = 100
