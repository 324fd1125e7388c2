package entity

import (
	"context"
	"errors"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// bucket returns the bucket of the service's states.
func (r *serviceRunner) bucket() *client.Bucket {
	return r.host.client.BucketType(r.def.BucketType).Bucket(r.def.Name)
}

// awaitTypes calls ensureTypes until it succeeds, so that the first service call need not wait for
// the raft leader to create the bucket types. It reports false if ctx ends first.
func (r *serviceRunner) awaitTypes(ctx context.Context) bool {
	backoff := clock.Backoff{Min: 50 * time.Millisecond, Max: 5 * time.Second}
	for pause := backoff.Min; ; pause = backoff.Next(pause) {
		err := r.ensureTypes(ctx)
		if err == nil {
			return true
		}
		if e, ok := errors.AsType[*replica.Error](err); ok && e.Lasting {
			event.ServiceUnusable.Report(r.host.log, "service", r.def.Name, "error", err)
		}
		if !clock.Sleep(ctx, pause) {
			return false
		}
	}
}

// BucketTypes returns the bucket types that the service needs.
func (d *Definition) BucketTypes() []*ringdv1.BucketType {
	var needed []*ringdv1.BucketType
	switch d.Kind {
	case Strict:
		needed = append(needed, &ringdv1.BucketType{Name: d.BucketType, Strict: true})
	case Merging:
		needed = append(needed, &ringdv1.BucketType{Name: d.BucketType, Data: ringdv1.DataKind_DATA_KIND_MAP})
	}
	if d.hasWakeUps() {
		needed = append(needed, &ringdv1.BucketType{Name: timersType, Data: ringdv1.DataKind_DATA_KIND_SET})
	}
	return needed
}

// ensureTypes creates the bucket types that the service needs, unless they exist.
func (r *serviceRunner) ensureTypes(ctx context.Context) error {
	if r.hasTypes.Load() {
		return nil
	}
	for _, t := range r.def.BucketTypes() {
		if err := r.ensureType(ctx, t); err != nil {
			return err
		}
	}
	r.hasTypes.Store(true)
	return nil
}

func (r *serviceRunner) ensureType(ctx context.Context, needed *ringdv1.BucketType) error {
	admin, name := r.host.client.Admin(), &ringdv1.DescribeBucketTypeRequest{Name: needed.Name}
	found, err := admin.DescribeBucketType(ctx, name)
	if errors.Is(err, client.ErrNotFound) {
		_, refusal := admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: needed})
		if found, err = admin.DescribeBucketType(ctx, name); err != nil && refusal != nil {
			// The type still does not exist, so report why creating it failed. That error is ignored if
			// the type exists now, because another member has then created it first.
			err = refusal
		}
	}
	if errors.Is(err, client.ErrInvalid) {
		return permanentErrorf("service %q needs the bucket type %q, which can't be created: %v",
			r.def.Name, needed.Name, err)
	} else if err != nil {
		return replica.Errorf(replica.KindUnavailable,
			"service %q needs the bucket type %q, which can't be created now: %v", r.def.Name, needed.Name, err)
	}
	if t := found.BucketType; t.Strict != needed.Strict || t.Data != needed.Data {
		what := map[ringdv1.DataKind]string{
			ringdv1.DataKind_DATA_KIND_NONE: "--strict",
			ringdv1.DataKind_DATA_KIND_MAP:  "--data map",
			ringdv1.DataKind_DATA_KIND_SET:  "--data set",
		}
		return permanentErrorf("service %q can't use bucket type %q, because the type was not created with %s: name another bucket type in Options.BucketType",
			r.def.Name, t.Name, what[needed.Data])
	}
	return nil
}
