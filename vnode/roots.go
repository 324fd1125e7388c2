package vnode

import (
	"encoding/binary"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// roots sum up what sparse trees count. They are stored in the batch of the objects. So after a crash the vnode can
// begin an exchange without a scan, and a scan can still tell whether a record is missing.
type roots struct {
	classes []root
	// isDoubted says that the sums mean nothing, and that the counts may be too low.
	isDoubted bool
	// isUncounted says that the counts leave out the keys from the time when the trees were dense.
	isUncounted bool
}

// root is the sum over all leaves of a tree, and the number of keys that the tree counts.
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

func (r *root) add(change root) { r.sum, r.count = r.sum^change.sum, r.count+change.count }

// total adds up the roots of all classes.
func (rs *roots) total() (all root) {
	for _, r := range rs.classes {
		all.add(r)
	}
	return all
}

// sums returns the sums of the classes that have keys, as trees.roots does.
func (rs *roots) sums() []replica.Root {
	var sums []replica.Root
	for class, r := range rs.classes {
		if r.sum != 0 {
			sums = append(sums, replica.Root{Class: class, Sum: r.sum})
		}
	}
	return sums
}

// rootsChanged has the roots saved at the end of the step.
func (p *partition) rootsChanged() {
	if !p.sparse.isUnsaved {
		p.sparse.isUnsaved = true
		p.x.unsavedRoots = append(p.x.unsavedRoots, p)
	}
}

// saveRoots writes the roots that have changed into the open batch.
func (x *Executor) saveRoots() {
	for _, p := range x.unsavedRoots {
		t := p.sparse
		if t == nil || !t.isUnsaved {
			continue
		}
		if !t.isMarked {
			p.batch.Set(records.PartitionKey(p.id, recordSparse), []byte{records.Version})
		}
		t.isMarked, t.isUnsaved = true, false
		x.encodedRoots = t.roots.append(x.encodedRoots[:0])
		p.batch.SetOften(records.PartitionKey(p.id, recordRoots), x.encodedRoots)
	}
	x.unsavedRoots = x.unsavedRoots[:0]
}

// removeRoots marks the trees on disk as dense. The caller has given each counted key its entry, or removed all keys.
func (p *partition) removeRoots() {
	p.batch.Delete(records.PartitionKey(p.id, recordSparse))
	p.batch.Delete(records.PartitionKey(p.id, recordRoots))
}

// loadRoots finds out whether the vnode's trees are sparse, and loads their roots. Two records say that they are, because
// a vnode that has lost the only one would trust its entries.
func (p *partition) loadRoots() error {
	_, isMarked, err := p.batch.Lookup(records.PartitionKey(p.id, recordSparse))
	if err != nil {
		return err
	}
	encoded, hasRoots, err := p.batch.Lookup(records.PartitionKey(p.id, recordRoots))
	if err != nil || !isMarked && !hasRoots {
		return err
	}
	t := &sparseTrees{isMarked: isMarked}
	p.sparse = t
	if !isMarked || !hasRoots {
		p.distrustTrees(true, "a record of the hash trees is missing") // other records may have vanished too
	} else if t.roots, err = decodeRoots(encoded); err != nil {
		p.distrustTrees(false, "roots of the hash trees: "+err.Error())
	}
	if p.trees != nil && (t.roots.isDoubted || !slices.Equal(p.trees.roots(), t.roots.sums())) {
		p.trees = nil
	}
	return nil
}

// The flags of encoded roots.
const (
	rootsDoubted = 1 << iota
	rootsUncounted
)

const rootBytes = 1 + 8 + 8

// append appends to an empty slice: version, flags, then number, sum and count of each class that has keys; CRC-32C.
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
