// Package idreuse notices when one run of a handler gives two different writes of the same target
// the same request id. The cluster would take the second write for a retry, and acknowledge it
// without applying it. Only the run can tell the two cases apart: a later run may well differ.
package idreuse

import (
	"bytes"
	"context"
	"crypto/sha256"
	"maps"
	"sync"
)

// timeBytes is the length of the time at the start of a request id.
const timeBytes = 6

// Guard remembers the writes of one run of a handler. It is safe for concurrent use.
type Guard struct {
	mu struct {
		sync.Mutex
		call    [16]byte
		digests map[idAndTarget][sha256.Size]byte
	}
}

type idAndTarget struct {
	id     [16]byte
	target string
}

type guardKey struct{}

// Watch returns the context for one run of a handler, whose call has the given request id.
func Watch(ctx context.Context, call [16]byte) context.Context {
	g := new(Guard)
	g.mu.call = call
	return context.WithValue(ctx, guardKey{}, g)
}

// SetID replaces the id that Watch got for ctx. It is for a handler that gets its id while it runs.
func SetID(ctx context.Context, call [16]byte) {
	g := ctx.Value(guardKey{}).(*Guard)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.call = call
}

// For returns the guard of a write with the given id. It returns nil unless ctx comes from Watch, and
// the id may be that of the call or derived from it.
func For(ctx context.Context, id [16]byte) *Guard {
	g, ok := ctx.Value(guardKey{}).(*Guard)
	if !ok {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !bytes.Equal(id[:timeBytes], g.mu.call[:timeBytes]) {
		return nil
	}
	return g
}

// Claim records a write, which effects describes for each of its targets. It reports false if
// another write has used the id for one of these targets. Call undo if the write fails.
func (g *Guard) Claim(id [16]byte, effects map[string][]byte) (undo func(), ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	added := make(map[idAndTarget][sha256.Size]byte)
	for target, effect := range effects {
		u := idAndTarget{id, target}
		digest := sha256.Sum256(effect)
		earlier, isUsed := g.mu.digests[u]
		if !isUsed {
			added[u] = digest
		} else if earlier != digest {
			return nil, false
		}
	}
	if g.mu.digests == nil {
		g.mu.digests = make(map[idAndTarget][sha256.Size]byte)
	}
	maps.Copy(g.mu.digests, added)
	return func() { g.forget(added) }, true
}

func (g *Guard) forget(uses map[idAndTarget][sha256.Size]byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for u := range uses {
		delete(g.mu.digests, u)
	}
}
