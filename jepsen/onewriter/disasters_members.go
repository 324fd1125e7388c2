package onewriter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// shuffled returns the storage members in a random order.
func (r *disasterRun) shuffled() []*cluster.Member {
	members := r.production.Members()
	r.rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return members
}

func memberNames(members []*cluster.Member) string {
	var all []string
	for _, m := range members {
		all = append(all, m.Name)
	}
	return strings.Join(all, ", ")
}

// joinFlags returns the flags that name the members' present addresses.
func joinFlags(members []*cluster.Member) (flags []string) {
	for _, m := range members {
		flags = append(flags, "--join", m.Addr())
	}
	return flags
}

// startInOrder starts processes at once or with pauses, and waits until each serves or has exited.
func (r *disasterRun) startInOrder(ctx context.Context, members []*cluster.Member, flags []string) error {
	pause := pick(r.rng, 0, 0, 300*time.Millisecond, 2*time.Second)
	return eachOrError(members, func(m *cluster.Member) error {
		sleep(ctx, time.Duration(slices.Index(members, m))*pause)
		err := m.Start(ctx, flags...)
		if errors.Is(err, process.ErrEnded) {
			r.recordEvent(nil, "%s at %s exits: %s", m.Name, m.Addr(), m.LastMessage())
			return fmt.Errorf("%w: %s", err, m.LastMessage())
		}
		return err
	})
}

// startMembers starts storage members of production.
func (r *disasterRun) startMembers(ctx context.Context, members ...*cluster.Member) error {
	r.recordEvent(nil, "the operator starts %s", memberNames(members))
	return r.startInOrder(ctx, members, joinFlags(r.production.Members()))
}

// startAndAwait starts the storage members that are missing, and waits for all.
func (r *disasterRun) startAndAwait(ctx context.Context, members []*cluster.Member) error {
	if err := r.startMembers(ctx, members...); err != nil {
		return err
	}
	return r.awaitMembers(ctx)
}

// stopMembers stops members cleanly, or kills them.
func (r *disasterRun) stopMembers(isClean bool, members ...*cluster.Member) {
	how := "kills"
	if isClean {
		how = "stops"
	}
	r.recordEvent(nil, "the operator %s %s", how, memberNames(members))
	each(members, func(m *cluster.Member) {
		if isClean && m.Running() {
			if err := m.Stop(); err != nil {
				r.recordEvent(nil, "the stop is not clean: %v", err)
			}
		}
		m.Kill()
	})
}

// awaitMembers waits until all storage members see each other, a leader and the same ring. It returns
// an errExited as soon as one has exited.
func (r *disasterRun) awaitMembers(ctx context.Context) error {
	err := await(ctx, "the members to agree", func(ctx context.Context) error {
		if r.exited() != nil {
			return nil
		}
		return r.agree(ctx, r.production.Members())
	})
	if err := errors.Join(err, r.exited()); err != nil {
		return err
	}
	return r.connect(ctx, r.production)
}

// agree returns an error unless the members see each other at their addresses, a leader and the same ring.
func (r *disasterRun) agree(ctx context.Context, members []*cluster.Member) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var epoch string
	for i, m := range members {
		status, err := m.Admin().Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		if i == 0 {
			epoch = status.Epoch.String()
		}
		if status.Leader == "" || status.Epoch.String() != epoch {
			return fmt.Errorf("%s has the leader %q and the epoch %v, and %s the epoch %s",
				m.Name, status.Leader, status.Epoch, members[0].Name, epoch)
		}
		for _, other := range members {
			if !slices.ContainsFunc(status.Members, func(seen *ringdv1.Member) bool {
				return seen.Name == other.Name && seen.Liveness == ringdv1.Member_ALIVE
			}) {
				return fmt.Errorf("%s does not see %s", m.Name, other.Name)
			}
		}
	}
	return nil
}

func (r *disasterRun) restart(ctx context.Context, members []*cluster.Member) error {
	r.stopMembers(chance(r.rng, 60), members...)
	return r.startAndAwait(ctx, members)
}

func (r *disasterRun) restartSome(ctx context.Context) error {
	return r.restart(ctx, r.shuffled()[:1+r.rng.IntN(3)])
}

// moveMembers starts some members or all at new addresses.
func (r *disasterRun) moveMembers(ctx context.Context) error {
	members := r.shuffled()[:1+r.rng.IntN(3)]
	r.stopMembers(chance(r.rng, 60), members...)
	if err := r.changeAddresses(ctx, members); err != nil {
		return err
	}
	return r.startAndAwait(ctx, members)
}

