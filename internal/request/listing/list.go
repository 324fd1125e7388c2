package listing

import (
	"cmp"
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// ListKeysWithNotes is like ListKeys. If the bucket has no keys, it may send a final page with
// notes that suggest why.
func (s *Service) ListKeysWithNotes(
	ctx context.Context, r *ringdv1.ListKeysRequest, send func(context.Context, *ringdv1.ListKeysResponse) error,
) error {
	isEmpty := len(r.Cursor) == 0
	err := s.ListKeys(ctx, r, func(ctx context.Context, page *ringdv1.ListKeysResponse) error {
		isEmpty = isEmpty && len(page.Keys) == 0
		return send(ctx, page)
	})
	if err != nil || !isEmpty {
		return err
	}
	clusterState := s.member.State()
	t, _ := clusterState.BucketType(cmp.Or(r.BucketType, replica.DefaultBucketType))
	notes := s.notesOn(ctx, t, string(r.Bucket), "", cmp.Or(r.Timeout.AsDuration(), t.Time))
	if len(notes) == 0 {
		return nil
	}
	end := cursor{
		of:        replica.Key{Type: t.Name, Bucket: string(r.Bucket)},
		partition: ring.PartitionID(clusterState.Ring.Partitions()),
	}
	return send(ctx, &ringdv1.ListKeysResponse{Cursor: end.append(nil), Notes: notes})
}

// ListKeys sends the keys of a bucket in pages, one partition after the other.
func (s *Service) ListKeys(
	ctx context.Context, r *ringdv1.ListKeysRequest, send func(context.Context, *ringdv1.ListKeysResponse) error,
) error {
	state, err := s.check.State()
	if err != nil {
		return err
	}
	bucket, err := checks.BucketFrom(r.BucketType, r.Bucket, state.Settings)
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
	t, err := s.member.BucketType(ctx, bucket.Type)
	if err != nil {
		return err
	}
	wholes := t.Data.Kind != crdt.None
	at := cursor{of: bucket}
	if err := at.parse(r.Cursor, state.Ring.Partitions()); err != nil {
		return err
	}
	ahead := readAhead{
		workers:    s.workers,
		partitions: state.Ring.Partitions(),
		list: func(ctx context.Context, p ring.PartitionID, ask replica.List) (quorum.List, error) {
			return readNames(ctx, func() (quorum.List, error) { return s.member.List(ctx, p, ask, o) })
		},
	}
	sendEmpty := func() error { return send(ctx, &ringdv1.ListKeysResponse{Cursor: at.append(nil)}) }
	sent := clock.Now()
	for int(at.partition) < state.Ring.Partitions() {
		ask := replica.List{
			Type:          bucket.Type,
			Bucket:        bucket.Bucket,
			After:         at.after,
			Started:       at.started,
			Limit:         checks.PageNames,
			Wholes:        wholes,
			WithUnsettled: r.WithUnsettled,
		}
		page, err := withKeepalives(ctx, sendEmpty, func() (quorum.List, error) { return ahead.next(ctx, at.partition, ask) })
		if err != nil {
			return err
		}
		at.advance(page)
		if len(page.Names) == 0 && time.Since(sent) < keepaliveInterval {
			continue
		}
		out := &ringdv1.ListKeysResponse{Cursor: at.append(nil)}
		for _, name := range page.Names {
			if wholes {
				if name, _, err = crdt.CutObject(name); err != nil {
					return err
				}
			}
			out.Keys = append(out.Keys, []byte(name))
		}
		if err := send(ctx, out); err != nil {
			return err
		}
		sent = clock.Now()
	}
	return nil
}

// readNames reads a page of names at the pace that the request is allowed.
func readNames(ctx context.Context, read func() (quorum.List, error)) (quorum.List, error) {
	return pacing.ReadPage(ctx, func() (quorum.List, pacing.Size, error) {
		page, err := read()
		size := pacing.Size{Records: len(page.Names)}
		if err == nil && !page.Done {
			size.Records = max(size.Records, checks.PageNames) // deleted keys count too
		}
		return page, size, err
	})
}
