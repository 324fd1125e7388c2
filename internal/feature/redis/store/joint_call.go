package store

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

// This file and joint_runner.go commit calls across keysets in joint writes, which take no locks:
//
//  1. The client's member queues the call under its first keyset, and sends the waiting calls to the
//     coordinator of that keyset's owners, as a batch with IsJoint.
//  2. The coordinator executes the batch on its own copies of the keysets. One joint write stores the
//     changes, with the batch's stored result in the first keyset, if no version has changed.
//  3. If the answer is lost, the sender repeats the batch at a runner, like any other. The runner finds the
//     stored result. Or it stores one that returns the calls, and that write makes the joint write fail.
//  4. A call that is returned has had no effect, and takes locks.

// A batch for a joint write ends at these limits. A larger call takes locks.
const (
	jointKeysMax  = 256
	jointBytesMax = 256 << 10
)

// tryJointWrite has the call committed in a joint write. If the result is not final, and there is no
// error, the call has had no effect.
func (p *activeCall) tryJointWrite() (keyset.Result, error) {
	returned := keyset.Result{Outcome: keyset.Returned}
	if !p.suitsJointWrite() {
		return returned, nil
	}
	keys := make([]replica.Key, len(p.call.plan.keys))
	for i, key := range p.call.plan.keys {
		keys[i] = keyset.Of(key).Key()
	}
	coordinator, ok := p.store.member.JointCoordinator(keys)
	if !ok || p.store.silent.has(coordinator) {
		return returned, nil
	}
	if p.isAbandoned() {
		return keyset.Result{}, errAbandoned
	}
	e := &pendingStep{step: p.step, deadline: p.deadline, coordinator: coordinator, keys: len(keys)}
	return e.await(func() { p.store.spanning.addInWave(p.id, e) })
}

func (p *activeCall) suitsJointWrite() bool {
	c := p.call
	switch {
	case !c.isPlain() || !c.plan.isSpread, len(c.plan.keys) > jointKeysMax, p.step.Size() > jointBytesMax:
		return false
	case c.GivesWay && !c.MayWrite(): // it would write all keysets, only to read them
		return false
	}
	// A backup's hold and this member's own locks would keep the call waiting, which only a transaction can.
	return !p.gate().IsHeld() && p.store.keyQueues.InUse(c.plan.keys) == 0
}

func startJointSender(l queueConsumer[*pendingStep]) {
	(&batchSender{queueConsumer: l, isJoint: true}).next()
}

func firstJointBatch(pending []*pendingStep) []*pendingStep {
	keys, bytes := 0, 0
	end := slices.IndexFunc(pending, func(e *pendingStep) bool {
		keys += e.keys
		bytes += e.step.Size()
		return keys > jointKeysMax || bytes > jointBytesMax
	})
	if end < 0 {
		return pending
	}
	return pending[:end]
}
