package replica

import (
	"strings"

	"github.com/ringd/ringd/replica/causal"
)

// The messages in this file copy a [Cell], a subset of a bucket type's keys, from an owner at one
// site, the source, to an owner at another site, the reader. internal/feature/site/DESIGN.md explains them.
//
// The fields named Known are version vectors that cover all writes that a vnode has merged, both
// local ones and those imported from other sites. A vnode's incarnation ends when the vnode
// restarts or loses data. A request with a nonzero Incarnation is refused with KindAborted if that
// incarnation has ended. A zero Key as the bound of a range means no bound.

// ExportLog asks an owner at the sending site for the objects that its change log lists after the
// given position.
type ExportLog struct {
	Cell Cell
	// Told covers the writes that the receiving site has already merged. The field Last is the last log
	// entry that this site has processed in addition to those writes.
	Told CellVectors
	Last causal.Dot
	// BytesMax limits the page, which ends once the total size of its values exceeds BytesMax.
	BytesMax int
}

// ExportRange asks an owner at the sending site for the objects in [From, To) that differ from
// those at the receiving site.
type ExportRange struct {
	Cell        Cell
	Incarnation uint64
	From, To    Key
	// Theirs lists the receiving site's keys in the range, as returned by ListCell.
	Theirs   []Entry
	BytesMax int
}

// ExportAnswer is a page of durable objects. An item has no object if the source has no record of its key.
type ExportAnswer struct {
	Items []Item
	// Known covers the writes that the sending vnode had merged when it read the items. Incarnation
	// is the vnode's at that time.
	Known       CellVectors
	Incarnation uint64
	// Done is true if the page reaches the end of the log or range. Otherwise the next ExportLog
	// resumes after the field Last, and the next ExportRange at the field Next.
	Done bool
	Last causal.Dot
	Next Key
	// LogTooShort is true if the change log no longer reaches back to the requested position.
	LogTooShort bool
	// DiskFull is true if the answering owner's disk is too full to accept writes, so other owners may
	// have newer data.
	DiskFull bool
}

// ListCell asks an owner for up to Limit keys of a [Cell] (a subset of the keys, chosen by hash),
// starting at the key in the field From.
type ListCell struct {
	Cell        Cell
	Incarnation uint64
	From        Key
	Limit       int
	// ValuesOnly leaves out tombstones and expired siblings, which sites forget at different times. Only a
	// verification sets it.
	ValuesOnly bool
	// Unless is the ListCellAnswer.Digest of the same page at the other site, or 0. If the digests
	// match, the answer omits the entries.
	Unless uint64
}

// ListCellAnswer lists, in order, the requested keys that sort before the field Next. An entry's
// version is a hash of its siblings' dots.
type ListCellAnswer struct {
	// Digest is a hash of Entries and Next. If it equals ListCell.Unless, the answer has nothing else.
	Digest  uint64
	Entries []Entry
	Next    Key
	// Known and Incarnation are as in ExportAnswer. Both are set if ListCell.Unless was 0.
	Known       CellVectors
	Incarnation uint64
}

// Import asks an owner to merge a page of objects from another site. The answer is a TransferAnswer.
type Import struct {
	Cell        Cell
	Incarnation uint64
	// The fields Items, Known and SourceIncarnation are copied from a single ExportAnswer.
	Items             []Item
	Known             CellVectors
	SourceIncarnation uint64
}

// AdoptGoal tells an owner at the receiving site to record that it has merged every write covered
// by the field Goal. If the field Incarnation is 0, the message only queries the owner's state.
type AdoptGoal struct {
	Cell        Cell
	Incarnation uint64
	Goal        CellVectors
	// Compared records when full comparisons with other sites ended. The owner merges it into
	// Imported.Compared.
	Compared causal.Vector
}

// AdoptGoalAnswer reports the receiving owner's state for a [Cell]: the writes that it has durably
// merged, its incarnation, and when its full comparisons with other sites ended
// (Imported.Compared).
type AdoptGoalAnswer struct {
	Known       CellVectors
	Incarnation uint64
	Compared    causal.Vector
}

func (ExportLog) message()       {}
func (ExportRange) message()     {}
func (ExportAnswer) message()    {}
func (ListCell) message()        {}
func (ListCellAnswer) message()  {}
func (Import) message()          {}
func (AdoptGoal) message()       {}
func (AdoptGoalAnswer) message() {}

// MirrorCountKey returns the strict key in which this site counts its answers to the given mirror,
// a site that holds a read-only copy of bucketType. The mirror is sent the count too. If its count
// is ever higher than the stored one, this site has lost writes.
func MirrorCountKey(bucketType, mirror string) Key {
	return Key{Type: OwnType, Bucket: mirrorCountsBucket, Key: bucketType + "/" + mirror}
}

// IsMirrorCount reports whether k is a [MirrorCountKey]. Such a key is written even if the disk is
// too full for other writes, because a site in that state still has to hand its data over.
func IsMirrorCount(k Key) bool {
	// A consumer group named "mirror-counts" would store its keys in the same bucket. They can be
	// told apart because they have three slashes.
	const slashesOfGroups = 3
	return k.Type == OwnType && k.Bucket == mirrorCountsBucket && strings.Count(k.Key, "/") < slashesOfGroups
}

const mirrorCountsBucket = "mirror-counts"
