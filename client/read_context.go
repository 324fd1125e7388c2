package client

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// readContext reads a key from a quorum of its owners, and returns the causal context that a write
// needs to replace the values found. The context is empty if the owners have no record of the key.
// The settings s are those of the write.
//
// The client has to know the context before the first attempt of the write. If the owners looked it up
// themselves, an attempt that arrives late would also replace what was written in the meantime.
func (b *Bucket) readContext(ctx context.Context, key string, s *writeSettings) (Context, error) {
	g := b.readContextOp(key, s)
	r, err := b.c.do(ctx, g)
	return g.contextFrom(r, err)
}

func (b *Bucket) readContextOp(key string, s *writeSettings) *getOp {
	return b.get(key, []GetOption{Head(), R(Quorum), getOption(func(g *getOp) { g.sloppy = s.sloppyForRead() })})
}

// contextFrom returns the context that a read returned, even if the key has no value.
func (g *getOp) contextFrom(r *ringdv1.PipelineResponse, err error) (Context, error) {
	if err != nil {
		return nil, err
	}
	return r.GetGet().GetContext(), nil
}

// contextToReplace returns the context for a write that replaces whatever a read with the context c has
// found. That is nil if the read has shown the key to be strict, because c would be a condition.
func (b *Bucket) contextToReplace(c Context) Context {
	if b.c.typeState(b.bucketType).isStrict() {
		return nil
	}
	return c
}
