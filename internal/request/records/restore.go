package records

import (
	"bytes"
	"context"
	"errors"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	// restoreMax bounds the records of one request.
	restoreMax = 8000
	// singlesMax bounds the records of one request that are restored one by one, because they are not new
	// keys. So a large request takes no longer than its client waits. The client sends the others again.
	singlesMax = 1000
)

// restoreOutcome is the result of restoring one record, such as written, kept or expired.
type restoreOutcome = ringdv1.RestoreResponse_Outcome

// RestoreRules customizes a restore for the records of entities (stateful service instances), which
// have timers and a derived index.
type RestoreRules interface {
	// IsDerived reports whether a bucket type's contents are computed from other data. A restore skips
	// such a type.
	IsDerived(replica.BucketType) bool
	// Revived reports whether present, a key's current value, is only the remnant of a deleted
	// entity, so that the key counts as absent. If so, it also returns the value to write in place
	// of saved, the value from the backup.
	Revived(present, saved []byte) (value []byte, ok bool)
	// HasTimers reports whether value is an entity's state with pending timers. Those must not fire
	// until the restore has ended.
	HasTimers(value []byte) bool
	// Hold temporarily suspends the timers in the given buckets. It is called before and after each
	// restore request, even if buckets is empty. If it fails, the request fails.
	Hold(ctx context.Context, user, bucketType string, buckets []string) error
}

// Restore writes the backup records in r. It temporarily suspends the timers of the entities that
// they belong to.
func (s *Service) Restore(ctx context.Context, r *ringdv1.RestoreRequest) (*ringdv1.RestoreResponse, error) {
	if _, err := s.check.State(); err != nil {
		return nil, err
	}
	if err := checkRestore(r); err != nil {
		return nil, err
	}
	if r.IgnoreSizeLimits {
		ctx = checks.ExemptAdministrator(ctx)
	}
	if s.rules == nil {
		return s.restoreRecords(ctx, r)
	}
	buckets, err := s.bucketsWithTimers(ctx, r)
	if err == nil {
		err = s.rules.Hold(ctx, checks.UserOf(ctx), r.BucketType, buckets)
	}
	if err != nil {
		return nil, err
	}
	out, err := s.restoreRecords(ctx, s.stampMessages(r, buckets))
	if err != nil {
		return nil, err
	}
	// The records are already written, so keep their timers suspended even if the client has disconnected.
	return out, s.rules.Hold(context.WithoutCancel(ctx), checks.UserOf(ctx), r.BucketType, buckets)
}

// bucketsWithTimers returns the buckets whose timers must be suspended while r is restored: those
// in which a record has timers, or r.Bucket if r has no records. Only strict types have timers.
// Even a record that needs no write counts, because an interrupted restore may have written it.
func (s *Service) bucketsWithTimers(ctx context.Context, r *ringdv1.RestoreRequest) (buckets []string, _ error) {
	if t, ok := s.member.State().BucketType(r.BucketType); ok && !t.Linearizable {
		return nil, nil // only strict types have timers, so skip parsing the values
	}
	if len(r.Records) == 0 && len(r.Bucket) > 0 {
		buckets = append(buckets, string(r.Bucket))
	}
	for _, record := range r.Records {
		bucket := string(record.Key.GetBucket())
		if len(record.Siblings) == 1 && !slices.Contains(buckets, bucket) &&
			s.rules.HasTimers(record.Siblings[0].GetValue()) {
			buckets = append(buckets, bucket)
		}
	}
	if len(buckets) == 0 {
		return nil, nil
	}
	name, err := checks.TypeFrom(r.BucketType)
	if err != nil {
		return nil, err
	}
	if t, err := s.member.BucketType(ctx, name); err != nil || !t.Linearizable {
		return nil, err
	}
	return buckets, nil
}

