// Package datadir names the files in a member's data directory, and sets them aside when the member is out of its cluster.
// Package cluster locks the directory, and knows what the files hold.
package datadir

// The files and directories of one member.
const (
	IdentityFile = "identity.json"
	StartsFile   = "starts.json"
	StateFile    = "state.json"
	PeersFile    = "peers.json"
	StoreFile    = "store.json"
	RaftDir      = "raft"
	StoreDir     = "store"
)
