package reports

import (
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

// RepairProgress is the progress of admin.Backend.Repair since it began. An anti-entropy session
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

// VerifyProgress is the progress of admin.Backend.Verify since it began. Differences and Unreachable have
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

// TreeProgress is the progress of admin.Backend.CheckTrees since it began. Wrong and Failed have only what is new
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

// Copy is one owner's copy of a key. If Err is set, the owner could not be asked.
type Copy struct {
	Owner  ring.MemberID
	Object causal.Object
	Bytes  int // encoded size of Object, or of the entries
	// Entries is set in place of Object if the key is a set or a map.
	Entries *Entries
	Err     error
}

// Entries sums up the stored parts of a set or a map that are not deleted.
type Entries struct {
	Count int
	// More is true if the object has more than Count entries.
	More bool
	// Digest is equal at owners that have the same entries. It is 0 without entries.
	Digest uint64
	// FirstExpiry is in Unix milliseconds. It is 0 if no entry expires.
	FirstExpiry int64
}

// IncompleteProgress is the progress of admin.Backend.RepairIncomplete since it began. Failed has only
// what is new since the last report.
type IncompleteProgress struct {
	PartitionsTotal int
	// Complete are the partitions that got all data back.
	Complete []ring.PartitionID
	// Accepted lists the partitions that serve reads again although some of their data may be lost.
	Accepted []ring.PartitionID
	// Failed says which partitions could not be repaired, and why.
	Failed []string
}

// SalvageScope says what admin.Backend.Salvage reads, and which values it writes although they may have
// been deleted since. It only counts the others of these kinds.
type SalvageScope struct {
	// Directory is the data directory of a removed member.
	Directory string
	// StrictKeys selects the strict keys that the cluster has no value for.
	StrictKeys bool
	// InDoubt selects the values that may bring back deleted data, or count an increment twice.
	InDoubt bool
	// PartialTransactions makes StrictKeys also select the keys that may be only a part of a transaction.
	PartialTransactions bool
}

// SalvageProgress is the progress of admin.Backend.Salvage since it began.
type SalvageProgress struct {
	// Member and Name are the id and the name of the member whose data directory is read.
	Member                          ring.MemberID
	Name                            string
	PartitionsTotal, PartitionsDone int
	// ObjectsRead and BytesRead count the objects and the bytes of their encodings. A hint counts
	// once for each replica slot.
	ObjectsRead int
	BytesRead   int64
	// CopiesChanged counts the owners' copies that the salvaged objects have updated.
	CopiesChanged int
	// ObjectsHinted counts the objects stored as hints for unreachable owners. ObjectsLeft counts the
	// objects that could be neither delivered to an owner nor stored as a hint, and the strict keys
	// that could not be read or written.
	ObjectsHinted, ObjectsLeft int
	// ObjectsInDoubt counts those of ObjectsLeft that are written only on request. StrictKeysInDoubt of
	// them need SalvageScope.PartialTransactions, and the others SalvageScope.InDoubt.
	ObjectsInDoubt, StrictKeysInDoubt int
	RecordsDamaged                    int
	// StrictKeysUnfinished counts the lost strict keys that were in an unfinished transaction.
	StrictKeysUnfinished int
	// The next three fields count the strict (linearizable) keys that have an unexpired value in
	// the salvaged directory:
	//   - StrictKeysMissing: the cluster has no value, and the key was not restored.
	//   - StrictKeysWritten: the cluster had no value, and the key was restored.
	//   - StrictKeysDiffering: the cluster has a different value, and keeps it.
	StrictKeysMissing, StrictKeysWritten, StrictKeysDiffering int
	// PartitionsLeft lists the partitions that still have unsalvaged objects other than those in doubt,
	// or that could not be read completely.
	PartitionsLeft []ring.PartitionID
	// LastError is the most recent error that left an object unmerged or showed a corrupt record, or
	// nil.
	LastError error
}
