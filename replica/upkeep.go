package replica

import (
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// ScanHeads asks for a page of heads (objects without their values), in storage order. It covers
// the keys that have at least ScanHeads.Class replicas. The vnode reads the data and not
// its Merkle trees, so the answer can be used to check the trees. Head.Bad is also set if a large
// value is corrupt or missing.
type ScanHeads struct {
	Class   int
	Started bool
	After   Key
	Limit   int
}

// ScanHeadsAnswer has up to Limit heads, in the order of Keys.
type ScanHeadsAnswer struct {
	Keys  []Key
	Heads []Head
	Seen  causal.Vector // the vnode's seen vector when it read the records
	Done  bool          // there are no more keys
}

// The messages below go to vnodes of the same member only.

// CheckTree compares the next Limit records after a cursor with the Merkle trees, and corrects the
// trees. It also reads their large values, and reports corrupt keys so that they are restored.
type CheckTree struct {
	Started bool
	After   Key
	Limit   int
	// SkipsEntries skips the check of the entries in the Merkle trees and in the vnode's internal indexes,
	// which needs extra lookups and writes. The root hashes are still checked, and so are the indexes
	// that clients read.
	SkipsEntries bool
}

// CheckHashes verifies a range of Merkle tree leaves. It checks each leaf's hash against the leaf's
// per-key entries, and those entries against the stored objects. It corrects the hashes and the
// entries.
type CheckHashes struct {
	Class int
	Range LeafRange
	// Limit, if positive, stops the check once that many entries have been checked and the current leaf
	// is finished.
	Limit int
}

// CheckAnswer answers CheckTree and CheckHashes.
type CheckAnswer struct {
	Checked int   // the number of records or tree entries checked
	Keys    []Key // the keys whose entries in a tree or an index were wrong
	Hashes  int   // the number of wrong hashes
	// Last and Done are for CheckTree: the cursor for the next request, and whether there are no more records.
	Last Key
	Done bool
	// Corrupt is for CheckTree: how many keys have a corrupt record, or a corrupt or missing large value.
	Corrupt int
	// LeavesLeft is for CheckHashes: how many leaves at the end of the range were not checked, because of its Limit.
	LeavesLeft uint32
	// Bytes is about how much the vnode has read.
	Bytes int
}

// VerifyRecords asks a vnode to compare further records with the roots of its Merkle trees, unless it
// has compared all of them since it started. The vnode answers with [AskAgain] until it is done, and then
// with a CheckAnswer.
type VerifyRecords struct{}

// VerifiedBytes is about how much a vnode reads for one VerifyRecords.
const VerifiedBytes = 2 << 20

// LastCompared asks when the vnode last completed an anti-entropy session with another owner,
// whichever of them began it.
type LastCompared struct{ With ring.MemberID }

// LastComparedAnswer answers LastCompared.
type LastComparedAnswer struct {
	// At is zero if the vnode remembers no such session.
	At time.Time
}

// Restore replaces a corrupt record with the other owners' merged replicas of the key. The vnode
// then empties its seen vector (the version vector of all writes that it has merged), because it
// may have lost some of those writes.
type Restore struct {
	Key Key
	// Object is the merged object, in the causal encoding with its values. It is nil if the other
	// owners have nothing.
	Object []byte
	// KeepsRecord requests a repair that discards nothing. Object then comes from a single owner, or is
	// nil. If only large values are corrupt, the vnode copies them from Object and merges it. The vnode
	// keeps its seen vector.
	KeepsRecord bool
}

// RestoreAnswer answers Restore, once any change to the record is durable.
type RestoreAnswer struct {
	// Whole is true if the record turned out to be intact, and was kept.
	Whole bool
	// Unrestored is set if the key is still corrupt after a request with KeepsRecord.
	Unrestored *Head
}

// LossStatus asks an owner how far it has recovered from a loss of data.
type LossStatus struct {
	// HasTrees says that, since the vnode started, a CheckTree has rebuilt the Merkle trees as far as
	// possible.
	HasTrees bool
	// HasValues says that a CheckTree has read all large values since the vnode started, and that the
	// missing ones are restored.
	HasValues bool
}

// AcceptLoss tells an owner that lost data to answer reads again, on an operator's decision. The
// owner can't get all of the data back, because too few of the other owners are complete. The
// message changes nothing unless the loss is LossStuck.
type AcceptLoss struct{}

// LossAnswer answers LossStatus and AcceptLoss.
type LossAnswer struct {
	// Loss is how far the owner had recovered before the request. In an answer to AcceptLoss, LossStuck
	// means that the loss is now durably accepted.
	Loss Loss
	// LacksValues says that large values may be missing. This makes only reads of the affected keys fail.
	LacksValues bool
	// HasSuspects is true if possibly stale objects still have to be checked against other owners (see
	// [Suspects]).
	HasSuspects bool
}

// Loss is the state of an owner's recovery from a loss of data.
type Loss uint8

// The values of Loss.
const (
	// LossNone says that nothing was lost, or all of it is back.
	LossNone Loss = iota
	// LossMending means that the owner still needs anti-entropy sessions with other owners to recover
	// its data.
	LossMending
	// LossStuck means that the owner has run anti-entropy with all other owners, but too few of them
	// had complete data. Those that have lost data may in turn be waiting for this owner.
	LossStuck
)

// Expired asks for keys whose values have all expired.
type Expired struct {
	By    time.Time // the time of day to compare with; zero for the vnode's clock
	Limit int
	From  string // the Next of the previous answer; empty for the first page
}

// ExpiredAnswer has up to Limit keys, and the contexts to delete them with.
type ExpiredAnswer struct {
	Keys     []Key
	Contexts []causal.Vector
	// Largest is the size in bytes of the largest of these objects.
	Largest int
	// FirstKept is the earliest expiry among the page's keys that have to wait for a linked site, in Unix
	// milliseconds. It is 0 if there are none.
	FirstKept int64
	// Next is the cursor for the next page, or empty after the last one. A page before the last may have no keys.
	Next string
}

// Reap removes tombstones that no owner needs any more, among the next Limit tombstones after a cursor.
type Reap struct {
	Started bool
	After   Key
	Limit   int
}

// FoldCounter asks a vnode to add further old increments of a counter to their sum. The sender has
// compared the counter with the other owners, and found no sign of a loss. The answer is a
// ReapAnswer, whose field Done is false if more increments may be left.
type FoldCounter struct {
	Counter Key
	// UpTo, if not zero, is the request time up to which the increments were compared. Later ones stay as they are.
	UpTo time.Time
}

// CounterList names counters, each by the key prefix of its parts.
type CounterList struct {
	Keys []Key
	// UpTo, if not zero, is the latest request time of an increment that the vnode could fold now.
	UpTo time.Time
}

// ReapAnswer tells how many tombstones were removed, and how many are still needed.
type ReapAnswer struct {
	Reaped, Kept int
	// Stuck counts the tombstones that were kept because their context includes a write that no owner
	// has recorded as merged (in its seen vector). Orphans has those of these writes that may be given up.
	Stuck   int
	Orphans causal.Vector
	Last    Key  // the cursor for the next request
	Done    bool // there are no more tombstones
	// Uncompared has the counters of this page that the vnode folds only at a FoldCounter.
	// It is nil if there are none.
	Uncompared *CounterList
}

func (ScanHeads) message()       {}
func (ScanHeadsAnswer) message() {}
func (VerifyRecords) message()   {}
func (CheckTree) message()       {}
func (CheckHashes) message()     {}
func (CheckAnswer) message()     {}
func (Restore) message()         {}
func (RestoreAnswer) message()   {}
func (LossStatus) message()      {}
func (AcceptLoss) message()      {}
func (LossAnswer) message()      {}
func (Expired) message()         {}
func (ExpiredAnswer) message()   {}
func (FoldCounter) message()     {}
func (Reap) message()            {}
func (ReapAnswer) message()      {}

func (LastCompared) message()       {}
func (LastComparedAnswer) message() {}
