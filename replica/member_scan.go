package replica

import "github.com/ringd/ringd/ring"

// MemberScan asks a member for one sorted page of a range, across several of its partitions. The
// answer is a MemberPage.
type MemberScan struct {
	// Range selects the names. Its Limit need not count names without a value. Verified is ignored.
	Range Range
	// Partitions are the partitions to scan. There is at least one.
	Partitions []ring.PartitionID
	// VersionsOnly is how many of the last Partitions another owner sends the objects of.
	VersionsOnly int
	// ExpiredBy is the time by which values count as expired, in Unix milliseconds.
	ExpiredBy int64
}

// MemberPage is the answer to a MemberScan.
type MemberPage struct {
	// Entries are in the order of the scan. They include each name that has a value at this member,
	// and the tombstones of strict keys. Of a data type's object, only the first such part is listed.
	Entries []ScanEntry
	// Through is the last name that the page covers. It is empty if the page covers the whole range.
	Through string
	// Refused lists the partitions that the page says nothing about.
	Refused []ScanRefusal
}

// ScanEntry is what one owner stores under a key, or under an entry of a secondary index.
type ScanEntry struct {
	Name      string
	Partition ring.PartitionID
	State     ScanState
	// Version is the object's digest, or the accepted ballot of a strict key.
	Version uint64
	// Object is the encoded object without its large values. It is nil if State is ScanGone. Where
	// only versions were requested, it is nil unless the object has large values.
	Object []byte
}

// ScanState says what an owner has found out about a ScanEntry.
type ScanState uint8

// The states of a ScanEntry.
const (
	// ScanListed means that the owner knows of no reason to leave the name out.
	ScanListed ScanState = iota
	// ScanGone means that this version is deleted, has expired, or lacks the entry's term.
	ScanGone
	// ScanUnsure means that only a read of the key can tell, even if all owners have this version.
	ScanUnsure
)

// ScanRefusal says why a member has not scanned a partition.
type ScanRefusal struct {
	Partition ring.PartitionID
	Err       *Error
}

func (MemberScan) message() {}
func (MemberPage) message() {}
