package records

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// Confirm reports whether a key still has a value that the context in r covers. The caller may lack the
// grant to read: only a request for this very key returns such a context, and that of a put covers no
// value that its sender doesn't know.
func (s *Service) Confirm(ctx context.Context, r *ringdv1.ConfirmRequest) (*ringdv1.ConfirmResponse, error) {
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	key, err := checks.KeyFrom(r.Key, clusterState.Settings)
	if err != nil {
		return nil, err
	}
	if err := s.check.CheckPlain(ctx, key.Type); err != nil {
		return nil, err
	}
	if s.check.IsStrict(key.Type) {
		return nil, replica.Invalid("key", "is strict: read it, and compare its version")
	}
	written, err := s.check.Open(key, r.Context)
	if err != nil {
		return nil, err
	}
	if written.Empty() {
		return nil, replica.Invalid("context", "is empty: send the context that the put has returned")
	}
	found, err := s.member.Get(ctx, replica.Get{Key: key, Options: ownersMajority})
	if err != nil {
		return nil, err
	}
	// Of equal values only one is visible, which may be another writer's. So search all siblings.
	isStored := slices.ContainsFunc(found.Object.Siblings, func(v causal.Sibling) bool {
		return written.Covers(v.Dot) && !v.Tombstone && !v.Expired(s.check.ExpiredBy())
	})
	return &ringdv1.ConfirmResponse{Found: isStored && s.check.Visible(key, found.Object).Live()}, nil
}
