package reports

import (
	"time"

	"github.com/ringd/ringd/ring"
)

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
	// Stuck counts the kept tombstones that stay longer. The version vector of each includes a
	// write that no owner has recorded as merged, such as one that its coordinator lost in a crash.
	Stuck int
}
