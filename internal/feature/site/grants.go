package site

import (
	"context"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// grantChecker checks the permissions of another site during one RPC of the SiteLines service.
// Refusals are written to the audit log.
type grantChecker struct {
	ctx    context.Context
	caller request.Caller
	rpc    string
}

func newGrantChecker(ctx context.Context, method string) grantChecker {
	return grantChecker{ctx, request.CallerOf(ctx), "SiteLines." + method}
}

// everything is passed instead of a bucket type's name to check a cluster-wide grant.
const everything = ""

func (r grantChecker) check(action account.Action, bucketType string) error {
	return r.caller.Check(r.ctx, guard.Request{
		Action: r.rpc,
		Need:   account.Need{Action: action, Range: account.Range{Type: bucketType}},
	})
}

// checkCarries checks that the caller may replicate bucketType in direction d, as seen from this
// site. The "list" grant is always needed, because comparisons reveal key names to both sites.
func (r grantChecker) checkCarries(bucketType string, d state.Direction) error {
	err := r.check(account.List, bucketType)
	if err == nil && d.Sends {
		err = r.check(account.Read, bucketType)
	}
	if err == nil && d.Receives {
		err = r.check(account.Write, bucketType)
	}
	return err
}

// checkShares checks that the caller has the "administer" grant if linking would create or
// reconfigure bucketType at this site. An operator would need the same grant for that change.
func (r grantChecker) checkShares(clusterState *state.State, bucketType string) error {
	t, exists := clusterState.BucketType(bucketType)
	on, act := bucketType, "be shared with other sites, and get a feed"
	switch {
	case !exists:
		on, act = everything, "be created"
	case t.IsShared() && t.Feed.IsOn():
		return nil
	}
	if err := r.check(account.Administer, on); err != nil {
		return replica.Errorf(replica.KindOf(err),
			"bucket type %.80q has to %s, but the permission check failed (%v): the administer grant is needed only while linking", bucketType, act, err)
	}
	return nil
}

// mayEndTerm reports whether to trust the caller's claim that another site was promoted to be the
// bucket type's home. That claim stops the old home's writes. The link's own user is trusted even
// if it may only read, because a standby has to be able to take over. A link that was made while
// accounts were off has no user, so it trusts every user that may carry the type.
func (r grantChecker) mayEndTerm(e linkEnd) bool {
	return e.link.Login.User == "" || r.hasOffered(e.link) || r.mayWrite(e.bucketType.Name)
}

// checkMayTakeOver checks that the caller may become the user of a link of t with the given
// cluster. If t has a home, that user can end the home's term, so read grants alone are not enough.
func (r grantChecker) checkMayTakeOver(clusterState *state.State, clusterID string, t replica.BucketType) error {
	old, _ := clusterState.LinkWith(clusterID)
	isLinked := old.CheckHas(t.Name) == nil && r.hasOffered(old)
	if !t.NeedsHome() || isLinked || r.mayWrite(t.Name) {
		return nil
	}
	if err := r.check(account.Administer, t.Name); err != nil {
		return replica.Errorf(replica.KindOf(err),
			"the link lets the other site take over as the home of bucket type %q, but the permission check failed (%v): the administer grant is needed only while linking", t.Name, err)
	}
	return nil
}

func (r grantChecker) mayWrite(bucketType string) bool {
	return r.caller.May(account.Need{Action: account.Write, Range: account.Range{Type: bucketType}})
}

func (r grantChecker) hasOffered(link state.Link) bool { return r.caller.User() == link.Login.User }

// checkOwns checks that the caller is the user who created link, or may administer the cluster.
func (r grantChecker) checkOwns(link state.Link) error {
	if r.hasOffered(link) {
		return nil
	}
	return r.check(account.Administer, everything)
}
