package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"github.com/ringd/ringd/cluster/state"
)

// hashedState is a cluster state with the hashes by which members compare it. Each hash is computed
// when it is first needed.
type hashedState struct {
	*state.State
	id state.ID
	// hash returns the contentHash, and encodedHash the hash of the state as this release encodes it.
	hash, encodedHash func() string
}

func newHashedState(s *state.State) *hashedState {
	return &hashedState{
		State:       s,
		id:          state.IDOf(s),
		hash:        sync.OnceValue(func() string { return contentHash(s) }),
		encodedHash: sync.OnceValue(func() string { return savedFingerprint(s).Hash }),
	}
}

// equals reports whether s and other have the same content. It tries the cheap comparisons first,
// because a member gets many states a second while slots move, and requests wait for them.
func (s *hashedState) equals(other *hashedState) bool {
	return s.State == other.State || s.encodedHash() == other.encodedHash() || s.hash() == other.hash()
}

// contentHash hashes the JSON form of s with sorted keys, and without empty fields. So the hash does
// not depend on whether s was decoded or computed, nor on unused fields that a later release adds.
// All releases must compute the same hash.
func contentHash(s *state.State) string {
	encoded, _ := s.Encode() // A state that can't be encoded ends the member when it is saved.
	d := json.NewDecoder(bytes.NewReader(encoded))
	d.UseNumber()
	var tree any
	_ = d.Decode(&tree)
	dropEmptyFields(tree)
	canonical, _ := json.Marshal(tree)
	return hashOf(canonical)
}

// dropEmptyFields removes the empty fields at all levels of a JSON value, and reports whether the
// value itself is then empty.
func dropEmptyFields(value any) (isEmpty bool) {
	switch v := value.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(_ string, field any) bool { return dropEmptyFields(field) })
		return len(v) == 0
	case []any:
		for _, element := range v {
			dropEmptyFields(element)
		}
		return len(v) == 0
	case json.Number:
		return v == "0"
	case string:
		return v == ""
	case bool:
		return !v
	}
	return true
}

// historyMax is how many states a stateHistory keeps. Members that follow the log are rarely that
// many versions apart.
const historyMax = 32

// stateHistory holds the latest states that a member has computed from its own raft log.
type stateHistory struct {
	mu struct {
		sync.Mutex
		states []*hashedState // the oldest first
	}
}

// add records s. It forgets the oldest state, but never the one with the version of served, which may be nil.
func (h *stateHistory) add(s, served *state.State) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.states = append(h.mu.states, newHashedState(s))
	if len(h.mu.states) <= historyMax {
		return
	}
	oldest := 0
	if served != nil && h.mu.states[0].id == state.IDOf(served) {
		oldest = 1
	}
	h.mu.states = slices.Delete(h.mu.states, oldest, oldest+1)
}

// find returns the state with the given id, or nil.
func (h *stateHistory) find(id state.ID) *hashedState {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range slices.Backward(h.mu.states) {
		if s.id == id {
			return s
		}
	}
	return nil
}

// savedFingerprint returns the fingerprint that the member's progress has after s was saved. It
// hashes the encoded state as it is, which is cheaper than contentHash.
func savedFingerprint(s *state.State) state.Fingerprint {
	encoded, _ := s.Encode() // A state that can't be encoded was never saved.
	return state.Fingerprint{ID: state.IDOf(s), Hash: hashOf(encoded)}
}

// hashOf hashes an encoded state. The hash is cryptographic, because the state holds secrets.
func hashOf(encoded []byte) string {
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:16])
}
