package maintenance

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode"
)

// readJoints handles the joint writes that were unfinished when the removed member stopped. It has to run
// before any key is salvaged.
//
// A decided record has states that the member may not have stored yet, so readJoints enters them in
// s.decided. A pending record does not show whether the other owners have committed it. So the operator
// is told of each of its keys that the cluster lacks.
func (s *salvageJob) readJoints(ctx context.Context) error {
	joints, err := vnode.ReadJoints(s.store)
	if errors.Is(err, vnode.ErrCorruptJoint) {
		s.count(func(sum *reports.SalvageProgress) {
			sum.RecordsDamaged++
			sum.LastError = errors.New("the record of an unfinished transaction is corrupt, so only a part of it may come back")
		})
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
	for _, record := range joints.Pending {
		for _, state := range record.Offers[0] {
			if err := s.checkPending(ctx, state.Key); err != nil {
				return fmt.Errorf("reading the key %q in bucket %q: %w", state.Key.Key, state.Key.Bucket, err)
			}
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

// checkPending reports k, a key of a pending record, as in doubt if the cluster lacks it.
func (s *salvageJob) checkPending(ctx context.Context, k replica.Key) error {
	if _, isKnown := s.runner.node.State().BucketType(k.Type); !isKnown {
		return nil
	}
	found, err := s.runner.coord.Get(ctx, replica.Get{Key: k})
	if err == nil && !found.Object.Live() {
		s.reportInDoubt(k)
	}
	return err
}
