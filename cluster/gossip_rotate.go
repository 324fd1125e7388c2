package cluster

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// keyStageEvery is how often the leader tries to advance a key rotation. The leader also waits this
// long after each stage, so that packets sent in the previous stage can arrive.
const keyStageEvery = 500 * time.Millisecond

// keyRotation is the part of a Node that takes a rotation of the gossip key through its stages.
type keyRotation struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus
}

func (k *keyRotation) start() { k.running.Go(k.keepGossipKeys) }

func newGossipKey() []byte {
	key := make([]byte, state.GossipKeyBytes)
	_, _ = rand.Read(key) // never fails: it ends the process instead
	return key
}

// RotateGossipKey begins to replace the gossip key by a random one, unless a rotation is in
// progress already. It returns the number of the rotation, which the leader then completes. If the
// key would travel between hosts without TLS, RotateGossipKey refuses, unless allowUnencrypted is
// set. Other errors are those of Change.
func (n *Node) RotateGossipKey(ctx context.Context, allowUnencrypted bool) (rotation uint64, err error) {
	err = n.Change(ctx, func(s *state.State) (state.Command, error) {
		rotation = s.GossipKeys.Rotation
		if s.GossipKeys.Rotating() {
			return state.Command{}, nil
		}
		if !s.Has(state.CapabilityTLSOnly) && !isOnOneHost(s) && !allowUnencrypted {
			return state.Command{}, replica.Errorf(replica.KindPrecondition,
				"not all members require TLS, so the new key could be read on the network: switch the cluster to TLS, or accept that with --allow-unencrypted")
		}
		rotation++
		return state.Command{
			StepGossipKeys: &state.StepGossipKeys{From: s.GossipKeys.KeyStep, Key: newGossipKey()},
		}, nil
	})
	return rotation, err
}

// isOnOneHost reports whether all members reach each other over loopback.
func isOnOneHost(s *state.State) bool {
	for _, m := range s.Members {
		if !m.Gone && !isLoopback(m.GRPC) {
			return false
		}
	}
	return true
}

// keepGossipKeys runs until the node stops. While this member is the leader, it starts and advances
// rotations of the gossip key.
func (k *keyRotation) keepGossipKeys() {
	for clock.Sleep(k.ctx, clock.UntilTick(keyStageEvery)) {
		if leader, ok := k.consensus.leader(); !ok || leader != k.id {
			continue
		}
		step := k.nextKeyStep()
		if step == nil {
			continue
		}
		if err := k.consensus.propose(state.Command{StepGossipKeys: step}); err != nil {
			k.log.Debug("the rotation of the gossip key did not advance", "error", err)
		} else if keys := k.State().GossipKeys; !keys.Rotating() {
			event.GossipKeyRotated.Report(k.log, "fingerprint", fingerprint(keys.Key))
		}
		clock.Sleep(k.ctx, keyStageEvery)
	}
}

// nextKeyStep returns the command that starts or advances a gossip key rotation, or nil if none is
// due. A rotation advances once all members have reached its current stage. Members that are down
// are not waited for: they can fetch the cluster state, which contains the keys, without gossip.
func (k *keyRotation) nextKeyStep() *state.StepGossipKeys {
	s := k.State()
	step := s.GossipKeys.KeyStep
	behind := func(m MemberKeys) bool { return !m.Down && m.Step != step }
	switch {
	case s.NeedsGossipKey():
		return &state.StepGossipKeys{From: step, Key: newGossipKey()}
	case step.Rotating() && !slices.ContainsFunc(k.askAll(k.ctx), behind):
		return &state.StepGossipKeys{From: step}
	}
	return nil
}
