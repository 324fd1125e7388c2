package replica

import (
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// An anti-entropy session compares two vnodes of one partition, and sends each the writes that it
// lacks. The same messages are used in the last steps of moving a replica slot. Keys are grouped
// into classes by replication factor, with one Merkle tree per class, and two owners compare only
// the classes that both hold.

// Status asks a vnode for its seen vector (the version vector of all writes that it has merged),
// and whether its data is complete.
type Status struct{}

// BeginSession is like Status, but also starts an anti-entropy session between the vnode and the
// sender. A vnode is in at most one session at a time. It refuses other sessions with
// KindOverloaded until EndSession arrives, or until the other member has been silent for a while.
type BeginSession struct{}

// StatusAnswer describes a vnode's replication state, such as the writes that it has merged and the
// roots of its Merkle trees.
type StatusAnswer struct {
	// Seen is the vnode's seen vector: it has durably merged every write that this version vector
	// covers.
	Seen causal.Vector
	// Incarnation is a random number, generated when the vnode starts and when it loses data. The
	// results of an anti-entropy session are valid only within one incarnation.
	Incarnation uint64
	Roots       []Root
	// Incomplete says that the vnode lost data and has not got all of it back yet.
	Incomplete bool
	// Closed is a cutoff time in Unix milliseconds. The vnode rejects any exactly-once request whose id
	// was generated at or before it.
	Closed int64
	// Imported covers the writes of other sites that the vnode has durably stored.
	Imported Imports

	// HasKeyLog is true once the vnode's trees are sparse. It then keeps a log of changed keys, and supports
	// ChangedKeys, ScanVersions and Entries.Keys. The fields below are set only in that case.
	HasKeyLog bool
	// Keys is the number of keys in each Merkle tree, by class (keys with the same n). The counts may
	// be too low if an early release wrote the store.
	Keys []uint64
	// Changes is the number of the next entry in the vnode's log of changed keys. It grows with each
	// change, and restarts after data loss.
	Changes uint64
	// Cursor is the position at which an interrupted ScanVersions scan should resume.
	Cursor ScanCursor
}

// Root is the root hash of the Merkle tree for one class of keys (those with the same n). An empty
// class has no Root.
type Root struct {
	Class int
	Hash  uint64
}

// Hashes asks for the hashes of ranges of Merkle tree leaves. The vnode splits each range into at
// most HashesFanout subranges, all but the last of equal size, and returns one hash for each.
type Hashes struct {
	Class  int
	Ranges []LeafRange
}

// HashesFanout is the maximum number of subranges into which a Hashes request splits a range of leaves.
const HashesFanout = 64

// leavesOfAll is the total number of Merkle tree leaves across all partitions. With ten million
// keys on a member, a leaf covers about ten keys.
const leavesOfAll = 1 << 20

// Leaves returns the number of leaves in each Merkle tree, for a ring with the given number of
// partitions.
func Leaves(partitions int) uint32 { return uint32(max(1, leavesOfAll/partitions)) }

// LeafRange is the half-open range [From, To) of Merkle tree leaves.
type LeafRange struct{ From, To uint32 }

// Part returns the number of leaves in each of the subranges into which a Hashes request splits r.
func (r LeafRange) Part() uint32 { return (r.To - r.From + HashesFanout - 1) / HashesFanout }

// HashesAnswer answers Hashes with one hash for each subrange of each requested range, in order.
type HashesAnswer struct{ Hashes []uint64 }

// Entries asks for the keys in the given Merkle tree leaves, in order, beginning after a cursor.
// The vnode may first have to scan its objects (see [AskAgain]). A single scan serves all requested
// leaves, regardless of Limit.
type Entries struct {
	Class  int
	Leaves []uint32
	// If the field Started is true, the answer resumes after the key in the field After. That is the
	// last key of the previous answer, and belongs to Leaves[0].
	Started bool
	After   Key
	Limit   int
	// Quick allows the vnode to avoid a scan by listing only some keys, with a hash of the others
	// (EntriesAnswer.Rests). Quick can't be combined with a cursor.
	Quick bool
	// Keys names keys in the requested leaves that the answer must list with their versions, if they
	// exist, even when Quick is set. They don't count toward Limit.
	Keys []Key
}

// AskAgain is the RetryAfter of a KindOverloaded error that means "partly done". The vnode
// continues the work when the request is repeated, which the sender may do immediately.
const AskAgain = time.Microsecond

// EntriesAnswer has up to Limit entries.
type EntriesAnswer struct {
	Entries []Entry
	More    bool // there are further entries
	// Rests, if not empty, holds one hash for each requested leaf, over the keys whose versions the
	// answer omits. If two vnodes return the same hash, they can differ only in the listed keys. An
	// entry with Version 0 counts as omitted: older releases list a key that way if they merely
	// suspect that it differs.
	Rests []uint64
}

// Entry is a key in a Merkle tree.
type Entry struct {
	Leaf    uint32
	Key     Key
	Version uint64 // the hash of the key's object (causal.Object.Digest)
}

// Heads asks for the vnode's objects of the given keys, without the values.
type Heads struct{ Keys []Key }

// HeadsAnswer holds the objects requested by Heads, without their values, in request order.
type HeadsAnswer struct {
	Heads []Head
	Seen  causal.Vector // the vnode's seen vector when it read the records
}

// Head is an object without its values (causal.Object.Header).
type Head struct {
	Object causal.Object
	// Bad says that the record is corrupt. Then the answer says nothing about the key.
	Bad bool
	// Imported covers further writes of this key that the vnode has merged, beyond HeadsAnswer.Seen:
	//   - writes replicated from other sites
	//   - writes that Seen stopped covering when the vnode lost the data of other keys
	//
	// It is set only in a HeadsAnswer.
	Imported causal.Vector
}

// Fetch asks for whole objects.
type Fetch struct{ Keys []Key }

// FetchAnswer has the objects of the requested keys, in order. It has as many as fit into one
// message, and at least one. They are in the causal encoding, with their values. A key without a
// record has nil.
type FetchAnswer struct{ Objects [][]byte }

// Transfer asks a vnode to merge objects of another vnode. The limits for clients' writes don't apply.
type Transfer struct {
	Items []Item
	// Move, if not zero, identifies the replica slot move that this transfer belongs to. The vnode then
	// stores the last item's key along with the items, so that an interrupted move can resume there.
	Move uint64
	// Run, if not zero, identifies a series of one sender's messages that the vnode may gather into
	// large ones. If More is set, the vnode may keep the items in memory and answer at once. It merges
	// them with the run's next message that lacks More, which may have no items. A vnode may lose
	// gathered items without notice, so a comparison has to follow the run.
	Run  uint64
	More bool
}

// TransferAnswer says that all items are durable, unless Transfer.More was set.
type TransferAnswer struct {
	// Changed counts the items that had something new for the vnode.
	Changed int
}

// AddSeen tells a vnode to join the field Seen into its seen vector, the version vector of the
// writes that it has merged. The vnode must already store every covered write durably, unless the
// write was replaced or deleted. After an anti-entropy session, Seen is the peer's seen vector from
// the start of the session. After hinted handoff, it covers writes that the sender coordinated as a
// fallback, and whose hints have all been delivered.
type AddSeen struct {
	From ring.MemberID
	// Incarnation is the one that the receiver reported for this session, in its StatusAnswer. The
	// receiver refuses the message if it has restarted or lost data since.
	Incarnation uint64
	Seen        causal.Vector
	// Complete is true if the peer in the session was not missing any data. Only such sessions count
	// toward the receiver's recovery from data loss.
	Complete bool
	// Closed is the cutoff time for exactly-once requests (StatusAnswer.Closed) that the peer in the
	// session reported.
	Closed int64
	// Imported is like Seen, but covers writes made at other sites.
	Imported Imports
}

// AddSeenAnswer says that the vnode's new seen vector is durable.
type AddSeenAnswer struct{}

// EndSession ends an anti-entropy session.
type EndSession struct{}

// EndSessionAnswer says that the vnode is free for the next anti-entropy session.
type EndSessionAnswer struct{}

func (Status) message()           {}
func (BeginSession) message()     {}
func (StatusAnswer) message()     {}
func (Hashes) message()           {}
func (HashesAnswer) message()     {}
func (Entries) message()          {}
func (EntriesAnswer) message()    {}
func (Heads) message()            {}
func (HeadsAnswer) message()      {}
func (Fetch) message()            {}
func (FetchAnswer) message()      {}
func (Transfer) message()         {}
func (TransferAnswer) message()   {}
func (AddSeen) message()          {}
func (AddSeenAnswer) message()    {}
func (EndSession) message()       {}
func (EndSessionAnswer) message() {}
