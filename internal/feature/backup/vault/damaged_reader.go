package vault

import (
	"context"
	"io"
)

// damagedReader is like a partReader, but returns zeros in place of each missing or corrupt extent. It
// verifies an extent before it returns any of it, because another object in its place would decrypt too.
type damagedReader struct {
	ctx      context.Context
	vault    *Vault
	manifest *Manifest
	pace     ThrottleFunc
	rest     []partRef // the extents that are not opened yet
	current  io.Reader // nil between extents
}

// openDamaged returns a function that opens a damagedReader of the given extents of backup m.
func (v *Vault) openDamaged(ctx context.Context, m *Manifest, extents []partRef, pace ThrottleFunc) func() io.Reader {
	return func() io.Reader { return &damagedReader{ctx: ctx, vault: v, manifest: m, pace: pace, rest: extents} }
}

func (r *damagedReader) Read(p []byte) (int, error) {
	for {
		if r.current == nil {
			if err := r.openNext(); err != nil {
				return 0, err
			}
		}
		n, err := r.current.Read(p)
		if err != io.EOF {
			return n, err
		}
		r.current = nil
	}
}

func (r *damagedReader) openNext() error {
	if len(r.rest) == 0 {
		return io.EOF
	}
	next := r.rest[:1]
	switch err := r.vault.verifyParts(r.ctx, r.manifest.Cluster, next, r.pace); {
	case err == nil:
		r.current = r.vault.newExtentReader(r.ctx, r.manifest, next, 1, r.pace)
	case IsCorruption(err):
		r.current = io.LimitReader(zeros{}, next[0].Used)
	default:
		return err
	}
	r.rest = r.rest[1:]
	return nil
}

// zeros is an endless stream of zeros.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
