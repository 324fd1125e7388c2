package services

import (
	"context"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The Go client waits for a call as long as the member answers its probes. So a member
// that clients can reach, but that can't reach an entity's state, has to give the call up itself.

// isolationCheckEvery is how often a member checks that it can still finish a slow call.
const isolationCheckEvery = time.Second

var errIsolated = replica.Errorf(replica.KindNotOwner,
	"the member reaches too few of the members that store the service's states")

// runUnlessIsolated runs a call that its client can resend, and stops waiting for it if this member is isolated.
func (r *Router) runUnlessIsolated(
	ctx context.Context, host *entity.Host, p ring.PartitionID, call replica.Call, traceparent string,
) (replica.CallAnswer, error) {
	i := slices.IndexFunc(r.config.Own, func(d *entity.Definition) bool { return d.Name == call.Service })
	if i < 0 || r.config.Own[i].Kind == entity.InMemory {
		return host.Call(ctx, p, call, traceparent)
	}
	def := r.config.Own[i]
	target := call.Target
	// Other calls may need no other member, for example if they only read a Merging entity.
	if def.Kind == entity.Strict && target == replica.TargetEntity && r.isIsolated(def, target, p) {
		return replica.CallAnswer{}, errIsolated
	}
	watched, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	watch := time.AfterFunc(isolationCheckEvery, func() {
		for !r.isIsolated(def, target, p) {
			if !clock.Sleep(watched, isolationCheckEvery) {
				return
			}
		}
		giveUp(errIsolated)
	})
	defer watch.Stop()
	return host.Call(watched, p, call, traceparent)
}

// isIsolated reports whether this member reaches too few others to use a service's states in partition p.
func (r *Router) isIsolated(def *entity.Definition, target replica.CallTarget, p ring.PartitionID) bool {
	clusterState := r.config.Node.State()
	t, exists := clusterState.BucketTypes[def.BucketType]
	if !exists || !clusterState.Ring.HasOwners() || r.ReachesMajority(def.BucketType, p) {
		return false
	}
	if def.Kind == entity.Strict || target == replica.TargetPartition {
		return true
	}
	// A Merging entity needs one owner to read, and W members to write.
	owners := clusterState.Ring.FirstOwners(p, t.N)
	writers := 0
	for id, m := range clusterState.Members {
		isFallback := t.Sloppy() && m.StoresForOthers()
		if (isFallback || slices.Contains(owners, id)) && r.isUp(id) {
			writers++
		}
	}
	return !slices.ContainsFunc(owners, r.isUp) || writers < t.W.Resolve(len(owners))
}
