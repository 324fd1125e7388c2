package listing

import (
	"context"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A listing of buckets reads about mergedNames names from all partitions together, which bounds its
// memory. With fewer than partitionNamesMin from each, most would lie beyond the end of the merged page.
const (
	mergedNames       = 16 << 10
	partitionNamesMin = 16
)

// ListBuckets sends the buckets of a type that the caller may list, in sorted pages.
func (s *Service) ListBuckets(
	ctx context.Context, r *ringdv1.ListBucketsRequest, send func(context.Context, *ringdv1.ListBucketsResponse) error,
) error {
	state, err := s.check.State()
	if err != nil {
		return err
	}
	typeName, err := checks.TypeFrom(r.BucketType)
	if err != nil {
		return err
	}
	var o replica.Options
	if err := checks.ParseQuorumFields(checks.QuorumField{Name: "r", From: r.R, To: &o.R}); err != nil {
		return err
	}
	o.Timeout, err = checks.TimeoutFrom(r.Timeout)
	if err != nil {
		return err
	}
	at := cursor{of: replica.Key{Type: typeName}}
	if err := at.parse(r.Cursor, state.Ring.Partitions()); err != nil {
		return err
	}
	partitions := state.Ring.Partitions()
	limit := min(max(mergedNames/partitions, partitionNamesMin), checks.PageNames)
	readPage := func() (quorum.List, error) {
		ask := replica.List{Type: typeName, Buckets: true, After: at.after, Started: at.started, Limit: limit}
		return s.bucketPage(ctx, partitions, ask, o)
	}
	sent, shown := clock.Now(), at
	sendNames := func(names []string) error {
		out := &ringdv1.ListBucketsResponse{Cursor: shown.append(nil)}
		for _, name := range names {
			out.Buckets = append(out.Buckets, []byte(name))
		}
		return send(ctx, out)
	}
	sendEmpty := func() error { return sendNames(nil) }
	for {
		page, err := withKeepalives(ctx, sendEmpty, func() (quorum.List, error) { return readNames(ctx, readPage) })
		if err != nil {
			return err
		}
		for names := range slices.Chunk(s.listable(ctx, typeName, page.Names), checks.PageNames) {
			shown.after = names[len(names)-1]
			shown.started = true
			if err := sendNames(names); err != nil {
				return err
			}
			sent = clock.Now()
		}
		if page.Done {
			return nil
		}
		at.after = page.Through
		at.started = true
		// The cursor reveals a bucket's name, so it passes unlisted buckets only if the caller may list all.
		if checks.May(ctx, account.List, typeName, "") {
			shown = at
		}
		if time.Since(sent) >= keepaliveInterval {
			if err := sendEmpty(); err != nil {
				return err
			}
			sent = clock.Now()
		}
	}
}

// listable removes the buckets that the caller may not list, and the cluster's bucket of receipts.
func (s *Service) listable(ctx context.Context, bucketType string, buckets []string) []string {
	isOwnType := bucketType == replica.OwnType && s.check.IsStrict(bucketType)
	mayListAll := checks.May(ctx, account.List, bucketType, "")
	return slices.DeleteFunc(buckets, func(bucket string) bool {
		if isOwnType && bucket == replica.ExpiringBucket {
			return true
		}
		return !mayListAll && !checks.May(ctx, account.List, bucketType, bucket)
	})
}

// bucketPage reads one page of bucket names from every partition and merges the pages, sorted and without
// duplicates. The result ends where the first unfinished page ends, because names after that point may be
// missing.
func (s *Service) bucketPage(
	ctx context.Context, partitions int, ask replica.List, o replica.Options,
) (quorum.List, error) {
	pages := make([]quorum.List, partitions)
	errs := make([]error, partitions)
	s.workers.Each(partitions, func(p int) {
		pages[p], errs[p] = s.member.List(ctx, ring.PartitionID(p), ask, o)
	})
	merged := quorum.List{Done: true}
	for p := range pages {
		if errs[p] != nil {
			return quorum.List{}, errs[p]
		}
		if page := pages[p]; !page.Done && (merged.Done || page.Through < merged.Through) {
			merged.Done = false
			merged.Through = page.Through
		}
	}
	for _, page := range pages {
		for _, name := range page.Names {
			if merged.Done || name <= merged.Through {
				merged.Names = append(merged.Names, name)
			}
		}
	}
	slices.Sort(merged.Names)
	merged.Names = slices.Compact(merged.Names)
	return merged, nil
}
