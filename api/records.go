package api

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// Records serves ringd.v1.Records.
type Records struct {
	ringdv1.UnimplementedRecordsServer
	coreService
}

// NewRecords returns the Records service. It shares the backend, the admission control and the
// limits of kv.
func NewRecords(kv *KV) *Records { return &Records{coreService: kv.coreService} }

// RestoreRules customizes a restore for the records of entities (stateful service instances), which
// have timers and a derived index.
type RestoreRules interface {
	// IsDerived reports whether a bucket type's contents are computed from other data. A restore skips
	// such a type.
	IsDerived(replica.BucketType) bool
	// Revived reports whether present, the current value of a strict key, is only a placeholder
	// that a restore may treat as absent. If so, it returns the value to write in order to restore
	// saved, the value from the backup.
	Revived(present, saved []byte) (value []byte, ok bool)
	// HasTimers reports whether value is an entity's state with pending timers. Those must not fire
	// until the restore has ended.
	HasTimers(value []byte) bool
	// Hold temporarily suspends the timers in the given buckets. It is called before and after each
	// restore request, even if buckets is empty. If it fails, the request fails.
	Hold(ctx context.Context, user, bucketType string, buckets []string) error
}

// Obey applies the given rules to all restores. Call it before the service accepts requests.
func (s *Records) Obey(rules RestoreRules) { s.core = s.core.WithRestoreRules(rules) }

// Scan implements ringdv1.RecordsServer.
func (s *Records) Scan(ctx context.Context, r *ringdv1.ScanRequest) (*ringdv1.ScanResponse, error) {
	return answer[*ringdv1.ScanResponse](ctx, s.coreService, r)
}

// Restore implements ringdv1.RecordsServer.
func (s *Records) Restore(ctx context.Context, r *ringdv1.RestoreRequest) (*ringdv1.RestoreResponse, error) {
	return answer[*ringdv1.RestoreResponse](ctx, s.coreService, r)
}
