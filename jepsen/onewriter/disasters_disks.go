package onewriter

import (
	"context"
	"errors"
	"fmt"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// replaceDisk follows "Replacing a disk" in docs/members.md. That must lose nothing.
func (r *disasterRun) replaceDisk(ctx context.Context) error {
	_, _, err := r.giveNewDisk(ctx)
	return err
}

// giveNewDisk gives one member an empty disk, and returns the directory that has the old one.
func (r *disasterRun) giveNewDisk(ctx context.Context) (m *cluster.Member, oldDisk string, err error) {
	m = r.shuffled()[0]
	oldDisk = r.newDir("old-disk")
	r.stopMembers(chance(r.rng, 30), m)
	if err := m.Replace("", oldDisk); err != nil {
		return nil, "", err
	}
	r.recordEvent(nil, "%s gets a new disk", m.Name)
	startEarly := func(ctx context.Context) error { return r.startWithoutData(ctx, m) }
	if err := inOrder(ctx, r.connectClients, r.work, r.sometimes(50, startEarly)); err != nil {
		return nil, "", err
	}
	return m, oldDisk, r.rebuild(ctx, m)
}

// rebuild confirms that the data of m is lost, and starts it. Its data directory has to be empty.
func (r *disasterRun) rebuild(ctx context.Context, m *cluster.Member) error {
	if _, err := r.insist(ctx, "replace-disk", m.Name); err != nil {
		return err
	}
	if err := r.startAndAwait(ctx, []*cluster.Member{m}); err != nil {
		return err
	}
	return inOrder(ctx, r.work, r.awaitRebuild, r.sometimes(50, r.repair))
}

// awaitRebuild waits until no member lists the former member any more.
func (r *disasterRun) awaitRebuild(ctx context.Context) error {
	return eachOrError(r.production.Members(), func(m *cluster.Member) error {
		return await(ctx, "the rebuild to end", func(ctx context.Context) error {
			status, err := m.Admin().Status(ctx, &ringdv1.StatusRequest{})
			if moves := len(status.GetMoves().GetActive()); moves > 0 {
				return fmt.Errorf("%s has %d moves left", m.Name, moves)
			}
			return err
		})
	})
}

// returnOldDisk replaces a disk. Then the host boots without the new disk, and with the old one. Both
// starts have to be refused, and the old disk is salvaged.
func (r *disasterRun) returnOldDisk(ctx context.Context) error {
	m, oldDisk, err := r.giveNewDisk(ctx)
	if err != nil {
		return err
	}
	newDisk := r.newDir("new-disk")
	r.stopMembers(chance(r.rng, 60), m)
	if err := m.Replace("", newDisk); err != nil {
		return err
	}
	r.recordEvent(nil, "the new disk of %s is not mounted", m.Name)
	if err := r.startWithoutData(ctx, m); err != nil {
		return err
	}
	if err := m.Replace(oldDisk, ""); err != nil {
		return err
	}
	r.recordEvent(nil, "the old disk of %s returns", m.Name)
	if err := r.startRefused(ctx, m, "ringctl salvage"); err != nil {
		return err
	}
	if err := m.Replace(newDisk, ""); err != nil {
		return err
	}
	if err := r.startAndAwait(ctx, []*cluster.Member{m}); err != nil {
		return err
	}
	return r.salvage(ctx, oldDisk)
}

// startWithoutData starts m with an empty data directory that nobody has confirmed.
func (r *disasterRun) startWithoutData(ctx context.Context, m *cluster.Member) error {
	return r.startRefused(ctx, m, "ringctl replace-disk "+m.Name)
}

// startRefused starts m, which has to exit with the given advice.
func (r *disasterRun) startRefused(ctx context.Context, m *cluster.Member, advice string) error {
	err := r.startMembers(ctx, m)
	switch {
	case err == nil:
		r.fail(nil, "a member starts on the wrong disk", fmt.Sprintf("%s should have advised %q", m.Name, advice))
		r.stopMembers(false, m)
	case !errors.Is(err, process.ErrEnded):
		return err
	case !strings.Contains(m.LastMessage(), advice):
		r.fail(nil, "a refusal does not advise "+advice, m.LastMessage())
	}
	return nil
}
