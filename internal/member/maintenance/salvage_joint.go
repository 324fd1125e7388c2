package maintenance

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// readJoints handles the joint writes that were unfinished when the removed member stopped. It has to run
// before any key is salvaged.
//
// A decided record has states that the member may not have stored yet, so readJoints enters them in
// s.decided. A pending record does not show whether the other owners have committed it, so its keys are
// in doubt.
func (s *salvageJob) readJoints(ctx context.Context) error {
	joints, err := vnode.ReadJoints(s.store)
	if errors.Is(err, vnode.ErrCorruptJoint) || vnode.IsCorrupt(err) {
		s.reportUnknownTransaction(err)
	} else if err != nil {
		return err
	}
	s.decided = make(map[replica.Key]replica.JointState)
	for _, record := range joints.Decided {
		for _, state := range record.Offers[0] {
			if err := s.enterDecided(state); err != nil {
				return fmt.Errorf("reading the key %q in bucket %q: %w", state.Key.Key, state.Key.Bucket, err)
			}
		}
	}
	for _, record := range joints.Decided {
		if err := s.checkJoint(ctx, record.Offers[0], true); err != nil {
			return err
		}
	}
	for _, record := range joints.Pending {
		if err := s.checkJoint(ctx, record.Offers[0], false); err != nil {
			return err
		}
	}
	return nil
}

// enterDecided enters a state in s.decided, unless the member has a later one. A key is released before
// the record is deleted, so it may have been written again.
func (s *salvageJob) enterDecided(state replica.JointState) error {
	if state.Object == nil {
		return nil
	}
	decided, err := causal.DecodeObject(state.Object)
	if err != nil {
		return err
	}
	known, err := s.oldObject(state.Key)
	if err == nil && decided.Ballots().Accepted > known.Ballots().Accepted {
		s.decided[state.Key] = state
	}
	return err
}

// checkJoint enters the keys of a joint write in s.unfinished, and reports those that the cluster lacks.
// It does neither if the write is sure to come back whole. That is so if it is decided, and the cluster
// has no other value than the store for any of its keys.
func (s *salvageJob) checkJoint(ctx context.Context, states []replica.JointState, isDecided bool) error {
	isWhole := isDecided
	var lacking []replica.Key
	for _, state := range states {
		k := state.Key
		if _, isKnown := s.runner.node.State().BucketType(k.Type); !isKnown {
			continue
		}
		found, err := s.runner.coord.Get(ctx, replica.Get{Key: k})
		if err != nil {
			return fmt.Errorf("reading the key %q in bucket %q: %w", k.Key, k.Bucket, err)
		}
		if !found.Object.Live() {
			lacking = append(lacking, k)
			continue
		}
		old, err := s.oldObject(k)
		isSame := err == nil && old.Live() && bytes.Equal(old.Siblings[0].Value, found.Object.Siblings[0].Value)
		isWhole = isWhole && isSame
	}
	if isWhole {
		return nil
	}
	for _, state := range states {
		s.unfinished[state.Key] = true
	}
	for _, k := range lacking {
		s.reportInDoubt(k)
	}
	return nil
}