// restoreRecords writes the records of r, which has already been validated.
func (s *Service) restoreRecords(
	ctx context.Context, r *ringdv1.RestoreRequest,
) (out *ringdv1.RestoreResponse, err error) {
	out = &ringdv1.RestoreResponse{Results: make([]*ringdv1.RestoreResponse_Result, len(r.Records))}
	if s.isDerived(ctx, r.BucketType) {
		for i := range out.Results {
			out.Results[i] = &ringdv1.RestoreResponse_Result{Outcome: ringdv1.RestoreResponse_DERIVED}
		}
		return out, nil
	}
	out.Pruned, err = s.prune(ctx, r)
	if err != nil {
		return nil, err
	}
	s.restoreNewKeys(ctx, r.Records, out.Results)
	var open [][]int // indexes of the remaining records, in groups that must each be restored in order
	for i, result := range out.Results {
		if result == nil && len(open) > 0 && redisrecord.IsRun(r.Records[i-1]) {
			open[len(open)-1] = append(open[len(open)-1], i)
		} else if result == nil {
			open = append(open, []int{i})
		}
	}
	if len(open) > singlesMax {
		postponed := checks.Detail(replica.Errorf(replica.KindUnavailable,
			"a request restores at most %d records that are not new keys: send this one again", singlesMax))
		for _, i := range slices.Concat(open[singlesMax:]...) {
			out.Results[i] = &ringdv1.RestoreResponse_Result{Error: postponed}
		}
		open = open[:singlesMax]
	}
	s.workers.Each(len(open), func(n int) {
		var err error
		for _, i := range open[n] {
			if err == nil {
				out.Results[i], err = s.admitAndRestore(ctx, r.Records[i], r.Overwrite)
			}
			if err != nil {
				out.Results[i] = &ringdv1.RestoreResponse_Result{Error: checks.Detail(err)}
			}
		}
	})
	return out, nil
}

// admitAndRestore restores one record under an admission permit of its own.
func (s *Service) admitAndRestore(
	ctx context.Context, r *ringdv1.Record, overwrite bool,
) (*ringdv1.RestoreResponse_Result, error) {
	result := new(ringdv1.RestoreResponse_Result)
	err := s.executor.Admit(ctx, r, func(ctx context.Context) (err error) {
		result.Outcome, err = s.RestoreRecord(ctx, r, overwrite)
		return err
	})
	return result, err
}

// RestoreRecord restores one record. Unlike Restore, it neither waits for admission nor suspends entities' timers.
func (s *Service) RestoreRecord(
	ctx context.Context, r *ringdv1.Record, overwrite bool,
) (ringdv1.RestoreResponse_Outcome, error) {
	switch {
	case redisrecord.IsPart(r):
		return s.restorePart(ctx, r, overwrite)
	case r.Entry != nil:
		return s.restoreEntry(ctx, r, overwrite)
	}
	return s.restoreValues(ctx, r, overwrite)
}

// isDerived reports whether the named bucket type is computed from other data, and so is not
// restored. It reports false for an unknown type, whose records then fail individually.
func (s *Service) isDerived(ctx context.Context, name string) bool {
	if s.rules == nil || name == "" {
		return false
	}
	t, err := s.member.BucketType(ctx, name)
	return err == nil && s.rules.IsDerived(t)
}

// checkRestore checks the number of records, and that all are in the range for which the caller was authorised.
func checkRestore(r *ringdv1.RestoreRequest) error {
	if n := len(r.Records); n > restoreMax {
		return replica.Invalid("records", "the request has %d records, above the limit of %d", n, restoreMax)
	}
	for i, record := range r.Records {
		isInOtherBucket := len(r.Bucket) > 0 && !bytes.Equal(record.Key.GetBucket(), r.Bucket)
		if record.Key.GetBucketType() != r.BucketType || isInOtherBucket {
			return replica.Invalid("records", "record %d is not in the bucket type and bucket that the request names",
				i)
		}
	}
	return nil
}

// readRestored reads the key that a record is about to be written to. It waits for read repair to
// reach a majority. Otherwise a value that a failed attempt left at one owner would count as
// restored.
func (s *Service) readRestored(ctx context.Context, k replica.Key) (causal.Object, causal.Context, error) {
	o := ownersMajority
	o.RepairBlocking = replica.On
	found, err := s.member.Get(ctx, replica.Get{Key: k, Options: o})
	return found.Object, found.Context, err
}

// writeRestored stores w at a majority of its owners. If w has a condition that no longer holds,
// the error asks the client to try again, so that the key is read again.
func (s *Service) writeRestored(ctx context.Context, w replica.Write) (err error) {
	w.Options = ownersMajority
	w.IgnoresLimits = checks.IsExempt(ctx)
	if w.Request == (causal.RequestID{}) {
		w.Request, err = checks.RequestIDFrom(nil)
		if err != nil {
			return err
		}
	}
	_, err = s.member.Write(ctx, w)
	e, ok := errors.AsType[*replica.Error](err)
	if ok && (e.Kind == replica.KindPrecondition || e.Kind == replica.KindAborted) {
		return replica.Errorf(replica.KindUnavailable, "the key was written while it was being restored: try again")
	}
	return err
}
