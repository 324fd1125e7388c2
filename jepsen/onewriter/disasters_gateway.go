package onewriter

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// gateway is production's gateway. No snapshot has its directory.
type gateway struct {
	*cluster.Member
	// isStopped is set if the operator has stopped it.
	isStopped bool
	// oldDirs has a copy of its directory from each stop.
	oldDirs []string
}

func (r *disasterRun) addGateway(ctx context.Context) error {
	m, err := r.others.AddStopped(ctx)
	if err != nil {
		return err
	}
	m.Name = "gateway"
	m.Args = append(m.Args, "--role", "gateway")
	r.gateway = gateway{Member: m, isStopped: true}
	return inOrder(ctx, r.startGateway, r.keepGatewayDir)
}

// keepGatewayDir copies the directory of the gateway, whether it runs or not.
func (r *disasterRun) keepGatewayDir(context.Context) error {
	g, dir := &r.gateway, r.newDir("gateway")
	g.oldDirs = append(g.oldDirs, dir)
	if g.Running() {
		return g.Snapshot(dir)
	}
	return g.Copy(dir)
}

func (r *disasterRun) stopGateway(ctx context.Context) error {
	g := &r.gateway
	if g.isStopped {
		return errNotNow
	}
	if err := r.gatewayExited(); err != nil {
		return err
	}
	r.stopMembers(chance(r.rng, 60), g.Member)
	g.isStopped = true
	return r.keepGatewayDir(ctx)
}

// revertGateway starts the gateway from a directory that it had earlier, perhaps in a history that
// snapshots have undone since.
func (r *disasterRun) revertGateway(ctx context.Context) error {
	dir := pick(r.rng, r.gateway.oldDirs...)
	if err := inOrder(ctx, r.stopGateway); err != nil {
		return err
	}
	r.recordEvent(nil, "the gateway gets back directory %d of %d",
		slices.Index(r.gateway.oldDirs, dir)+1, len(r.gateway.oldDirs))
	if err := r.gateway.Replace(dir, ""); err != nil {
		return err
	}
	return r.startGateway(ctx)
}

// launchGateway starts the gateway's process, whether or not storage members run.
func (r *disasterRun) launchGateway(ctx context.Context) error {
	if !r.gateway.isStopped {
		return errNotNow
	}
	r.gateway.isStopped = false
	return r.startMembers(ctx, r.gateway.Member)
}

// startGateway starts the gateway. Whatever its directory has, it has to rejoin by itself, and must reset no feed.
func (r *disasterRun) startGateway(ctx context.Context) error {
	if !r.gateway.isStopped {
		return errNotNow
	}
	hasFeed := slices.ContainsFunc(r.types, func(t *sharedType) bool { return t.kind == strict })
	readFeed := []string{"changes", "--bucket-type", string(strict), "--from", "now"}
	readFeed = append(readFeed, "--position-file", r.newDir("position"))
	if hasFeed {
		if _, err := r.insist(ctx, readFeed...); err != nil {
			return err
		}
	}
	if err := r.launchGateway(ctx); err != nil {
		return err
	}
	// A state that does harm may do so only at the next change.
	if err := inOrder(ctx, r.awaitGateway, r.checkState, r.changeSetting, r.awaitGateway); err != nil {
		return err
	}
	r.report.increment(r.report.Promises, "a gateway rejoins by itself")
	if !hasFeed || r.isOver(ctx) {
		return nil
	}
	_, err := r.insist(ctx, readFeed...)
	return err
}

// awaitGateway waits until the gateway is a member with production's ring, and forwards requests.
func (r *disasterRun) awaitGateway(ctx context.Context) error {
	if r.gateway.isStopped {
		return errNotNow
	}
	g := r.gateway.Member
	exited := func() error { return errors.Join(r.exited(), r.gatewayExited()) }
	err := await(ctx, "the gateway to rejoin", func(ctx context.Context) error {
		if exited() != nil {
			return nil
		}
		if err := r.agree(ctx, append(r.production.Members(), g)); err != nil {
			return err
		}
		key := &ringdv1.Key{BucketType: string(plain), Bucket: []byte("b"), Key: []byte("k0")}
		_, err := ringdv1.NewKVClient(g.Conn()).Get(ctx, &ringdv1.GetRequest{Key: key})
		if status.Code(err) == codes.NotFound {
			return nil
		}
		return err
	})
	return errors.Join(err, exited())
}

func (r *disasterRun) gatewayExited() error {
	if r.gateway.Running() {
		return nil
	}
	return fmt.Errorf("%w: the gateway says: %s", errExited, r.gateway.LastMessage())
}
