package reports

import "time"

// Disk is the state of the disk with a member's data directory.
type Disk struct {
	FreeBytes, ReserveBytes int64
	// Full means that less than the reserve is free, so that writes are refused.
	Full bool
	// StoreBytes is how much space the member's store takes.
	StoreBytes int64
	// FailedVnodes is how many vnodes refuse requests because the disk returned errors.
	FailedVnodes int
	Purge        Purge
}

// Purge describes a member's purges, which remove old values from its files.
type Purge struct {
	Completed uint64
	// UpToMillis is the time up to which the member is purged, in Unix milliseconds, or 0. Age is the time since
	// then or, without a purge, since the member could first have begun one.
	UpToMillis int64
	Age        time.Duration
	// IsPending is true if a purge is in progress, or was asked for. Progress goes from 0 to 1.
	IsPending bool
	Progress  float64
	// Obstacle says why the last attempt has failed, or is empty.
	Obstacle string
}

// Way names an I/O mechanism. Reason explains why the fastest mechanism is not used, and is empty
// if it is.
type Way struct{ Name, Reason string }
