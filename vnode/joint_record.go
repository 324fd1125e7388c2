package vnode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Joints has the records of the joint writes that were unfinished when a member stopped.
type Joints struct {
	// Pending has the pending records. The member has to recover each of them.
	Pending []replica.PendingJoint
	// Decided has the decided records. Each has one offer: the states that may not be stored yet.
	Decided []replica.PendingJoint
}

// ErrCorruptJoint says that the record of a joint write is corrupt, so that its keys are unknown.
var ErrCorruptJoint = errors.New("the record of a joint write is corrupt")

// ReadJoints reads the records of joint writes. With ErrCorruptJoint, it returns the intact ones.
func ReadJoints(store storage.Reader) (Joints, error) {
	var joints Joints
	var corruption error
	all := storage.JointsRange()
	err := store.Scan(all.Lower, all.Upper, func(key, record []byte) bool {
		switch j, err := decodeJoint(record); {
		case err != nil || !slices.Equal(key, storage.JointKey(j.ID)):
			corruption = ErrCorruptJoint
		case len(j.Slots) > 0:
			joints.Pending = append(joints.Pending, j)
		default:
			joints.Decided = append(joints.Decided, j)
		}
		return true
	})
	if err != nil {
		return Joints{}, fmt.Errorf("reading the records of joint writes: %w", err)
	}
	return joints, corruption
}

// LoadJoints is ReadJoints for a member that starts, before its executors do. If a record is corrupt, it
// has the store lose all records, as LoseJoints does.
func LoadJoints(engine storage.Engine, self ring.MemberID, clusterState Installed) (Joints, error) {
	joints, err := ReadJoints(engine)
	if !errors.Is(err, ErrCorruptJoint) {
		return joints, err
	}
	b := new(storage.Batch)
	if err := LoseJoints(b, engine, self, clusterState); err != nil {
		return Joints{}, err
	}
	_, err = engine.Apply(b) // a crash that loses this batch loses all later ones too
	return Joints{}, err
}

// LoseJoints writes to b the changes for a store whose records of joint writes may be missing or
// outdated. The member may have forgotten an offer or a vote in any of its partitions, so they become
// incomplete.
func LoseJoints(b *storage.Batch, left storage.Reader, self ring.MemberID, clusterState Installed) error {
	all := storage.JointsRange()
	b.DeleteRange(all.Lower, all.Upper)
	for i := range clusterState.Ring.Partitions() {
		id := ring.PartitionID(i)
		if !clusterState.Ring.IsOwner(id, causal.JointOwners, self) {
			continue
		}
		key := records.PartitionKey(id, incompleteRecord)
		if _, err := left.Get(key); errors.Is(err, storage.ErrNotFound) {
			b.Set(key, lostRanges{}.encode())
		} else if err != nil {
			return fmt.Errorf("marking partition %d as incomplete: %w", id, err)
		}
	}
	return nil
}

// restoreJoints holds this executor's keys of the unfinished joint writes, and keeps the decided ones
// whose second pass begins here.
func (x *Executor) restoreJoints(joints Joints) {
	for _, record := range slices.Concat(joints.Pending, joints.Decided) {
		j := &jointWrite{id: record.ID, epoch: record.Epoch, keys: x.inVisitOrder(record.Offers[0]), hasRecord: true}
		isPending, isHere := len(record.Slots) > 0, false
		for j.held < len(j.keys) {
			keys := j.next()
			j.held += len(keys)
			isHere = int(keys[0].Partition)%x.config.Of == x.config.Index
			if isHere {
				x.holds.add(keys[0].Partition, &hold{joint: j.id, keys: namesOf(keys), isPending: isPending})
			}
		}
		if isHere && !isPending {
			x.joints.restored = append(x.joints.restored, j)
		}
	}
}

// resumeRestored begins the second pass of the restored joint writes. The member does not vote for what
// it stores in that pass, because it may have stored the states before, and have given up the vote since.
func (x *Executor) resumeRestored() {
	for _, j := range x.joints.restored {
		x.beginSecondPass(j)
	}
	x.joints.restored = nil
}

