package cluster

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/ringd/ringd/cluster/state"
)

// stateFingerprint identifies a cluster state and its content.
type stateFingerprint struct {
	clusterStateID
	Hash string `json:"hash"`
}

// savedFingerprint returns the fingerprint that the member's progress has after s was saved. It
// hashes the encoded state as it is, which is cheaper than contentHash.
func savedFingerprint(s *state.State) stateFingerprint {
	encoded, _ := s.Encode() // A state that can't be encoded was never saved.
	return stateFingerprint{stateIDOf(s), hashOf(encoded)}
}

// hashOf hashes an encoded state. The hash is cryptographic, because the state holds secrets.
func hashOf(encoded []byte) string {
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:16])
}

// isBefore reports whether id belongs to an earlier generation than other, or to an earlier version of the same log.
func (id clusterStateID) isBefore(other clusterStateID) bool {
	if id.Log == other.Log {
		return id.Version < other.Version
	}
	return id.Generation < other.Generation
}
