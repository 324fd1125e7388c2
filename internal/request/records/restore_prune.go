package records

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// pruneRange is a range of a set's or map's entries. A restore removes all entries in it, except
// those listed in the field stay.
type pruneRange struct {
	of    checks.DataObject
	after string   // exclusive lower bound; empty for the start of the object
	stay  []string // names of the entries to keep; sorted, and not empty
	more  bool     // if true, the range ends at the last entry to keep, not at the end of the object
}

// prune removes the stored entries of the request's sets and maps that are missing from the
// request. It returns the number removed.
func (s *Service) prune(ctx context.Context, r *ringdv1.RestoreRequest) (uint64, error) {
	if r.Prune == nil {
		return 0, nil
	}
	ranges, err := s.pruneRanges(ctx, r)
	if err != nil {
		return 0, err
	}
	var removed atomic.Uint64
	errs := make([]error, len(ranges))
	s.workers.Each(len(ranges), func(i int) { errs[i] = s.removeOthers(ctx, ranges[i], &removed) })
	return removed.Load(), cmp.Or(errs...)
}

// pruneRanges returns a range for each set and map of a request.
func (s *Service) pruneRanges(ctx context.Context, r *ringdv1.RestoreRequest) ([]*pruneRange, error) {
	var ranges []*pruneRange
	byKey := make(map[replica.Key]*pruneRange)
	for _, record := range r.Records {
		if record.Entry == nil || redisrecord.IsPart(record) {
			continue
		}
		of, err := s.check.DataObjectFrom(ctx, record.Key)
		if err != nil {
			return nil, err
		}
		if kind := of.BucketType.Data.Kind; kind != crdt.Set && kind != crdt.GrowSet && kind != crdt.Map {
			continue
		}
		at := byKey[of.Key]
		if at == nil {
			if at, err = newPruneRange(of, record.Key, r); err != nil {
				return nil, err
			}
			byKey[of.Key] = at
			ranges = append(ranges, at)
		}
		part, err := of.PartFrom(record.Entry)
		if err != nil {
			return nil, err
		}
		name := of.Part(part).Key
		followsLast := len(at.stay) == 0 || name > at.stay[len(at.stay)-1]
		if name <= at.after || !followsLast {
			return nil, replica.Invalid("records", "must be in the order that a scan returns them when prune is set")
		}
		at.stay = append(at.stay, name)
	}
	return ranges, nil
}

func newPruneRange(of checks.DataObject, key *ringdv1.Key, r *ringdv1.RestoreRequest) (*pruneRange, error) {
	at := &pruneRange{of: of, more: r.Prune.More && proto.Equal(key, r.Records[len(r.Records)-1].Key)}
	if r.Prune.After == nil || !proto.Equal(key, r.Records[0].Key) {
		return at, nil
	}
	part, err := of.PartFrom(r.Prune.After)
	at.after = of.Part(part).Key
	return at, err
}

// removeOthers removes the parts in r that are not listed in r.stay, and adds their number to the given counter.
func (s *Service) removeOthers(ctx context.Context, r *pruneRange, removed *atomic.Uint64) error {
	parts := s.keys.NewPager(r.of, nil, ownersMajority)
	parts.Range.After = r.after
	parts.Range.Limit = keyio.RemovalsPerWrite
	isBeyond := func(name string) bool { return r.more && name > r.stay[len(r.stay)-1] }
	for page, err := range parts.Pages(ctx) {
		if err != nil {
			return err
		}
		stays := func(p quorum.Part) bool {
			_, stays := slices.BinarySearch(r.stay, p.Name)
			return stays || isBeyond(p.Name)
		}
		others := slices.DeleteFunc(page.Parts, stays)
		err := s.removeParts(ctx, r.of, slices.Concat(others, slices.DeleteFunc(page.Unsettled, stays)))
		if err != nil {
			return err
		}
		removed.Add(uint64(len(others)))
		if isBeyond(page.Through) {
			break
		}
	}
	return nil
}

// removeParts removes the given parts of a CRDT with one write. It removes only the state that was
// read, so concurrent changes survive.
func (s *Service) removeParts(ctx context.Context, of checks.DataObject, parts []quorum.Part) (err error) {
	if len(parts) == 0 {
		return nil
	}
	writes := make([]replica.Write, len(parts))
	for i, part := range parts {
		writes[i], err = of.Removal(part)
		if err != nil {
			return err
		}
	}
	writes[0].Also = writes[1:]
	return s.writeRestored(ctx, writes[0])
}