// encodeJoint returns the stored form of a pending record, or of a decided one if j has no slots:
//
//	        +--------------+---------+------------+-------+-------+-------+--------+----------+
//	record  | version (1B) | id (8B) | generation | epoch | slots | count | offers | CRC (4B) |
//	        +--------------+---------+------------+-------+-------+-------+--------+----------+
//	        +-------+------------------------------------------------------------+
//	offer   | count | for each state: partition, bucket type, bucket, key, object |
//	        +-------+------------------------------------------------------------+
//
// Numbers without a size are varints. The slots, three bytes for each key, follow their length, and so
// do the names and the object. The bases are left out, because no offer is sent after a restart.
func encodeJoint(j replica.PendingJoint) []byte {
	size := 64 + causal.JointOwners*len(j.Slots)
	for _, offer := range j.Offers {
		for i := range offer {
			k := &offer[i].Key
			size += 16 + len(k.Type) + len(k.Bucket) + len(k.Key) + len(offer[i].Object)
		}
	}
	b := append(make([]byte, 0, size), records.Version)
	b = binary.BigEndian.AppendUint64(b, j.ID)
	b = binary.AppendUvarint(b, j.Epoch.Generation)
	b = binary.AppendUvarint(b, j.Epoch.Number)
	b = binary.AppendUvarint(b, uint64(causal.JointOwners*len(j.Slots)))
	for i := range j.Slots {
		b = append(b, j.Slots[i][:]...)
	}
	b = binary.AppendUvarint(b, uint64(len(j.Offers)))
	for _, offer := range j.Offers {
		b = binary.AppendUvarint(b, uint64(len(offer)))
		for _, s := range offer {
			b = binary.AppendUvarint(b, uint64(s.Partition))
			for _, name := range [...]string{s.Key.Type, s.Key.Bucket, s.Key.Key} {
				b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
			}
			b = append(binary.AppendUvarint(b, uint64(len(s.Object))), s.Object...)
		}
	}
	return records.Seal(b)
}

func decodeJoint(record []byte) (j replica.PendingJoint, err error) {
	body, err := records.Unseal(slices.Clone(record))
	if err != nil {
		return j, err
	}
	d := jointDecoder{rest: body}
	if id := d.take(8); id != nil {
		j.ID = binary.BigEndian.Uint64(id)
	}
	j.Epoch = ring.Epoch{Generation: d.number(), Number: d.number()}
	for slots := d.bytes(); len(slots) >= causal.JointOwners; slots = slots[causal.JointOwners:] {
		j.Slots = append(j.Slots, [causal.JointOwners]uint8(slots))
	}
	for offers := d.number(); offers > 0 && !d.isBad; offers-- {
		var offer []replica.JointState
		for states := d.number(); states > 0 && !d.isBad; states-- {
			s := replica.JointState{Partition: ring.PartitionID(d.number())}
			s.Key = replica.Key{Type: string(d.bytes()), Bucket: string(d.bytes()), Key: string(d.bytes())}
			s.Object = d.bytes()
			if _, err := causal.DecodeObject(s.Object); err != nil && (s.Object != nil || len(j.Slots) > 0) {
				d.isBad = true
			}
			offer = append(offer, s)
		}
		hasWrongLength := len(offer) == 0 || len(j.Slots) > 0 && len(offer) != len(j.Slots)
		d.isBad = d.isBad || hasWrongLength
		j.Offers = append(j.Offers, offer)
	}
	if d.isBad || len(d.rest) > 0 || len(j.Offers) == 0 {
		return replica.PendingJoint{}, causal.ErrMalformed
	}
	return j, nil
}

// jointDecoder reads the fields of a record. After the first malformed one, it returns only zero values.
type jointDecoder struct {
	rest  []byte
	isBad bool
}

func (d *jointDecoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if d.isBad || size <= 0 {
		d.isBad = true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// take returns the next n bytes, or nil if n is 0.
func (d *jointDecoder) take(n uint64) []byte {
	d.isBad = d.isBad || n > uint64(len(d.rest))
	if d.isBad || n == 0 {
		return nil
	}
	taken := d.rest[:n:n]
	d.rest = d.rest[n:]
	return taken
}

func (d *jointDecoder) bytes() []byte { return d.take(d.number()) }
