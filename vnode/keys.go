package vnode

// The names of the records that a vnode keeps about its partition as a whole. Existing data directories have
// them, so they never change.
const (
	recordSlotStatus = "standing"
	recordIncomplete = "incomplete"
	recordCleared    = "cleared." // and the bucket type
)
