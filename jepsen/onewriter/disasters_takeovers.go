package onewriter

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// takeOverOne starts a copy while its original is down, which looks like a move. The original then
// has to be refused, and the operator follows "If a copy has taken over" in docs/cluster.md.
func (r *disasterRun) takeOverOne(ctx context.Context) error {
	originals := r.shuffled()[:1]
	original := originals[0]
	copies, err := r.startCopiesInstead(ctx, originals, joinFlags(r.production.Members()))
	defer each(copies, (*cluster.Member).Kill)
	if err != nil {
		return err
	}
	if err := r.connectClients(ctx); err != nil {
		return err
	}
	r.insert(ctx, r.production)
	if chance(r.rng, 50) {
		r.stopCopies(copies)
	}
	_ = r.startMembers(ctx, original) // it may serve for a moment
	err = await(ctx, original.Name+" to be refused", func(context.Context) error {
		if original.Running() {
			return errors.New("it runs, although a copy has started in its place")
		}
		return nil
	})
	if err != nil {
		return err
	}
	if message := original.LastMessage(); !strings.Contains(message, "copy") {
		r.fail(nil, "an original does not say that a copy has taken over", message)
	}
	r.stopCopies(copies)
	originalDisk := r.newDir("original")
	if err := original.Replace("", originalDisk); err != nil {
		return err
	}
	if err := r.rebuild(ctx, original); err != nil {
		return err
	}
	if err := r.salvage(ctx, originalDisk); err != nil {
		return err
	}
	return r.salvage(ctx, copies[0].Dir)
}

func (r *disasterRun) salvage(ctx context.Context, dir string) error {
	return await(ctx, "the salvage of "+dir, func(ctx context.Context) error {
		// The directory may have missed the deletion of a key. The operator does not bring that back.
		said, isDone := r.command(ctx, r.production, nil, "salvage", dir, "--timeout", "30s")
		if !isDone && !strings.Contains(said, "--strict-keys") && !strings.Contains(said, "--in-doubt") {
			return errors.New(said)
		}
		return nil
	})
}

// takeOverAll starts a staging cluster from copies while production is down. Production then has to
// come back with all its writes, and with none of the copies'.
func (r *disasterRun) takeOverAll(ctx context.Context) error {
	if err := inOrder(ctx, r.sometimes(60, r.stopGateway)); err != nil {
		return err
	}
	originals := r.shuffled()
	copies, err := r.startCopiesInstead(ctx, originals, nil)
	defer each(copies, (*cluster.Member).Kill)
	if err != nil {
		return err
	}
	r.writeToCopies(ctx, copies)
	if chance(r.rng, 30) {
		r.stopCopies(copies)
	}
	err = r.startAndAwait(ctx, originals)
	if err != nil && strings.Contains(err.Error(), "copy") {
		r.stopCopies(copies)
		return r.reviveOriginals(ctx, originals)
	}
	if err != nil {
		return err
	}
	r.writeToCopies(ctx, copies)
	return r.work(ctx)
}

// advisesRemoval matches the file that a member's message says to remove once its copy is stopped.
var advisesRemoval = regexp.MustCompile(`stop that process for good, and remove (/\S+)`)

// reviveOriginals follows the messages of originals that have met their copies, which are stopped by now.
func (r *disasterRun) reviveOriginals(ctx context.Context, originals []*cluster.Member) error {
	r.stopMembers(true, originals...)
	for _, m := range originals {
		if advice := advisesRemoval.FindStringSubmatch(m.LastMessage()); advice != nil {
			r.recordEvent(nil, "the operator removes %s", advice[1])
			if err := os.Remove(advice[1]); err != nil {
				return err
			}
		}
	}
	return r.startAndAwait(ctx, originals)
}

// startCopiesInstead copies running members, stops them after further writes, and starts the copies at
// other addresses. It returns once the cluster has recorded these starts.
func (r *disasterRun) startCopiesInstead(
	ctx context.Context, originals []*cluster.Member, flags []string,
) ([]*cluster.Member, error) {
	// A copy from before the record of its original's start would be refused.
	if err := awaitStarts(ctx, originals); err != nil {
		return nil, err
	}
	set := r.newSnapshotSet()
	if err := r.copyAtOnce(ctx, set, originals, false); err != nil {
		return nil, err
	}
	if err := r.work(ctx); err != nil {
		return nil, err
	}
	r.stopMembers(chance(r.rng, 60), originals...)
	copies, err := r.prepareCopies(ctx, set, originals)
	if err != nil {
		return nil, err
	}
	r.recordEvent(nil, "copies of %s start in their place", memberNames(copies))
	if err := r.startInOrder(ctx, copies, append(flags, joinFlags(copies)...)); err != nil {
		return copies, err
	}
	return copies, awaitStarts(ctx, copies)
}

func (r *disasterRun) stopCopies(copies []*cluster.Member) {
	r.recordEvent(nil, "the operator kills the copies")
	each(copies, (*cluster.Member).Kill)
}

// awaitStarts waits until the cluster state has the present start of each member.
func awaitStarts(ctx context.Context, members []*cluster.Member) error {
	return eachOrError(members, func(m *cluster.Member) error {
		return await(ctx, "the start of "+m.Name+" to be recorded", func(ctx context.Context) error {
			status, err := m.Admin().Status(ctx, &ringdv1.StatusRequest{})
			if err != nil || !status.StartCommitted {
				return errors.Join(err, fmt.Errorf("its log ends with: %s", m.LastMessage()))
			}
			return nil
		})
	})
}
