package datadir

// The files and directories of one member:
//
//	identity.json  which member this is, and of which cluster
//	starts.json    how often the member has started
//	state.json     the cluster state
//	peers.json     where the other members were last seen
//	store.json     the name of the store
//	progress.json  how far the raft log and the state were written; padded with spaces to a fixed size
//	DUPLICATE      only if the member was found to run elsewhere too: the refusal to start, as text
//	raft/          the raft log: the bbolt file log.db, and snapshots/
//	raft.NAME/     the same, for a log that a recovery has begun
//	store/         the Pebble store, whose keys storage/keys.go lists
//
// Each of these JSON files has a checksum: state.json from [WithChecksumLine], and the others from
// [WithChecksumField].
const (
	IdentityFile  = "identity.json"
	StartsFile    = "starts.json"
	StateFile     = "state.json"
	PeersFile     = "peers.json"
	StoreFile     = "store.json"
	ProgressFile  = "progress.json"
	DuplicateFile = "DUPLICATE"
	RaftDir       = "raft"
	StoreDir      = "store"
)
