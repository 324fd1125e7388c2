package reports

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

// Way names an I/O mechanism. Reason explains why the fastest mechanism is not used, and is empty
// if it is.
type Way struct{ Name, Reason string }
