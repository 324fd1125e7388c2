package onewriter

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// snapshotSet has a snapshot of each storage member.
type snapshotSet struct {
	// members are in the order of their snapshots.
	members []*cluster.Member
	// dirs has the snapshots, and addrs the addresses that the members had then.
	dirs, addrs map[*cluster.Member]string
	// held is what the cluster held before the first snapshot, and replicated what all its members did.
	held, replicated *diskCopy
	types            []*sharedType
	// last is the time of the last snapshot.
	last time.Duration
	// hasRestarts is set if members restarted between the snapshots.
	hasRestarts bool
}

func (r *disasterRun) takeSnapshots(ctx context.Context) (err error) {
	r.snapshots, err = r.copyMembers(ctx)
	return err
}

// newSnapshotSet returns a set that has no snapshot yet.
func (r *disasterRun) newSnapshotSet() *snapshotSet {
	return &snapshotSet{
		members: r.shuffled(), dirs: map[*cluster.Member]string{}, addrs: map[*cluster.Member]string{},
		held: r.snapshot(r.production), replicated: r.replicated, types: slices.Clone(r.types),
	}
}

// copyMembers copies all storage members: at once or one by one, while they run or after a clean stop.
func (r *disasterRun) copyMembers(ctx context.Context) (*snapshotSet, error) {
	set := r.newSnapshotSet()
	isAtOnce, isStopped := chance(r.rng, 40), chance(r.rng, 50)
	set.hasRestarts = isStopped && !isAtOnce
	if isAtOnce {
		return set, r.copyAtOnce(ctx, set, set.members, isStopped)
	}
	for i := range set.members {
		if i > 0 {
			if err := inOrder(ctx, r.sometimes(50, r.changeSetting), r.work, r.sometimes(50, r.repair)); err != nil {
				return nil, err
			}
		}
		if err := r.copyAtOnce(ctx, set, set.members[i:i+1], isStopped); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// copyAtOnce adds snapshots of one instant to the set.
func (r *disasterRun) copyAtOnce(ctx context.Context, set *snapshotSet, members []*cluster.Member, isStopped bool) error {
	for _, m := range members {
		set.dirs[m] = r.newDir("snapshot")
		set.addrs[m] = m.Addr()
	}
	set.last = r.now()
	r.recordEvent(nil, "the operator takes snapshots of %s", memberNames(members))
	if !isStopped {
		if err := eachOrError(members, (*cluster.Member).Pause); err != nil {
			return errors.Join(err, r.exited())
		}
		return eachOrError(members, func(m *cluster.Member) error { return m.Snapshot(set.dirs[m]) })
	}
	r.stopMembers(true, members...)
	if err := eachOrError(members, func(m *cluster.Member) error { return m.Copy(set.dirs[m]) }); err != nil {
		return err
	}
	return r.startAndAwait(ctx, members)
}

// restoreSnapshots follows docs/snapshots.md. The operator may forget to stop the gateway, let the
// applications in early, or leave out the repair.
func (r *disasterRun) restoreSnapshots(ctx context.Context) error {
	if err := inOrder(ctx, r.sometimes(80, r.stopGateway), r.putSnapshotsBack); err != nil {
		return err
	}
	if chance(r.rng, 15) {
		if err := r.changeAddresses(ctx, r.snapshots.members); err != nil {
			return err
		}
	}
	err := inOrder(ctx, r.sometimes(20, r.launchGateway))
	if err != nil {
		return err
	}
	if r.snapshots.hasRestarts && chance(r.rng, 50) { // the operator has read the page to its end
		err = r.recoverByHand(ctx)
	} else if err = r.startRestored(ctx); r.needsRecoveryByHand(err) {
		r.recordEvent(nil, "the operator has to recover by hand: %v", err)
		err = inOrder(ctx, r.putSnapshotsBack, r.recoverByHand)
	}
	if err != nil {
		return err
	}
	return inOrder(ctx, r.sometimes(40, r.launchGateway, r.waitAndRepair), r.work, r.noteState)
}

// waitAndRepair is the step of the manual that brings the restored replicas together.
func (r *disasterRun) waitAndRepair(ctx context.Context) error {
	if _, err := r.insist(ctx, "status", "--wait", "1m"); err != nil {
		return err
	}
	return r.repair(ctx)
}

// putSnapshotsBack stops all storage members, and leaves those of the snapshots ready for their start.
func (r *disasterRun) putSnapshotsBack(context.Context) error {
	set := r.snapshots
	r.production.disconnect()
	r.stopMembers(false, r.production.Members()...)
	each(r.production.Members(), (*cluster.Member).Gone)
	each(set.members, (*cluster.Member).Return)
	r.recordEvent(nil, "the snapshots of %.1f to %.1f are put back", set.held.at.Seconds(), set.last.Seconds())
	r.types = slices.Clone(set.types)
	r.replicated = set.replicated
	for _, t := range r.types {
		t.Rewind(r.production.Name, set.held.held[t], set.last, r.now())
	}
	return eachOrError(set.members, func(m *cluster.Member) error { return m.Replace(set.dirs[m], "") })
}

// startRestored starts the restored members in any order.
func (r *disasterRun) startRestored(ctx context.Context) error {
	members := r.shuffled()
	if chance(r.rng, 30) {
		if err := r.startMembers(ctx, members[1:]...); err != nil {
			return err
		}
		r.workEarly(ctx)
		members = members[:1]
	}
	return r.startAndAwait(ctx, members)
}

// needsRecoveryByHand reports whether the restored members have failed in a way for which the manual
// has that remedy.
func (r *disasterRun) needsRecoveryByHand(err error) bool {
	if err == nil {
		return false
	}
	for _, message := range []string{"older than this member's last start", "newer than the cluster state"} {
		if strings.Contains(err.Error(), message) {
			return true
		}
	}
	return errors.Is(err, context.DeadlineExceeded) && slices.ContainsFunc(r.snapshots.members, func(m *cluster.Member) bool {
		log, _ := m.Log() // a log that can't be read shows no event
		return bytes.Contains(log, []byte("state_differs"))
	})
}

// recoverByHand recovers from the member with the oldest snapshot.
func (r *disasterRun) recoverByHand(ctx context.Context) error {
	oldest, others := r.snapshots.members[0], slices.Clone(r.snapshots.members[1:])
	if chance(r.rng, 50) {
		slices.Reverse(others)
	}
	if err := r.startMembers(ctx, oldest); err != nil {
		return err
	}
	if err := r.recoverAt(ctx, oldest); err != nil {
		return err
	}
	return r.startOneByOne(ctx, others)
}
