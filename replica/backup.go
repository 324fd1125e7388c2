package replica

// With the messages in this file, a member reads its own vnodes for a backup.

// ReadObjects asks for the whole objects whose keys are in [From, Before), in key order. The answer
// is a ScanObjectsAnswer. Unlike ScanObjects, it fails if the vnode is missing data or an object is
// corrupt.
type ReadObjects struct{ From, Before Key }

// ReadKeyLog asks for the first page of the given range of a vnode's log of changed keys.
type ReadKeyLog struct{ Range LogRange }

// ReadKeyLogAnswer has consecutive entries from the beginning of the range. It is empty if the log
// does not have the range's first entry.
type ReadKeyLogAnswer struct {
	Keys []Key
	// Sum is the XOR of the changes that these log entries made to the root hashes of all Merkle trees.
	Sum uint64
}

// RetainKeyLog asks a vnode to keep its key log from the entry From on, until the log has grown by
// BytesMax, or the vnode restarts. It replaces the previous such request.
type RetainKeyLog struct {
	From     uint64
	BytesMax int64
}

// RetainKeyLogAnswer answers RetainKeyLog.
type RetainKeyLogAnswer struct {
	// Done is false if the vnode has more old entries to trim. The sender should then repeat its request.
	Done bool
}

// EraseKeyLog asks a vnode to forget all entries of its key log that no backup has retained.
type EraseKeyLog struct{}

// EraseKeyLogAnswer answers EraseKeyLog.
type EraseKeyLogAnswer struct{}

func (EraseKeyLog) message()        {}
func (EraseKeyLogAnswer) message()  {}
func (RetainKeyLog) message()       {}
func (RetainKeyLogAnswer) message() {}
func (ReadObjects) message()        {}
func (ReadKeyLog) message()         {}
func (ReadKeyLogAnswer) message()   {}
