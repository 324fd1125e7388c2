package replica

import (
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// ReadsKeysMax is the maximum number of keys in one Reads message.
const ReadsKeysMax = 256

// Reads is a batch of reads of strict keys with the same replication factor. The receiving member
// passes a Read for each key to the vnode of that key's partition.
type Reads struct {
	Class int
	// BytesMax limits the size of each encoded object in the answer. A larger object is left out.
	BytesMax int
	Keys     []KeyRead
}

// KeyRead is one key of a Reads.
type KeyRead struct {
	Partition ring.PartitionID
	Key       Key
	// Full asks for the object as well, and not only for its ballots.
	Full bool
}

// ReadsAnswer has a report for each key of a Reads, in the same order.
type ReadsAnswer struct{ Reports []KeyReport }

// KeyReport is the result for one key of a Reads message, condensed from the vnode's ReadAnswer.
type KeyReport struct {
	// Answered is false if the vnode has refused the Read. The other fields are then zero.
	Answered bool
	// Voted, Accepted and Merged describe the owner's Paxos state for the key; see register.Report.
	Voted            bool
	Accepted, Merged causal.Ballot
	// Object is the key's encoded object, as in ReadAnswer. It is nil if it exceeds Reads.BytesMax.
	Object []byte
}

func (Reads) message()       {}
func (ReadsAnswer) message() {}
