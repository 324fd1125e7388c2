package state

import "github.com/ringd/ringd/replica"

// GossipKeyBytes is the length of the keys in GossipKeys, which are keys of AES-256.
const GossipKeyBytes = 32

// KeyStage says how far the rotation of a gossip key has come. Two members understand each other as
// long as they are at most one stage apart.
type KeyStage int

// The stages of a rotation, in order.
const (
	KeyAccepted KeyStage = iota + 1 // members send with the old key, and accept both
	KeyUsed                         // members send with the new key, and accept both
	KeyAlone                        // the old key is forgotten, and the rotation is complete
)

// KeyStep names one stage of one gossip key rotation.
type KeyStep struct {
	// Rotation numbers the rotation: it counts the gossip keys that the cluster state has held so far.
	Rotation uint64   `json:"rotation"`
	Stage    KeyStage `json:"stage"`
}

// Rotating reports whether a rotation is in progress.
func (s KeyStep) Rotating() bool { return s.Stage == KeyAccepted || s.Stage == KeyUsed }

// GossipKeys holds the keys that encrypt gossip. With the zero value, each member uses the key that
// it was started with, if any. That key never enters the cluster state.
type GossipKeys struct {
	KeyStep
	// Key is the newest key.
	Key []byte `json:"key"`
	// Old is the key that a rotation in progress replaces. It is empty in the first rotation.
	Old []byte `json:"old,omitempty"`
	// Exposed is true if Key may have travelled between members without TLS.
	Exposed bool `json:"exposed,omitempty"`
}

// FirstGossipKeys returns the keys of a cluster that is created with the given gossip key.
func FirstGossipKeys(key []byte) GossipKeys {
	return GossipKeys{KeyStep: KeyStep{Rotation: 1, Stage: KeyAlone}, Key: key}
}

// Keyring returns the keys that a member accepts, given the key that it was started with. The
// member encrypts with the first key of the result. An empty key stands for gossip without
// encryption.
func (k GossipKeys) Keyring(startedWith []byte) [][]byte {
	old := k.Old
	if len(old) == 0 {
		old = startedWith
	}
	switch k.Stage {
	case KeyAccepted:
		return [][]byte{old, k.Key}
	case KeyUsed:
		return [][]byte{k.Key, old}
	case KeyAlone:
		return [][]byte{k.Key}
	}
	return [][]byte{startedWith}
}

// check returns an error if an invariant does not hold.
func (k GossipKeys) check() error {
	keyBytes, oldBytes := 0, 0
	if k.Rotation > 0 {
		keyBytes = GossipKeyBytes
	}
	if k.Rotation > 1 && k.Rotating() {
		oldBytes = GossipKeyBytes
	}
	if (k.Rotation > 0) != (k.Rotating() || k.Stage == KeyAlone) || len(k.Key) != keyBytes || len(k.Old) != oldBytes {
		return replica.Invalid("gossip_keys", "the new key has %d bytes and the old key %d, which does not fit stage %d of rotation %d",
			len(k.Key), len(k.Old), k.Stage, k.Rotation)
	}
	return nil
}

// StepGossipKeys advances the current key rotation to its next stage, or starts a rotation if none
// is in progress.
type StepGossipKeys struct {
	// From is the step on which the command is based. If the keys are at any other step, the
	// command is refused with KindAborted.
	From KeyStep `json:"from"`
	// Key is the new key, if the command starts a rotation.
	Key []byte `json:"key,omitempty"`
}

func (s *State) stepGossipKeys(c StepGossipKeys) error {
	k := &s.GossipKeys
	switch {
	case k.KeyStep != c.From:
		return replica.Errorf(replica.KindAborted, "the gossip keys have changed in the meantime")
	case k.Stage == KeyAccepted:
		k.Stage = KeyUsed
	case k.Stage == KeyUsed:
		k.Stage = KeyAlone
		k.Old = nil
	default:
		*k = GossipKeys{
			KeyStep: KeyStep{Rotation: k.Rotation + 1, Stage: KeyAccepted},
			Key:     c.Key,
			Old:     k.Key,
			Exposed: !s.Has(CapabilityTLSOnly),
		}
	}
	return k.check()
}

// NeedsGossipKey reports whether the cluster should make a new key by itself: all members require
// TLS, and the state has either no key or one that may have travelled without TLS.
func (s *State) NeedsGossipKey() bool {
	k := s.GossipKeys
	return !k.Rotating() && (k.Rotation == 0 || k.Exposed) && s.Has(CapabilityTLSOnly) && s.Has(capabilityGossipKeys)
}

// shareGossipKeys is called for a member that joins or starts. It marks the keys as exposed if the
// member does not require TLS.
func (s *State) shareGossipKeys(m Member) {
	if s.GossipKeys.Rotation != 0 && !m.Has(CapabilityTLSOnly) {
		s.GossipKeys.Exposed = true
	}
}
