package onewriter

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/onewriter/ledger"
)

// diskCopy is a copy of a site's disks, as the ledger sees it.
type diskCopy struct {
	at    time.Duration
	held  map[*sharedType]ledger.Disks
	roles map[*sharedType]homeRole
	// dialled are the flows of the links that the site had made. Their directions come back with the copy.
	dialled []replicationFlow
}

func (r *sitesRun) snapshot(s *site) *diskCopy {
	c := &diskCopy{at: r.now(), held: map[*sharedType]ledger.Disks{}, roles: map[*sharedType]homeRole{}}
	for _, t := range r.types {
		c.held[t], c.roles[t] = t.Copy(s.Name), t.roles[s]
	}
	return c
}

// lose records that a site was reset to a disk copy, or that it is no longer known to hold any
// write.
func (r *sitesRun) lose(s *site, left map[*sharedType]ledger.Disks) {
	for _, t := range r.types {
		t.PutBack(s.Name, left[t], r.now())
	}
	s.damagedAt = r.now()
}

func (s *site) copyOf(m *cluster.Member) string { return filepath.Join(s.Data(), "copy-of-"+m.Name) }

// copyDisks stops a site for a copy of all its disks.
func (r *sitesRun) copyDisks(ctx context.Context) error {
	s := pick(r.rng, r.up()...)
	if !r.askStatus(ctx, s) {
		return errNotNow
	}
	s.kill()
	for _, m := range s.Members() {
		if err := errors.Join(os.RemoveAll(s.copyOf(m)), m.Copy(s.copyOf(m))); err != nil {
			return err
		}
	}
	s.copied = r.snapshot(s)
	s.copied.dialled = filter(r.flowsAt(s), func(f replicationFlow) bool { return r.pairOf(f.from, f.to).dialler == s })
	r.recordEvent(nil, "all disks of %s are copied", s)
	return r.start(ctx, s)
}

// putBack starts a site from the last copy of its disks. Occasionally, clients reach it before the other sites do.
func (r *sitesRun) putBack(ctx context.Context) error {
	s, ok := draw(r.rng, r.sites, func(s *site) bool { return s.copied != nil })
	if !ok {
		return errNotNow
	}
	s.kill()
	if chance(r.rng, 40) {
		r.cutLines(r.pairsOf(s)...)
	}
	for _, m := range s.Members() {
		if err := m.Replace(s.copyOf(m), ""); err != nil {
			return err
		}
	}
	r.recordEvent(nil, "all disks of %s are put back to %.1f", s, s.copied.at.Seconds())
	r.lose(s, s.copied.held)
	for _, t := range r.types {
		role := s.copied.roles[t]
		role.isUnaware = true
		t.roles[s] = role
	}
	for _, f := range s.copied.dialled {
		f.typ.Release(f.from.Name)
	}
	return r.start(ctx, s)
}

// acceptLoss empties the stores of more members than a site can spare, and has it go on with what is left.
func (r *sitesRun) acceptLoss(ctx context.Context) error {
	s := pick(r.rng, r.up()...)
	s.kill()
	members := s.Members()
	r.rng.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	for _, m := range members[:s.replicas] {
		if err := m.Wipe("store"); err != nil {
			return err
		}
	}
	r.recordEvent(nil, "%d of the %d members of %s lose their stores, and the loss is accepted",
		s.replicas, len(members), s)
	if err := r.start(ctx, s); err != nil {
		return err
	}
	defer r.lose(s, nil)
	return r.awaitComplete(ctx, s)
}

// awaitComplete accepts losses until the site answers for all partitions.
func (r *sitesRun) awaitComplete(ctx context.Context, s *site) error {
	return await(ctx, s.Name+" to answer again", func(ctx context.Context) error {
		_, refusal := r.ctl(ctx, s, "repair", "incomplete", "--i-accept-data-loss")
		if _, err := r.ctl(ctx, s, "buckets", "--r", "all", "--timeout", "3s"); err != nil {
			sleep(ctx, time.Second)
			return errors.Join(refusal, err)
		}
		return nil
	})
}

// withoutMember stops one member of a site of three. The others have to answer for all keys, and take writes.
func (r *sitesRun) withoutMember(
	ctx context.Context, then func(s *site, away *cluster.Member, before *diskCopy) error,
) error {
	s, ok := draw(r.rng, r.up(), func(s *site) bool { return s.replicas == 3 })
	if !ok {
		return errNotNow
	}
	before := r.snapshot(s)
	if err := patiently(ctx, s.Copied); err != nil {
		return err
	}
	m := pick(r.rng, s.Members()...)
	m.Kill()
	r.recordEvent(nil, "member %s of %s is killed", m.Name, s)
	if err := r.connect(ctx, s); err != nil {
		return err
	}
	r.review(ctx, 100, r.types, s)
	r.write(ctx)
	r.write(ctx)
	sleep(ctx, 2*time.Second)
	return then(s, m, before)
}

