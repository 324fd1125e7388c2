package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/replica"
)

// This release can't run beside one that is older than 0.8. Whichever member starts second is refused.
// The transport refuses releases up to 0.6 by their wire version. Release 0.7 has the wire version
// of 0.8, but sends no process id in its calls and answers.
//
// A cluster state that lists such members is fine: after a stop of all, each stays listed with its
// old release until it has started.

// sharedWireVersion is the wire version of both release 0.7 and release 0.8.
const sharedWireVersion = 11

// OldReleaseError returns the error of a Transport's call to addr, if the member there shares no wire version
// with this one. It has replica.ReasonOtherCluster, so that it ends no member that already runs.
func OldReleaseError(addr string) error {
	return fmt.Errorf("the member at %s %w: %w", addr, version.ErrOldRelease, replica.ReasonOtherCluster.Errorf("%s", version.UpgradeStep))
}

// oldMemberError returns the refusal of a start, because the named member runs release 0.7.
func oldMemberError(name string) error {
	return replica.Errorf(replica.KindPrecondition, "%v", version.OldReleaseError("member "+name))
}

// checkCallerRelease refuses a member of release 0.7 that joins or starts. It lets other calls pass,
// because a refusal would end a running member, although this one may be the one that is out of place.
func (n *Node) checkCallerRelease(kind string, q callRequest) error {
	switch {
	case q.Process != 0:
		return nil
	case kind == callJoin && q.Member != nil:
		return oldMemberError(q.Member.Name)
	case kind == callReturn:
		return oldMemberError(n.State().NameOf(q.From))
	}
	return nil
}

// checkNotAmongOldReleases returns an error if a starting member has reached a release up to 0.6, and
// no member that it can talk to. In an upgraded cluster, a forgotten old member blocks no start.
func checkNotAmongOldReleases(replies []addressedResponse) (refusal error) {
	for _, r := range replies {
		if r.err == nil {
			return nil
		}
		if errors.Is(r.err, version.ErrOldRelease) {
			refusal = r.err
		}
	}
	return refusal
}

// checkReleasesOfOthers returns an error if a member of release 0.7 runs, unless the cluster has recorded
// a start of this release. That member was then unreachable during the upgrade, and is the one out of
// place. Otherwise it could keep all others from restarting.
func (n *Node) checkReleasesOfOthers(ctx context.Context) error {
	members := slices.Collect(maps.Values(n.State().Members))
	hasUpgraded := func(m state.Member) bool { return m.WireVersion > sharedWireVersion && m.Starts > 0 }
	if slices.ContainsFunc(members, hasUpgraded) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	refusals := make([]error, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		if m.WireVersion != sharedWireVersion || m.Gone || m.ID == n.id {
			continue
		}
		all.Go(func() {
			a, err := n.ask(ctx, m.GRPC, callClock, callRequest{})
			if err == nil && a.From == m.ID && a.Process == 0 {
				refusals[i] = oldMemberError(m.Name)
			}
		})
	}
	all.Wait()
	return cmp.Or(refusals...)
}
