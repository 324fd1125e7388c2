package tree

import (
	"encoding/binary"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// leafHashes has a hash for each leaf of a vnode's Merkle trees. The hash of a range of leaves
// is the XOR of the leaves' hashes.
//
// Invariant: the hashes match the stored keys, including the changes in the open batch.
type leafHashes struct {
	leaves  uint32
	byClass map[int][]uint64
}

func (t *Trees) newHashes() *leafHashes {
	return &leafHashes{leaves: t.leaves(), byClass: make(map[int][]uint64)}
}

// ofClass returns the leaf hashes of the Merkle tree for the given replication class.
func (tr *leafHashes) ofClass(class int) []uint64 {
	hashes, ok := tr.byClass[class]
	if !ok {
		hashes = make([]uint64, tr.leaves)
		tr.byClass[class] = hashes
	}
	return hashes
}

// leaf returns the hash of the given leaf.
func (tr *leafHashes) leaf(class int, leaf uint32) uint64 {
	return tr.sum(class, replica.LeafRange{From: leaf, To: leaf + 1})
}

// sum returns the XOR of the hashes of the leaves in r.
func (tr *leafHashes) sum(class int, r replica.LeafRange) uint64 {
	hashes := tr.byClass[class]
	var sum uint64
	for i := r.From; i < r.To && int(i) < len(hashes); i++ {
		sum ^= hashes[i]
	}
	return sum
}

// roots returns the root hash of each tree that has keys, ordered by replication class.
func (tr *leafHashes) roots() []replica.Root {
	var roots []replica.Root
	for class := range tr.byClass {
		if sum := tr.sum(class, replica.LeafRange{To: tr.leaves}); sum != 0 {
			roots = append(roots, replica.Root{Class: class, Hash: sum})
		}
	}
	slices.SortFunc(roots, func(a, b replica.Root) int { return a.Class - b.Class })
	return roots
}

// Hashes returns the hashes of the leaf ranges that an anti-entropy session asks for. If the
// objects have to be scanned first, it returns an error that tells the requester to ask again.
func (t *Trees) Hashes(m replica.Hashes) (answer replica.HashesAnswer, _ error) {
	tr, err := t.ensureHashes()
	if err != nil {
		return answer, err
	}
	for _, r := range m.Ranges {
		if err := t.checkRange("ranges", r); err != nil {
			return answer, err
		}
		for from := r.From; from < r.To; from += r.Part() {
			answer.Hashes = append(answer.Hashes, tr.sum(m.Class, replica.LeafRange{
				From: from,
				To:   min(r.To, from+r.Part()),
			}))
		}
	}
	return answer, nil
}

// LacksDenseHashes reports whether the leaf hashes still have to be computed from the stored per-key
// entries, before anti-entropy can run. It is always false for sparse trees, which lack such
// entries.
func (t *Trees) LacksDenseHashes() bool { return t.sparse == nil && t.hashes == nil }

// ComputeDenseHashes computes the leaf hashes from the tree entries, if LacksDenseHashes reports true.
func (t *Trees) ComputeDenseHashes() (err error) {
	if t.LacksDenseHashes() {
		_, err = t.ensureHashes()
	}
	return err
}

// ensureHashes returns the leaf hashes, and computes them on first use from the trees' per-key
// entries. Trees without such entries (sparse trees) need a scan of the objects: each call scans
// one page, and returns an error until the scan is done.
func (t *Trees) ensureHashes() (*leafHashes, error) {
	if t.hashes != nil {
		return t.hashes, nil
	}
	if t.sparse != nil {
		err := t.scanForSession(func() bool { return t.hashes != nil }, nil)
		return t.hashes, err
	}
	tr := t.newHashes()
	for class := 1; class <= t.view.ClassesStored(); class++ {
		if err := t.hashEntries(class, replica.LeafRange{To: tr.leaves}, func(leaf uint32, hash uint64) {
			tr.ofClass(class)[leaf] ^= hash
		}); err != nil && !records.IsFetching(err) {
			return nil, err
		}
	}
	if err := t.batch.Reads.Check(); err != nil {
		return nil, err
	}
	t.hashes = tr
	return tr, nil
}

// encode returns the record of the leaf hashes:
//
//	        +--------------+-----------------------+-------+----------+
//	record  | version (1B) | number of leaves (4B) | trees | CRC (4B) |
//	        +--------------+-----------------------+-------+----------+
//	        +------------+-----------------------+
//	tree    | class (1B) | leaf hashes (8B each) |
//	        +------------+-----------------------+
func (tr *leafHashes) encode(classes int) []byte {
	b := binary.BigEndian.AppendUint32([]byte{records.Version}, tr.leaves)
	b = slices.Grow(b, len(tr.byClass)*(1+8*int(tr.leaves)))
	for class := 1; class <= classes; class++ {
		hashes, ok := tr.byClass[class]
		if !ok {
			continue
		}
		b = append(b, byte(class))
		for _, sum := range hashes {
			b = binary.BigEndian.AppendUint64(b, sum)
		}
	}
	return records.Seal(b)
}

// decodeHashes decodes the leaf hashes that leafHashes.encode wrote. It returns nil if the record is
// corrupt, or has a different number of leaves.
func decodeHashes(record []byte, leaves uint32) *leafHashes {
	body, err := records.Unseal(record)
	classBytes := 1 + 8*int(leaves)
	if err != nil || len(body) < 4 || (len(body)-4)%classBytes != 0 || binary.BigEndian.Uint32(body) != leaves {
		return nil
	}
	tr := &leafHashes{leaves: leaves, byClass: make(map[int][]uint64)}
	for body = body[4:]; len(body) > 0; body = body[classBytes:] {
		hashes := tr.ofClass(int(body[0]))
		for i := range hashes {
			hashes[i] = binary.BigEndian.Uint64(body[1+8*i:])
		}
	}
	return tr
}
