package replica

import (
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// Shown returns o as a client would see it at the given time, in Unix milliseconds: see
// [causal.Fold].
func (t BucketType) Shown(o causal.Object, now int64) causal.Object {
	return causal.Fold(o, causal.FoldOptions{LastWriteWins: t.LastWriteWins, Part: t.Data.Kind != crdt.None, Now: now})
}

// sweptExpiry is the expiry time of the tombstones that replace expired values. It is far in the
// past, so a read never shows them. Otherwise such a tombstone would appear as a sibling of a
// concurrent put.
const sweptExpiry = 1

// Sweep returns the write that deletes the key k after one owner has found all its values expired.
// The argument seen is the key's context at that owner.
func (t BucketType) Sweep(k Key, seen causal.Vector) Write {
	if t.Linearizable {
		// The leader of a strict key deletes an expired value with the next write, so a write that changes
		// nothing is enough.
		return Write{Key: k, Confirm: true}
	}
	// Delete only if a majority of the owners confirms that the key has no siblings besides the
	// expired ones. Otherwise the deletion could change what clients see: it could reveal a hidden
	// sibling, alter a CRDT's merged value, or, with last_write_wins, replace a newer value.
	return Write{
		Key: k, Delete: true, Change: t.Data.Removal(k), Context: causal.Context{Seen: seen}, Expiry: sweptExpiry,
		IfMatch: true, Options: Options{PR: Quorum},
	}
}

// SweepSibling returns the write that deletes one sibling of k that no read shows, and leaves the others.
// With last-write-wins, its tombstone loses against all other siblings.
func SweepSibling(k Key, hidden causal.Dot) Write {
	return Write{Key: k, Delete: true, Context: causal.Context{Own: causal.Vector{causal.Entry(hidden)}}, Expiry: sweptExpiry}
}

// IsSweep reports whether w is a deletion that [BucketType.Sweep] or [SweepSibling] returned.
func (w *Write) IsSweep() bool { return w.Delete && w.Expiry == sweptExpiry }

// IsSiblingSweep reports whether w is a deletion that [SweepSibling] returned.
func (w *Write) IsSiblingSweep() bool { return w.IsSweep() && len(w.Context.Own) > 0 }
