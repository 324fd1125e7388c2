package records

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// restoreNewKeys is the fast path of a restore. It writes the records whose keys are new, bundled
// by partition, and fills in their results. It stores the same values as restoreValues would for an
// absent key.
func (s *Service) restoreNewKeys(
	ctx context.Context, records []*ringdv1.Record, results []*ringdv1.RestoreResponse_Result,
) {
	if !s.executor.CanBundle(records) {
		return
	}
	puts := func(yield func(int, replica.Write) bool) {
		for i, r := range records {
			if w, ok := s.newKeyWrite(ctx, r); ok && !yield(i, w) {
				return
			}
		}
	}
	s.executor.PutNewKeys(ctx, puts, func(i int, err error) {
		if err != nil {
			results[i] = &ringdv1.RestoreResponse_Result{Error: checks.Detail(err)}
			return
		}
		results[i] = &ringdv1.RestoreResponse_Result{Outcome: ringdv1.RestoreResponse_WRITTEN}
	})
}

// newKeyWrite returns the write that restores r if its key is new. It reports false unless r is a
// single valid plain value that has not expired.
func (s *Service) newKeyWrite(ctx context.Context, r *ringdv1.Record) (replica.Write, bool) {
	if r.Entry != nil || len(r.Siblings) != 1 || len(r.PieceOf) > 0 {
		return replica.Write{}, false
	}
	key, values, err := s.valuesFrom(ctx, r)
	if err != nil {
		return replica.Write{}, false
	}
	v := values[0]
	if hasExpired, err := s.check.HasExpired(v.Expiry); hasExpired || err != nil {
		return replica.Write{}, false
	}
	return replica.Write{
		Key: key, Value: v.Value, ContentType: v.ContentType, Meta: v.Meta, Expiry: v.Expiry,
		Request: markOf(nil, values).requestID(v, causal.Context{}), IfAbsent: true, Options: ownersMajority,
	}, true
}