func (r *sitesRun) restartMember(ctx context.Context) error {
	return r.withoutMember(ctx, func(s *site, m *cluster.Member, _ *diskCopy) error {
		if err := r.start(ctx, s); err != nil {
			return err
		}
		r.recordEvent(nil, "member %s of %s is back", m.Name, s)
		// A link looks at one owner, so its promises count only once the owners agree.
		err := patiently(ctx, s.Copied)
		s.damagedAt = r.now()
		return err
	})
}

// recoverSite loses two of three members permanently, and rebuilds the site from the third, which
// has missed the last writes.
func (r *sitesRun) recoverSite(ctx context.Context) error {
	return r.withoutMember(ctx, func(s *site, survivor *cluster.Member, before *diskCopy) error {
		lost := slices.DeleteFunc(s.Members(), func(m *cluster.Member) bool { return m == survivor })
		s.kill()
		s.copied = nil // the copy belongs to the former members
		each(lost, (*cluster.Member).Gone)
		r.recordEvent(nil, "the other members of %s are gone for good, and it is recovered from %s", s, survivor.Name)
		if err := survivor.Start(ctx); err != nil {
			return err
		}
		if err := r.retryCommand(ctx, s, "recover", "--i-accept-data-loss"); err != nil {
			return err
		}
		for _, old := range lost {
			added, err := s.Add(ctx)
			if err != nil {
				return err
			}
			if err := r.retryCommand(ctx, s, "replace", old.Name, added.Name, "--gone"); err != nil {
				return err
			}
		}
		defer r.lose(s, before.held)
		return r.commit(ctx, s, "--accept-data-loss")
	})
}

// raiseReplicas takes a site to three members and three replicas.
func (r *sitesRun) raiseReplicas(ctx context.Context) error {
	s, ok := draw(r.rng, r.up(), func(s *site) bool { return s.replicas == 1 })
	if !ok || slices.ContainsFunc(r.sites, func(other *site) bool { return other != s && len(other.Members()) > 1 }) {
		return errNotNow
	}
	r.recordEvent(nil, "%s gets three replicas", s)
	s.replicas = 3
	s.copied = nil
	for len(s.Members()) < s.replicas {
		added, err := s.Add(ctx)
		if err != nil {
			return err
		}
		if err := r.retryCommand(ctx, s, "join", added.Name); err != nil {
			return err
		}
	}
	if err := r.retryCommand(ctx, s, "set-replicas", "3"); err != nil {
		return err
	}
	return r.commit(ctx, s)
}

// commit carries out the staged changes of a site's members.
func (r *sitesRun) commit(ctx context.Context, s *site, flags ...string) error {
	if err := r.retryCommand(ctx, s, append([]string{"commit", "--yes", "--wait"}, flags...)...); err != nil {
		return err
	}
	if err := r.start(ctx, s); err != nil {
		return err
	}
	if err := r.awaitComplete(ctx, s); err != nil {
		return err
	}
	r.recordEvent(nil, "the moves at %s are done", s)
	return patiently(ctx, s.Copied)
}

// fillDisk has a site refuse writes for a while. A link that falls behind meanwhile has to say why.
func (r *sitesRun) fillDisk(ctx context.Context) error {
	s := pick(r.rng, r.up()...)
	r.recordEvent(nil, "the disks of %s are full", s)
	s.isFull = true
	defer func() { s.isFull = false }()
	// A reserve above the free space counts as a full disk.
	if err := r.retryCommand(ctx, s, "settings", "set", "disk_reserve_bytes", "900TiB"); err != nil {
		return err
	}
	r.pollStatus(ctx)
	following := filter(r.flowsAt(s), func(f replicationFlow) bool {
		return f.to == s && f.from.isUp() && f.isFollowing() && r.pairOf(f.from, s).isUp()
	})
	for range 3 {
		sleep(ctx, 2*time.Second)
		r.write(ctx)
	}
	r.awaitReasons(ctx, s, following)
	r.recordEvent(nil, "%s has room again", s)
	return r.retryCommand(ctx, s, "settings", "reset", "disk_reserve_bytes")
}
