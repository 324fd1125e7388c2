package onewriter

import (
	"context"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// rollBackOne puts one member back to a snapshot, as a hypervisor does. A second member was down during the
// writes since, so only the third has them. That must lose nothing.
func (r *disasterRun) rollBackOne(ctx context.Context) error {
	members := r.shuffled()
	victim, absent, witness := members[0], members[1], members[2]
	// A snapshot from before the record of its member's start would be refused.
	if err := awaitStarts(ctx, members); err != nil {
		return err
	}
	set := r.newSnapshotSet()
	if err := r.copyAtOnce(ctx, set, members[:1], false); err != nil {
		return err
	}
	r.stopMembers(chance(r.rng, 50), absent)
	if err := inOrder(ctx, r.connectClients, r.sometimes(50, r.changeSetting), r.work); err != nil {
		return err
	}
	r.stopMembers(chance(r.rng, 30), victim)
	r.recordEvent(nil, "%s is put back to its snapshot of %.1f", victim.Name, set.last.Seconds())
	if err := victim.Replace(set.dirs[victim], ""); err != nil {
		return err
	}
	if chance(r.rng, 30) {
		if err := r.changeAddresses(ctx, members[:1]); err != nil {
			return err
		}
	}
	if err := r.startMembers(ctx, victim); err != nil {
		return err
	}
	last := absent
	if chance(r.rng, 70) {
		r.stopMembers(false, witness)
		if err := r.startMembers(ctx, absent); err != nil {
			return err
		}
		r.reviewEarly(ctx)
		last = witness
	}
	if err := r.startAndAwait(ctx, []*cluster.Member{last}); err != nil {
		return err
	}
	r.review(ctx, 100, r.types, r.production)
	return r.waitAndRepair(ctx)
}

// reviewEarly has the clients read while the only member with the last writes is down. The cluster may refuse them.
func (r *disasterRun) reviewEarly(ctx context.Context) {
	r.production.mayRefuse = true
	defer func() { r.production.mayRefuse = false }()
	soon, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if r.connectClients(soon) == nil {
		r.review(soon, 0, r.types, r.production)
	}
}
