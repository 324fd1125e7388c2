package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// Members with empty data directories that are started with --join, and with --bootstrap or
// --bootstrap-expect, are candidates. One of them, the founder, creates the cluster, and the others
// join it. A candidate asks all addresses of --join, and becomes the founder by these rules:
//   - If an address belongs to a cluster, the candidate joins that cluster.
//   - If TLS fails with an address, the candidate ends with an error: it can't tell whether a cluster is there.
//   - A candidate yields to candidates with a lower id, and waits for their cluster.
//   - A candidate to which all others yield claims to be the founder. A member that agrees to a
//     claim agrees to no other, even after a restart, until the claimant asks again without a
//     claim. The claimant begins the cluster only if all agree.
//   - If an address does not answer, the candidate waits. It goes on without that address once
//     BootstrapWait has passed, both since its start and since the last answer of a member that did
//     not yield.
//   - With --bootstrap-expect N, the members that agree must include N storage members, and must
//     outnumber the silent addresses. The claimant counts as one of them.
//   - With Config.Hosts, they must include all of these hosts.
//
// The member that created a cluster announces it to all addresses of --join for as long as it is
// alone. A member that has learned of a cluster does not create another, even after a restart,
// unless the member that it saw in that cluster has lost its data directory.
//
// These rules ensure that at most one of two new members creates a cluster, provided that one can
// reach the other. If neither can, and both have --bootstrap, each creates a cluster after
// BootstrapWait. DESIGN.md says what --bootstrap-expect guarantees.

// bootstrapper is the part of a Node that brings a member with an empty data directory into its first cluster.
type bootstrapper struct {
	*nodeBase
	peers     *peerDirectory
	consensus *consensus

	discovered discoveredAddrs
	waiting    atomic.Pointer[joinWaitReason] // nil unless the member waits for its first cluster
}

// mayCreateCluster reports whether the member's flags allow it to create a cluster.
func (b *nodeBase) mayCreateCluster() bool {
	return !b.config.NeverFounds && (b.config.Bootstrap || (b.config.Expect > 0 && !b.isGateway()))
}

// enterCluster creates or joins a cluster. It is for a member with an empty data directory.
func (f *bootstrapper) enterCluster(ctx context.Context) error {
	defer f.waiting.Store(nil)
	for {
		err := f.beginOrJoin(ctx)
		if f.config.Expect == 0 || !errors.Is(err, errNotAdmitted) || ctx.Err() != nil {
			return err
		}
	}
}

// beginOrJoin makes one attempt to create or join a cluster.
func (f *bootstrapper) beginOrJoin(ctx context.Context) error {
	begins := f.mayCreateCluster()
	if begins && len(f.config.Join) > 0 {
		var err error
		if begins, err = f.becomeFounder(ctx); err != nil {
			return err
		}
	}
	if begins {
		return f.bootstrap()
	}
	return f.join(ctx)
}

// becomeFounder returns true once this member may create a cluster, and false once there is a cluster to join.
func (f *bootstrapper) becomeFounder(ctx context.Context) (bool, error) {
	if err := f.config.Dir.Withdraw(); err != nil {
		return false, err
	}
	began := clock.Now()
	quiet := began // when a member last objected to this one creating the cluster
	for {
		waited := clock.Now().Sub(quiet)
		p := f.poll(ctx, false)
		if err := f.config.Dir.LostFounder(p.empty); err != nil {
			return false, err
		}
		if p.rival != "" {
			quiet = clock.Now()
		}
		if p.mayFound(waited, f.config.BootstrapWait) {
			var agreed bool
			var err error
			if p, agreed, err = f.claimToFound(ctx, p, waited); err != nil || agreed {
				return agreed, err
			}
		}
		switch {
		case p.cluster != "":
			return false, f.config.Dir.SawCluster(p.cluster)
		case p.refused != nil:
			return false, p.refused
		}
		took := clock.Now().Sub(began)
		if f.config.Expect == 0 && took > f.config.BootstrapWait+joinWithin {
			return false, fmt.Errorf("the member at %s began a cluster, or was chosen to begin one, and can't be joined within %v: check that it is running and can be reached from here; if it is permanently lost, start one member with --bootstrap and without --join",
				p.rival, took.Round(time.Second))
		}
		f.waitFor(p.describeWait(f.config.Dir.Founder()), p.describeSilent())
		if !clock.Sleep(ctx, pollPause(took)) {
			return false, ctx.Err()
		}
	}
}

// pollPause returns how long a member without a cluster waits before polling its peers again, given
// how long it has been polling. The backoff is random, so that two members that want to create the
// cluster don't keep blocking each other. It grows after joinWithin, to reduce the load on DNS.
func pollPause(took time.Duration) time.Duration {
	pause := retryEvery/2 + rand.N(retryEvery)
	if took > joinWithin {
		pause += time.Second
	}
	return pause
}

// claimToFound asks the other members for the right to create the cluster. It returns their
// answers, and whether all members that consented in the earlier poll p still agree. If they don't,
// it withdraws the claim.
func (f *bootstrapper) claimToFound(
	ctx context.Context, p founderPollResult, waited time.Duration,
) (founderPollResult, bool, error) {
	d := f.config.Dir
	if ok, err := d.Claim(f.config.GRPC); err != nil || !ok {
		p.rival = d.Founder().GRPC
		return p, false, err
	}
	answers := f.poll(ctx, true)
	stands := d.Founder().ID == f.id
	if ctx.Err() == nil && stands && len(answers.yield) >= len(p.yield) &&
		answers.mayFound(waited, f.config.BootstrapWait) {
		f.logFounding(answers)
		return answers, true, nil
	}
	return answers, false, d.Withdraw()
}

// logFounding logs why this member creates a cluster.
func (f *bootstrapper) logFounding(p founderPollResult) {
	if p.expect > 0 || p.allYield() {
		event.ClusterBegun.Report(f.log, "others", len(p.yield), "silent", p.describeSilent())
		return
	}
	event.ClusterBegunAlone.Report(f.log,
		"waited", f.config.BootstrapWait, "join", f.config.Join, "others", len(p.yield), "silent", p.describeSilent())
}
