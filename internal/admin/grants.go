package admin

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// Grant implements ringdv1.AccountsServer.
func (s *Accounts) Grant(ctx context.Context, r *ringdv1.GrantRequest) (*ringdv1.GrantResponse, error) {
	grants, err := grantsFrom(r.Actions, r.Range)
	if err == nil {
		err = s.checkRange(ctx, r.Range)
	}
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.GrantResponse{}, s.apply(ctx, account.Change{
		Grant: &account.Grants{User: r.User, Role: r.Role, Grants: grants},
	})
}

// Revoke implements ringdv1.AccountsServer.
func (s *Accounts) Revoke(ctx context.Context, r *ringdv1.RevokeRequest) (*ringdv1.RevokeResponse, error) {
	grants, err := grantsFrom(r.Actions, r.Range)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.RevokeResponse{}, s.apply(ctx, account.Change{
		Revoke: &account.Grants{User: r.User, Role: r.Role, Grants: grants},
	})
}

// typesThatNeedNotExist are the types that a grant may name although the cluster has no such bucket type.
var typesThatNeedNotExist = []string{"", request.CallsType, account.TopicsType, account.ScriptsType, state.RedisType}

// checkRange returns an error if r can't match any bucket, which most likely means a typo in the
// grant.
func (s *Accounts) checkRange(ctx context.Context, r *ringdv1.Range) error {
	clusterState, err := stateOf(s.backend)
	if err == nil && len(r.Bucket) > 0 {
		_, err = checks.BucketFrom(r.BucketType, r.Bucket, clusterState.Settings)
	}
	if err == nil && !slices.Contains(typesThatNeedNotExist, r.BucketType) {
		_, err = s.backend.BucketType(ctx, r.BucketType)
	}
	return err
}

func grantsFrom(asked []ringdv1.Action, r *ringdv1.Range) ([]account.Grant, error) {
	if r == nil {
		return nil, replica.Invalid("range", "is missing: to cover all buckets, pass an empty range")
	}
	if len(asked) == 0 || len(asked) > request.DescribedMax {
		return nil, replica.Invalid("actions",
			"the request has %d actions: name one or more of read, write, list and administer, each once", len(asked))
	}
	grants := make([]account.Grant, len(asked))
	on := request.RangeFrom(r)
	for i, a := range asked {
		grants[i] = (account.Grant{Action: request.ActionFrom(a), Range: on})
		if grants[i].Action == "" {
			return nil, replica.Invalid("actions", "%v is not a known action: use read, write, list or administer", a)
		}
	}
	return grants, nil
}

func grantsTo(grants []account.Grant) []*ringdv1.Grant {
	out := make([]*ringdv1.Grant, len(grants))
	for i, g := range grants {
		out[i] = &ringdv1.Grant{
			Action: request.ActionTo(g.Action),
			Range:  &ringdv1.Range{BucketType: g.Range.Type, Bucket: []byte(g.Range.Bucket), Prefix: g.Range.Prefix},
		}
	}
	return out
}
