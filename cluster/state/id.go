package state

// ID identifies a state. No two states of a cluster have the same ID.
type ID struct {
	Generation uint64 `json:"generation"`
	Version    uint64 `json:"version"`
	Log        string `json:"log,omitempty"` // the name of the raft log; see State.Log
}

// IDOf returns the ID of s.
func IDOf(s *State) ID {
	return ID{s.Ring.Epoch().Generation, s.Version, s.Log()}
}

// IsBefore reports whether id belongs to an earlier generation than other, or to an earlier version of the same log.
func (id ID) IsBefore(other ID) bool {
	if id.Log == other.Log {
		return id.Version < other.Version
	}
	return id.Generation < other.Generation
}

// Fingerprint identifies a cluster state and its content.
type Fingerprint struct {
	ID
	Hash string `json:"hash"`
}
