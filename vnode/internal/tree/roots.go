package tree

import (
	"encoding/binary"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// roots holds the root hash and key count of each tree. They are stored in the same batch as the
// objects. So after a crash the vnode can begin an anti-entropy session without reading all
// objects, and a later scan can tell whether a record is missing.
type roots struct {
	classes []root
	// isDoubted says that the roots' hashes are invalid, and that their key counts may be too low.
	isDoubted bool
	// isUncounted says that the key counts may be too low: they omit the keys written before the
	// vnode began to store counts.
	isUncounted bool
}

// root is the root hash of a tree (the XOR of its leaf hashes), and the number of keys in the tree.
type root struct {
	sum   uint64
	count int64
}

func (rs *roots) of(class int) *root {
	for len(rs.classes) <= class {
		rs.classes = append(rs.classes, root{})
	}
	return &rs.classes[class]
}

func (r *root) add(change root) {
	r.sum ^= change.sum
	r.count += change.count
}

// total returns the XOR of all trees' root hashes, and the sum of their key counts.
func (rs *roots) total() (all root) {
	for _, r := range rs.classes {
		all.add(r)
	}
	return all
}

// hashes returns the root hash of each tree that has keys, ordered by class. A class is the keys with
// the same replication factor, and has one tree.
func (rs *roots) hashes() []replica.Root {
	var hashes []replica.Root
	for class, r := range rs.classes {
		if r.sum != 0 {
			hashes = append(hashes, replica.Root{Class: class, Hash: r.sum})
		}
	}
	return hashes
}

// Roots returns the root hash of each tree that has keys. If the objects have to be scanned first,
// it returns an error that tells the requester to ask again.
func (t *Trees) Roots() ([]replica.Root, error) {
	sp := t.sparse
	if sp == nil {
		tr, err := t.ensureHashes()
		if err != nil {
			return nil, err
		}
		return tr.roots(), nil
	}
	if err := t.scanUntil(func() bool { return !sp.roots.isDoubted }, nil, t.pages(1)); err != nil {
		return nil, t.retryOnLoss(err) // no anti-entropy session has begun, so none has to be aborted
	}
	return sp.roots.hashes(), nil
}

// TouchRoots makes the next ExecutorState.SaveRoots store the root hashes. Call it only if IsSparse reports true.
func (t *Trees) TouchRoots() {
	if !t.sparse.isUnsaved {
		t.sparse.isUnsaved = true
		t.group.unsaved = append(t.group.unsaved, t)
	}
}

// StoreRootsWithSeen makes the open batch store the roots, because it stores a version vector.
// Otherwise a disk could lose some batches with their objects and roots, and keep a later vector
// that covers these objects. No scan could tell that from their deletion.
func (t *Trees) StoreRootsWithSeen() {
	t.isSeenSaved = true
	if t.sparse != nil && t.sparse.isMarked {
		t.TouchRoots()
	}
}

// SaveRoots writes the roots that have changed into the open batch, and the checkpoints that are due.
func (g *ExecutorState) SaveRoots() {
	for _, t := range g.unsaved {
		sp := t.sparse
		if sp == nil || !sp.isUnsaved {
			continue
		}
		if !sp.isMarked {
			t.batch.Set(t.key(sparseRecord), []byte{records.Version})
		}
		sp.isMarked = true
		sp.isUnsaved = false
		g.encoded = sp.roots.append(g.encoded[:0])
		if t.isSeenSaved {
			// Not in the journal, whose entries count only with a placeholder from an earlier batch.
			t.batch.Set(t.key(rootsRecord), t.batch.Copy(g.encoded))
		} else {
			t.batch.SetOften(t.key(rootsRecord), g.encoded)
		}
		t.isSeenSaved = false
		t.checkpointIfDue()
	}
	g.unsaved = g.unsaved[:0]
}

// MarkDoubted writes to b that a partition's Merkle trees are incomplete, and must be recomputed
// from the objects. Use it when the stored root hashes are lost, and only while the partition's
// vnode is not running.
func MarkDoubted(b *storage.Batch, id ring.PartitionID) {
	b.Set(records.PartitionKey(id, sparseRecord), []byte{records.Version})
	b.Set(records.PartitionKey(id, rootsRecord), (&roots{isDoubted: true}).append(nil))
}

// removeRoots deletes the records that mark the trees as sparse. The trees must be empty.
func (t *Trees) removeRoots() {
	t.batch.Delete(t.key(sparseRecord))
	t.batch.Delete(t.key(rootsRecord))
}

// LoadRoots finds out whether the trees leave entries out (are sparse), and if so loads their root
// hashes. It may return a DataLossError.
//
// The trees are sparse if either sparseRecord or rootsRecord exists. The redundancy is deliberate:
// if a single record marked them, its loss would make the vnode assume that every key has an entry.
func (t *Trees) LoadRoots() error {
	_, isMarked, err := t.batch.Lookup(t.key(sparseRecord))
	if err != nil {
		return err
	}
	encoded, hasRoots, err := t.batch.Lookup(t.key(rootsRecord))
	if err != nil || (!isMarked && !hasRoots) {
		return err
	}
	sp := &sparseState{isMarked: isMarked}
	t.sparse = sp
	if !isMarked || !hasRoots {
		// The disk has lost one of the two records, so it may have lost others too, such as Paxos votes.
		return &DataLossError{Detail: "a record of the Merkle trees is missing", MayLackVotes: true}
	}
	sp.roots, err = decodeRoots(encoded)
	if err != nil {
		return &DataLossError{Detail: "roots of the Merkle trees: " + err.Error()}
	}
	if t.isSeenSaved {
		t.TouchRoots()
	}
	return t.recoverHashes()
}

// The bits in the flags byte of the record that stores the root hashes.
const (
	rootsDoubted = 1 << iota
	rootsUncounted
)

const rootBytes = 1 + 8 + 8

// append encodes rs into b, which must be empty. The record leaves out empty trees.
//
//	        +--------------+------------+-------+----------+
//	record  | version (1B) | flags (1B) | trees | CRC (4B) |
//	        +--------------+------------+-------+----------+
//	        +------------+----------------+----------------+
//	tree    | class (1B) | root hash (8B) | key count (8B) |
//	        +------------+----------------+----------------+
func (rs *roots) append(b []byte) []byte {
	var flags byte
	if rs.isDoubted {
		flags |= rootsDoubted
	}
	if rs.isUncounted {
		flags |= rootsUncounted
	}
	b = append(b, records.Version, flags)
	for class, r := range rs.classes {
		if r != (root{}) {
			b = binary.BigEndian.AppendUint64(append(b, byte(class)), r.sum)
			b = binary.BigEndian.AppendUint64(b, uint64(r.count))
		}
	}
	return records.Seal(b)
}

func decodeRoots(record []byte) (roots, error) {
	body, err := records.Unseal(record)
	if err != nil {
		return roots{}, err
	}
	if len(body)%rootBytes != 1 || body[0]&^(rootsDoubted|rootsUncounted) != 0 {
		return roots{}, causal.ErrMalformed
	}
	rs := roots{isDoubted: body[0]&rootsDoubted != 0, isUncounted: body[0]&rootsUncounted != 0}
	for body = body[1:]; len(body) > 0; body = body[rootBytes:] {
		*rs.of(int(body[0])) = root{binary.BigEndian.Uint64(body[1:]), int64(binary.BigEndian.Uint64(body[9:]))}
	}
	return rs, nil
}
