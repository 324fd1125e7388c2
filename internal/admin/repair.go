package admin

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// RepairScope says what is repaired or compared.
type RepairScope struct {
	// BucketType, if set, limits the work to that bucket type.
	BucketType string
	// Partition, if not nil, limits the work to that partition.
	Partition *ring.PartitionID
}

// RepairProgress is the progress of Backend.Repair since it began. An anti-entropy session
// synchronizes one partition between two owners.
type RepairProgress struct {
	SessionsTotal int
	// SessionsDone counts the sessions that succeeded, and SessionsFailed those that did not.
	SessionsDone, SessionsFailed int
	KeysDiffered                 int
	// ObjectsSent and BytesSent count the objects that either owner sent to the other.
	ObjectsSent int
	BytesSent   int64
	// BytesRead counts the bytes read to compare replicas: Merkle tree hashes and entries, and object
	// metadata.
	BytesRead int64
	// LastError is why the last failed session failed, nil if none did.
	LastError error
}

// Transfers has the transfers of a member to others, and its totals since it started.
type Transfers struct {
	Running     []Transfer
	Hints       HintTotals
	AntiEntropy AntiEntropyTotals
	Reaping     ReapTotals
	Backlogs    []Backlog
	// Rebuilding lists the partitions whose missing data the member is fetching from the other owners.
	Rebuilding []ring.PartitionID
}

// Backlog estimates how many changes of a partition another owner has missed.
type Backlog struct {
	Member    ring.MemberID
	Partition ring.PartitionID
	Changes   uint64
}

// Transfer is a transfer or an anti-entropy session in progress.
type Transfer struct {
	Kind      string // "hints", "anti-entropy" and the like
	Partition ring.PartitionID
	Slot      int // set only for hinted handoff
	From, To  ring.MemberID
	// Done is how many of Total objects were sent, and Bytes how many bytes they have. Total is 0
	// as long as it is not known.
	Done, Total int
	Bytes       int64
	Elapsed     time.Duration // time since the transfer began
	// Left estimates how many objects are still to be sent. It is 0 if there is no estimate.
	Left int
	// Limit is what has recently held the transfer back. It is empty if that is not known.
	Limit TransferLimit
}

// TransferLimit says what limits the speed of a transfer.
type TransferLimit string

// The limits of a transfer.
const (
	// LimitRate is the setting transfer_rate.
	LimitRate TransferLimit = "transfer_rate"
	// LimitClients means that the member has lowered that rate, so as not to delay requests.
	LimitClients TransferLimit = "clients"
	// LimitRebuild means that a rebuild goes first.
	LimitRebuild TransferLimit = "rebuild"
	// LimitMembers is the speed of the members' disks, processors or network.
	LimitMembers TransferLimit = "members"
)

// HintTotals counts the hints that a member has stored for other members. Kept and KeptBytes are
// the current backlog.
type HintTotals struct {
	Kept      int
	KeptBytes int64
	Stored    int64
	// Delivered counts hints that their owners have stored durably.
	Delivered int64
	// Dropped counts hints that were removed without having been delivered.
	Dropped int64
	// Refused counts hints that were refused because of hint_bytes_max.
	Refused int64
}

// AntiEntropyTotals counts the anti-entropy sessions that a member began.
type AntiEntropyTotals struct {
	Sessions, SessionsFailed int64
	ObjectsSent              int64
	BytesSent, BytesRead     int64
	KeysDiffered             int64
	// Oldest is the longest time since any partition was compared.
	Oldest time.Duration
}

// ReapTotals counts a member's tombstones. Reaped is the total purged, while Kept and Stuck are
// current counts.
type ReapTotals struct {
	Reaped int64
	// Kept counts tombstones that have to stay, because some owner may not have seen the deletion.
	Kept int
	// Stuck counts the kept tombstones that may stay forever. The version vector of each includes a
	// write that no owner has recorded as merged, such as one that its coordinator lost in a crash.
	Stuck int
}

// VerifyProgress is the progress of Backend.Verify since it began. Differences and Unreachable have
// only what is new since the last report.
type VerifyProgress struct {
	PartitionsTotal, PartitionsDone int
	KeysCompared, KeysDiffer        int
	Differences                     []Difference
	// Unreachable says which owners could not be asked about which partition, and why.
	Unreachable []string
}

// Difference is a key that its owners don't agree on.
type Difference struct {
	Key       replica.Key
	Partition ring.PartitionID
	Copies    []DifferenceCopy // one per owner, in slot order
}

// DifferenceCopy is one owner's copy of the key.
type DifferenceCopy struct {
	Owner ring.MemberID
	// Corrupt means that the record has a wrong checksum. Object is then empty.
	Corrupt bool
	// Object may be without its values. It is empty if the owner has nothing.
	Object causal.Object
}

// TreeProgress is the progress of Backend.CheckTrees since it began. Wrong and Failed have only what is new
// since the last report.
type TreeProgress struct {
	PartitionsTotal, PartitionsDone int
	KeysChecked                     int
	// EntriesWrong counts the Merkle tree entries that did not match the stored data. SumsWrong counts
	// the tree's hashes that did not match their entries.
	EntriesWrong, SumsWrong int
	// Wrong lists the keys whose Merkle tree entries were wrong.
	Wrong []replica.Key
	// Failed says which partitions could not be checked, and why.
	Failed []string
	// KeysCorrupt counts keys with a corrupt record, or a corrupt or missing large value.
	KeysCorrupt int
}

// Disk is the state of the disk with a member's data directory.
type Disk struct {
	FreeBytes, ReserveBytes int64
	// Full means that less than the reserve is free, so that writes are refused.
	Full bool
	// StoreBytes is how much space the member's store takes.
	StoreBytes int64
	// FailedVnodes is how many vnodes refuse requests because the disk returned errors.
	FailedVnodes int
}
