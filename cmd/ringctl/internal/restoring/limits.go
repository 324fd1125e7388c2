package restoring

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// A backup's settings may include limits that are stricter than the cluster's. Applying them first
// could slow the restore down or reject its records, so they are applied after the last record.

// disksWithin is the timeout for asking the members for their free disk space.
const disksWithin = 10 * time.Second

// storeType creates the wanted bucket type, or updates it if it already exists (present != nil). A
// stricter rate limit or quota is postponed until restoreLimits.
func (r *restorer) storeType(
	ctx context.Context, admin ringdv1.AdminClient, wanted, present *ringdv1.BucketType,
) (err error) {
	rate := wanted.GetRequestRate()
	if isStricter(rate, present.GetRequestRate()) {
		wanted = proto.CloneOf(wanted)
		wanted.RequestRate = nil
		r.notef("bucket type %s gets its request_rate of %d once all records are restored", wanted.Name, rate)
		// Record this first, because the response to the request below may be lost.
		r.journal.postpone(&r.journal.state.PostponedRates, wanted.Name)
	}
	if lenient := withoutStricterQuotas(wanted, present); !proto.Equal(lenient, wanted) {
		wanted = lenient
		r.notef("bucket type %s gets its quotas once all records are restored", wanted.Name)
		r.journal.postpone(&r.journal.state.PostponedQuotas, wanted.Name)
	}
	if present != nil {
		return r.updateType(ctx, wanted)
	}
	if err := cli.CheckNoStaleGrants(ctx, r.Cluster.Client, wanted.Name); err != nil {
		return err
	}
	_, err = admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: wanted, Restored: true})
	return err
}

// updateType applies the options that are set in t to the existing bucket type.
func (r *restorer) updateType(ctx context.Context, t *ringdv1.BucketType) error {
	_, err := r.Cluster.Client.Admin().UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: t})
	return err
}

// isStricter compares two limits, of which 0 is none.
func isStricter[T uint32 | uint64](wanted, present T) bool {
	return wanted > 0 && (present == 0 || wanted < present)
}

// withoutStricterQuotas returns a copy of wanted that neither adds a quota to present nor lowers one.
func withoutStricterQuotas(wanted, present *ringdv1.BucketType) *ringdv1.BucketType {
	t := proto.CloneOf(wanted)
	if isStricter(t.GetBytesMax(), present.GetBytesMax()) {
		t.BytesMax = nil
	}
	t.BucketQuotas = slices.DeleteFunc(t.BucketQuotas, func(q *ringdv1.BucketQuota) bool {
		for _, old := range present.GetBucketQuotas() {
			if bytes.Equal(old.Bucket, q.Bucket) && old.Prefix == q.Prefix {
				return isStricter(q.BytesMax, old.BytesMax)
			}
		}
		return true
	})
	return t
}

// quotasOf returns an update that sets only the quotas of t.
func quotasOf(t *ringdv1.BucketType) *ringdv1.BucketType {
	return &ringdv1.BucketType{Name: t.Name, BytesMax: t.BytesMax, BucketQuotas: t.BucketQuotas}
}

// restoreLimits applies the stricter limits that were postponed until all records were restored.
func (r *restorer) restoreLimits(ctx context.Context) error {
	for _, name := range r.journal.state.PostponedRates {
		t := &ringdv1.BucketType{Name: name, RequestRate: new(r.types[name].GetRequestRate())}
		if err := r.updateType(ctx, t); err != nil {
			return fmt.Errorf("restoring the request_rate of bucket type %s: %w", name, err)
		}
	}
	for _, name := range r.journal.state.PostponedQuotas {
		if err := r.updateType(ctx, quotasOf(r.types[name])); err != nil {
			return fmt.Errorf("restoring the quotas of bucket type %s: %w", name, err)
		}
	}
	if err := r.updateSettings(ctx, r.lowerLimits); err != nil {
		return fmt.Errorf("restoring the settings: %w", err)
	}
	if r.higherReserve == "" {
		return nil
	}
	// Members refuse writes when their free disk space drops below the reserve. So raise the reserve
	// only if every disk has twice that much free.
	if !r.allDisksHave(ctx, 2*uint64(amountOf(r.higherReserve))) {
		r.notef("setting %s stays as it is; the backup has %s, and not all members are known to have twice that free",
			diskReserveSetting, r.higherReserve)
		return nil
	}
	r.notef("setting %s changes to %s, as in the backup", diskReserveSetting, r.higherReserve)
	return r.updateSettings(ctx, map[string]string{diskReserveSetting: r.higherReserve})
}

// allDisksHave reports whether every member that stores data has at least freeBytes of free disk
// space.
func (r *restorer) allDisksHave(ctx context.Context, freeBytes uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, disksWithin)
	defer cancel()
	answers, err := cli.AskAll(ctx, r.Cluster.Client, func(
		_ *ringdv1.Member, admin ringdv1.AdminClient,
	) (uint64, error) {
		status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
		return status.GetSelf().GetDisk().GetFreeBytes(), err
	})
	return err == nil &&
		!slices.ContainsFunc(answers, func(a cli.MemberResponse[uint64]) bool { return a.Said < freeBytes })
}
