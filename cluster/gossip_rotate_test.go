package cluster

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ringd/ringd/cluster/state"
)

func mutualTLS(c *Config) { c.Capabilities = c.Capabilities.With(state.CapabilityTLSOnly) }

func (h *host) completes(rotation uint64) {
	h.t.Helper()
	h.await("the rotation is complete", func() bool {
		return h.node.State().GossipKeys.KeyStep == state.KeyStep{Rotation: rotation, Stage: state.KeyAlone}
	})
}

// A key travels without TLS only on request. It survives a restart, and is replaced once all members require TLS.
func TestGossipKeyAndTLS(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	a, b := newHost(t, f, "a"), newHost(t, f, "b")
	a.start(begin)
	b.start(gateway, joining(a.addr))
	_, err := b.node.RotateGossipKey(within(t), false)
	mustSay(t, err, "not all members require TLS")
	a.completes(must(b.node.RotateGossipKey(within(t), true)))
	exposed := a.node.keyring()

	a.stop()
	a.start(mutualTLS, func(c *Config) { c.GossipKey = make([]byte, 16) })
	a.started()
	wantEqual(t, "the keys after a restart", a.node.keyring(), exposed)
	wantEqual(t, "a step is due while b has no TLS", a.node.keys.nextKeyStep() != nil, false)
	b.stop()
	b.start(gateway, mutualTLS)
	b.completes(2)
	wantEqual(t, "a further step is due", a.node.keys.nextKeyStep() != nil, false)
	for _, key := range [][]byte{nil, exposed[0], a.node.keyring()[0]} {
		err := outsider(t, a.dir.ClusterID(), key).Join(a.node.GossipAddress())
		wantEqual(t, "gossip is accepted with "+fingerprint(key), err == nil, bytes.Equal(key, b.node.keyring()[0]))
	}
}

// A rotation waits for a member that is up and behind. It outlasts its leader, and a second request begins no other.
func TestRotationWaitsAndResumes(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	a, b := newHost(t, f, "a"), newHost(t, f, "b")
	a.start(begin, mutualTLS)
	b.start(gateway, mutualTLS, joining(a.addr))
	b.started()
	func() {
		b.node.serving.Lock() // b can't take over any state.
		defer b.node.serving.Unlock()
		wantEqual(t, "the rotation", must(a.node.RotateGossipKey(within(t), false)), 2)
		a.stop()
		a.start(mutualTLS)
		a.started()
		wantEqual(t, "the repeated rotation", must(a.node.RotateGossipKey(within(t), false)), 2)
		wantEqual(t, "a step is due while b is behind", a.node.keys.nextKeyStep() != nil, false)
	}()
	b.completes(2)
}

// Members that are one stage apart accept each other's gossip.
func TestStagesUnderstandEachOther(t *testing.T) {
	for _, flag := range [][]byte{nil, make([]byte, 16)} {
		accepts := func(to, from *state.State) bool {
			return slices.ContainsFunc(to.GossipKeys.Keyring(flag), func(key []byte) bool { return bytes.Equal(key, from.GossipKeys.Keyring(flag)[0]) })
		}
		s := must(firstState(t).Apply(state.Command{StartMember: &state.StartMember{ID: memberID(1), Nonce: "n", GRPC: "m1:1", Weight: 1, Capabilities: state.ReleaseCapabilities}}))
		for range 2 * state.KeyAlone {
			step := state.Command{StepGossipKeys: &state.StepGossipKeys{From: s.GossipKeys.KeyStep, Key: newGossipKey()}}
			next := must(state.Decode(must(must(s.Apply(step)).Encode())))
			if !accepts(s, next) || !accepts(next, s) {
				t.Errorf("%+v and %+v don't understand each other", s.GossipKeys.KeyStep, next.GossipKeys.KeyStep)
			}
			_, err := next.Apply(step)
			mustSay(t, err, "in the meantime")
			s = next
		}
	}
}