// changeAddresses moves stopped members. If all move, the gateway needs a restart with another --join.
func (r *disasterRun) changeAddresses(ctx context.Context, members []*cluster.Member) error {
	for _, m := range members {
		m.Move(firstMovedAddress + r.moves%cluster.AddressesPerSite)
		r.moves++
		r.recordEvent(nil, "%s moves to %s", m.Name, m.Addr())
	}
	if len(members) < len(r.production.Members()) {
		return nil
	}
	return inOrder(ctx, r.stopGateway)
}

// replaceOne replaces a member that is gone for good. That must lose nothing.
func (r *disasterRun) replaceOne(ctx context.Context) error {
	lost := r.shuffled()[:1]
	r.stopMembers(false, lost...)
	if err := inOrder(ctx, r.connectClients, r.work); err != nil {
		return err
	}
	return r.replace(ctx, lost)
}

func (r *disasterRun) connectClients(ctx context.Context) error { return r.connect(ctx, r.production) }

// replace follows "A member that is gone for good" in docs/members.md.
func (r *disasterRun) replace(ctx context.Context, lost []*cluster.Member, commitFlags ...string) error {
	each(lost, (*cluster.Member).Gone)
	for _, old := range lost {
		added, err := r.production.Add(ctx)
		if err != nil {
			return err
		}
		if _, err := r.insist(ctx, "replace", old.Name, added.Name, "--gone"); err != nil {
			return err
		}
	}
	commit := append([]string{"commit", "--yes", "--wait", "--every", "300ms"}, commitFlags...)
	if _, err := r.insist(ctx, commit...); err != nil {
		return err
	}
	return inOrder(ctx, r.awaitMembers, r.sometimes(50, r.repair))
}

// loseMajority follows "Most voting members are gone for good" in docs/troubleshooting.md. Sometimes
// the lost members return after all, and then nothing may be lost.
func (r *disasterRun) loseMajority(ctx context.Context) error {
	if err := inOrder(ctx, r.sometimes(70, r.repair), r.work); err != nil {
		return err
	}
	members := r.shuffled()
	survivor, lost := members[0], members[1:]
	r.stopMembers(chance(r.rng, 30), lost...)
	if err := r.recoverAt(ctx, survivor); err != nil {
		return err
	}
	var err error
	if chance(r.rng, 35) {
		err = r.startOneByOne(ctx, lost)
	} else {
		// The survivor may lack the writes since the last repair. The flag accepts their loss.
		r.lose(r.production, r.replicated.held)
		err = r.replace(ctx, lost, "--accept-data-loss")
	}
	if err != nil {
		return err
	}
	return r.noteState(ctx)
}

// recoverAt runs "recover" at the only storage member that runs, until a generation has begun.
func (r *disasterRun) recoverAt(ctx context.Context, m *cluster.Member) error {
	return await(ctx, "a recovery at "+m.Name, func(ctx context.Context) error {
		said, isDone := r.command(ctx, r.production, nil, "recover", "--i-accept-data-loss")
		if isDone || strings.Contains(said, "began recovery generation") {
			return nil
		}
		sleep(ctx, time.Second)
		return errors.New(said)
	})
}

// startOneByOne starts the members that a recovery has not reached. Sometimes the applications don't
// wait for the last one.
func (r *disasterRun) startOneByOne(ctx context.Context, members []*cluster.Member) error {
	for i, m := range members {
		if err := r.startMembers(ctx, m); err != nil {
			return err
		}
		if i < len(members)-1 && chance(r.rng, 40) {
			r.workEarly(ctx)
		}
	}
	return r.awaitMembers(ctx)
}

// workEarly has the clients write while a member is missing. The cluster may refuse them.
func (r *disasterRun) workEarly(ctx context.Context) {
	r.recordEvent(nil, "the applications start while a member is missing")
	r.production.mayRefuse = true
	defer func() { r.production.mayRefuse = false }()
	soon, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	running := filter(r.production.Members(), (*cluster.Member).Running)
	agree := func(ctx context.Context) error { return r.agree(ctx, running) }
	if len(running) < 2 || await(soon, "a leader", agree) != nil {
		return
	}
	_ = inOrder(soon, r.connectClients, func(context.Context) error { return r.work(ctx) }) // a refusal is allowed
}
