package tree

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Entry says whether a Merkle tree includes a key, and with which object digest. The zero value
// stands for an excluded key.
type Entry struct {
	Counts  bool
	Version uint64 // the causal.Object.Digest of the key's object
	// IsLive says that the object has a value. The tree's hashes always include such a key, even if
	// it has no entry on disk.
	IsLive bool
}

// Live returns the Entry of an object that has a value.
func Live(version uint64) Entry { return Entry{true, version, true} }

// share returns what a key with the given hash contributes to the hash sum and the key count of its tree.
func (e Entry) share(hash uint64) root {
	if !e.Counts {
		return root{}
	}
	return root{entryHash(hash, e.Version), 1}
}

// entryHash mixes the hash of a key with its object's digest, so that an XOR of such hashes changes
// if two keys swap digests.
func entryHash(key, version uint64) uint64 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], key)
	binary.BigEndian.PutUint64(b[8:], version)
	return xxhash.Sum64(b[:])
}

// Counted returns whether the Merkle tree for the given replication class now includes k, and with
// which digest. The argument o is k's stored object.
func (t *Trees) Counted(class int, k replica.Key, o causal.Object) (e Entry, err error) {
	if o.Live() {
		return Live(o.Digest()), nil
	}
	if len(o.Context) > 0 {
		// The tree may or may not include a deleted key. It includes the key exactly if a tree entry is stored for it.
		e.Version, e.Counts, err = t.entry(class, k)
	}
	return e, err
}

// Change replaces k's Entry in the Merkle tree for the given replication class. It updates the
// tree's hashes and, if necessary, the entry on disk.
func (t *Trees) Change(class int, k replica.Key, before, after Entry) {
	if before == after || (!before.Counts && !after.Counts) {
		return
	}
	leaf, hash := t.leafOf(k)
	at := t.leafID(class, leaf)
	switch {
	case after.Counts && (!after.IsLive || t.keepsEntries(at) || t.view.IsIncrement(k)):
		t.setEntry(class, leaf, k, after)
	case before.IsLive && !after.Counts && t.sparse != nil && t.sparse.unlisted == bucketOf(k):
		// There is no entry to delete: PrepareDrop has found that this bucket has none.
	case !after.Counts || (before.Counts && !before.IsLive):
		// Delete any stored tree entry. The tree includes a deleted key exactly if the key has an
		// entry, so a leftover one would wrongly put the key into the tree once it is deleted.
		t.batch.Delete(t.entryKey(class, leaf, k))
	}
	old, next := before.share(hash), after.share(hash)
	change := root{old.sum ^ next.sum, next.count - old.count}
	if t.hashes != nil {
		t.hashes.ofClass(class)[leaf] ^= change.sum
	}
	sp := t.sparse
	if sp == nil {
		t.outdateSavedHashes()
		return
	}
	sp.roots.of(class).add(change)
	t.TouchRoots()
	if sp.scan != nil && sp.scan.hasPassed(t.batch.ID, k) {
		sp.scan.add(class, leaf, change)
	}
	t.logChange(class, k, hash, change.sum)
}

// Remove takes a deleted key out of the Merkle tree for the given replication class, regardless of
// the object digest in the key's entry.
func (t *Trees) Remove(class int, k replica.Key) error {
	version, found, err := t.entry(class, k)
	if err == nil {
		t.Change(class, k, Entry{Counts: found, Version: version}, Entry{})
	}
	return err
}

// RemoveCorrupt is like Remove, for a key whose record is corrupt.
func (t *Trees) RemoveCorrupt(class int, k replica.Key) error {
	if t.sparse == nil {
		return t.Remove(class, k)
	}
	// The key can't be XORed out of the hashes, because its digest was in the corrupt record.
	// Invalidate the hashes, so that they are recomputed.
	leaf, _ := t.leafOf(k)
	t.batch.Delete(t.entryKey(class, leaf, k))
	t.sparse.roots.of(class).count--
	t.Invalidate()
	return nil
}

// appendKey appends the key of k's entry to dst.
func (t *Trees) appendKey(dst []byte, class int, leaf uint32, k replica.Key) []byte {
	return storage.AppendTreeKey(dst, uint32(t.batch.ID), uint8(class), leaf, []byte(k.Type),
		[]byte(k.Bucket), []byte(k.Key))
}

// entryKey returns the key of k's entry, usually without an allocation. The caller should not keep
// it for longer than the open batch.
func (t *Trees) entryKey(class int, leaf uint32, k replica.Key) []byte {
	var space [128]byte // enough for most keys
	return t.batch.Copy(t.appendKey(space[:0], class, leaf, k))
}

// setEntry stores k's tree entry without updating the tree's hashes.
//
//	+--------------+--------------------------+
//	| version (1B) | the object's digest (8B) |
//	+--------------+--------------------------+
func (t *Trees) setEntry(class int, leaf uint32, k replica.Key, e Entry) {
	if e.IsLive && t.sparse != nil {
		t.sparse.unlisted = replica.Key{}
	}
	t.batch.Set(t.entryKey(class, leaf, k), t.batch.Copy(records.EncodeNumber(e.Version)))
}

// PrefetchEntry prefetches the stored tree entry of k.
func (t *Trees) PrefetchEntry(class int, k replica.Key) {
	t.batch.Prefetch(t.entryKey(class, t.Leaf(k), k))
}

// entry returns the object digest in the stored tree entry of k.
func (t *Trees) entry(class int, k replica.Key) (version uint64, found bool, err error) {
	leaf, _ := t.leafOf(k)
	encoded, found, err := t.batch.Lookup(t.appendKey(nil, class, leaf, k))
	if found {
		version, err = decodeVersion(encoded)
	}
	return version, found, err
}

func decodeVersion(record []byte) (uint64, error) {
	if len(record) != 1+8 || record[0] != records.Version {
		return 0, fmt.Errorf("decoding Merkle tree entry (%d bytes): %w", len(record), causal.ErrMalformed)
	}
	return binary.BigEndian.Uint64(record[1:]), nil
}

// scanEntries calls yield for the tree entries in a range of the engine's keys, in order, until yield returns false.
func (t *Trees) scanEntries(lower, upper []byte, yield func(k replica.Key, leaf uint32, version uint64) bool) error {
	var bad error
	err := t.batch.Scan(lower, upper, func(key, value []byte) bool {
		parsed, _, leaf, err := storage.ParseTreeKey(key)
		var version uint64
		if err == nil {
			version, err = decodeVersion(value)
		}
		bad = err
		return err == nil && yield(records.KeyOf(parsed), leaf, version)
	})
	return cmp.Or(err, bad)
}

// hashEntries calls add with the hash of every entry in a range of leaves.
func (t *Trees) hashEntries(class int, r replica.LeafRange, add func(leaf uint32, hash uint64)) error {
	lower, upper := storage.TreeRange(uint32(t.batch.ID), uint8(class), r.From, r.To)
	isInside := true
	err := t.scanEntries(lower, upper, func(k replica.Key, leaf uint32, version uint64) bool {
		if isInside = leaf < t.leaves(); isInside {
			_, hash := t.leafOf(k)
			add(leaf, entryHash(hash, version))
		}
		return isInside
	})
	if err == nil && !isInside {
		err = storage.ErrKey
	}
	return err
}
