package vnode

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// replicationCell is the subset of a vnode's keys of one bucket type that two sites replicate as a
// unit. If the other site has more partitions than this one, a vnode has several cells for each
// type.
type replicationCell struct {
	replica.Cell
	p *partition
	// parts is the number of cells (groups of keys, by hash) into which the partition is split, and
	// part is the index of this one.
	part, parts int
}

// cellScanPages limits the records read by one replicationCell.scan, as a multiple of the maximum
// answer size. A scan needs more than one answer's worth, because it also reads, and skips, the
// partition's keys outside the requested subset.
const cellScanPages = 32

// openCell returns the cell (the unit of cross-site replication) with the given id, or an error if
// the vnode can't serve it. If incarnation is nonzero, openCell also fails if the vnode has
// restarted or lost data since it reported that number.
func (p *partition) openCell(id replica.Cell, incarnation uint64) (replicationCell, error) {
	t := p.view.Types[id.Type]
	partitions := p.view.Ring.Partitions()
	self := p.view.Self
	switch role := p.ownership.role(); {
	case !id.IsValid() || id.Count < partitions || id.Partition(p.view.Ring) != p.id:
		return replicationCell{}, replica.Invalid("cell", "replication cell %d (of %d) is not in partition %d (of %d)",
			id.Index, id.Count, p.id, partitions)
	case !t.IsShared || t.IsStrict:
		return replicationCell{}, replica.Errorf(replica.KindUnavailable,
			"member %v does not share the objects of bucket type %q with other sites", self, id.Type)
	case !role.IsOwner || !p.view.Classes().Holds(role.Slot, t.Class):
		return replicationCell{}, replica.Errorf(replica.KindNotOwner,
			"member %v holds no keys of bucket type %q in partition %d", self, id.Type, p.id)
	case incarnation != 0 && incarnation != p.ownership.incarnation:
		return replicationCell{}, replica.Errorf(replica.KindAborted,
			"partition %d has changed its owner, lost data or restarted since the replication pass began", p.id)
	}
	return replicationCell{Cell: id, p: p, part: id.Index / partitions, parts: id.Count / partitions}, nil
}

// has reports whether k is in the cell. K must be a key of the cell's bucket type and partition.
func (c replicationCell) has(k replica.Key) bool { return c.parts == 1 || c.Has(c.p.view.Hash(k)) }

// vectorOf returns the version vector that applies to k. The cell's keys are split evenly, by hash,
// among the given vectors.
func (c replicationCell) vectorOf(vectors replica.CellVectors, k replica.Key) causal.Vector {
	if len(vectors) <= 1 {
		return vectors.At(0)
	}
	return vectors.At(c.p.view.Hash(k) / c.Count)
}

// known returns version vectors that tell other sites which writes of the cell the vnode has
// merged. It omits entries that the sites can't use: those for bucket types with a different n, and
// those that record this site's Paxos ballots and bucket drops.
func (c replicationCell) known() replica.CellVectors {
	h, class := c.p.history, c.p.view.Types[c.Type].Class
	seen := slices.DeleteFunc(h.Seen().Clone(), func(e causal.Entry) bool {
		return replica.ClassOf(e.Actor) != class || history.IsReserved(e)
	})
	imported := h.Imported().Of(c.Type).Writes.Part(c.part, c.parts)
	return imported.Join(replica.CellVectors{seen})
}

// scan calls take for the cell's objects in [from, to), until take returns false or the limit
// cellScanPages is reached. It returns the key at which to continue, which is the upper bound if no
// object is left. A corrupt record fails the scan: if scan skipped the record, the other site would
// conclude that the key was deleted.
func (c replicationCell) scan(from, to replica.Key, take func(records.StoredObject) bool) (next replica.Key, _ error) {
	p := c.p
	lower, upper := storage.TypeRange(uint32(p.id), []byte(c.Type))
	lower = records.Clamp(records.DataKey(p.id, from), lower, upper)
	if to != (replica.Key{}) {
		upper = records.Clamp(records.DataKey(p.id, to), lower, upper)
	}
	left := cellScanPages * p.x.config.AnswerEntries
	room := cellScanPages * p.x.config.AnswerBytes
	var corruption error
	next = to
	err := records.ScanObjects(p.batch.Scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		goesOn := left > 0 && room > 0
		left--
		room -= len(encoded)
		if goesOn && c.has(k) {
			var s records.StoredObject
			s, corruption = p.batch.Decode(k, bytes.Clone(encoded))
			goesOn = corruption == nil && take(s)
		}
		if !goesOn {
			next = k
		}
		return goesOn
	})
	return next, cmp.Or(err, corruption)
}

// listCell answers with a page of the keys in m.Cell, a unit of cross-site replication. Each key
// comes with a hash of its siblings' dots.
func (p *partition) listCell(m replica.ListCell) error {
	c, err := p.openCell(m.Cell, m.Incarnation)
	if err != nil {
		return err
	}
	var answer replica.ListCellAnswer
	digest, limit := xxhash.New(), p.batch.Limit(m.Limit)
	var space []byte
	add := func(k replica.Key, version uint64) {
		space = binary.BigEndian.AppendUint64(records.AppendDataKey(space[:0], 0, k), version)
		_, _ = digest.Write(space)
	}
	answer.Next, err = c.scan(m.From, replica.Key{}, func(s records.StoredObject) bool {
		if m.ValuesOnly && !s.Object.Live() {
			return true
		}
		if len(answer.Entries) == limit {
			return false
		}
		if m.ValuesOnly {
			s.Object = comparedValues(s.Object, p.view.TimeOfDay.UnixMilli())
		}
		version := siblingsVersion(s.Object)
		answer.Entries = append(answer.Entries, replica.Entry{Key: s.Key, Version: version})
		add(s.Key, version)
		return true
	})
	if err != nil {
		return err
	}
	add(answer.Next, 0)
	answer.Digest = max(1, digest.Sum64())
	switch m.Unless {
	case answer.Digest:
		answer = replica.ListCellAnswer{Digest: answer.Digest}
	case 0:
		answer.Known, answer.Incarnation = c.known(), p.ownership.incarnation
	}
	p.answerAfterAll(answer)
	return nil
}

// siblingsVersion returns a hash of the dots of o's siblings. It leaves out the context, which may
// rightly differ between sites: one of them may have forgotten a deletion before the key was
// written again.
func siblingsVersion(o causal.Object) uint64 { return causal.Object{Siblings: o.Siblings}.Digest() }

// comparedValues returns o without the siblings that each site removes in its own time: tombstones, and
// expired values beside others, which a purge deletes.
func comparedValues(o causal.Object, now int64) causal.Object {
	o = o.WithoutTombstones()
	unexpired := slices.DeleteFunc(slices.Clone(o.Siblings), func(s causal.Sibling) bool { return s.Expired(now) })
	if len(unexpired) > 0 {
		o.Siblings = unexpired
	}
	return o
}
