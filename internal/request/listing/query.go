package listing

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

var errNoIndex = replica.Invalid("index", "is missing: name an index of the bucket type")

// Query translates a QueryRequest, which has at most one term and inclusive bounds, to a
// FindRequest and runs it.
func (s *Service) Query(ctx context.Context, r *ringdv1.QueryRequest) (*ringdv1.QueryResponse, error) {
	terms := &ringdv1.Terms{Prefix: r.Prefix, From: r.From, To: r.To, AsText: r.AsText}
	if r.Equal != nil {
		terms.Equal = [][]byte{r.Equal}
	}
	return s.Find(ctx, &ringdv1.FindRequest{
		BucketType: r.BucketType, Bucket: r.Bucket, Index: r.Index, Terms: terms, KeyPrefix: r.KeyPrefix,
		Reverse: r.Reverse, Limit: r.Limit, Values: r.Values, Cursor: r.Cursor, R: r.R, Timeout: r.Timeout,
	})
}

// Find returns one page of the matches of an index query.
func (s *Service) Find(ctx context.Context, r *ringdv1.FindRequest) (*ringdv1.QueryResponse, error) {
	scan, err := s.queryFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	scan.query.Reverse = r.Reverse
	scan.query.Values = r.Values
	out := new(ringdv1.QueryResponse)
	out.Items, out.Cursor, err = pageOf(ctx, scan, r.Limit, r.Cursor, func(f *foundKey) *ringdv1.QueryResponse_Item {
		item := &ringdv1.QueryResponse_Item{
			Key:      []byte(f.key.Key),
			Term:     []byte(f.term.Text),
			IsNumber: f.term.IsNumber,
		}
		item.Siblings, item.Context = scan.valuesOf(f)
		return item
	})
	if err != nil {
		return nil, scan.explainFailure(ctx, err)
	}
	if isWhole(r, out) && len(out.Items) == 0 {
		out.Notes = append(notesOnTerms(r.Terms), scan.notes(ctx)...)
	}
	return out, nil
}

// queryRequest is what the requests that find and count matches have in common.
type queryRequest interface {
	rangeRequest
	GetIndex() string
	GetWhere() map[string][]byte
	GetTerms() *ringdv1.Terms
	GetKeyPrefix() []byte
}

// queryFrom validates an index query and returns the scan that executes it.
func (s *Service) queryFrom(ctx context.Context, r queryRequest) (*rangeScan, error) {
	if r.GetIndex() == "" {
		return nil, errNoIndex
	}
	leading, err := term.NewLeading(r.GetIndex(), r.GetWhere())
	if err != nil {
		return nil, err
	}
	where, err := conditionFrom(r.GetTerms())
	if err != nil {
		return nil, err
	}
	return s.newRangeScan(ctx, r, ordered.Query{
		Index:   r.GetIndex(),
		Leading: leading,
		Where:   where,
		Keys:    replica.PrefixRange(string(r.GetKeyPrefix())),
	})
}

// IndexProgress counts the partitions in which an index is ready, by probing each with a query of a
// bucket that can't exist. Without a name, it reports on the index of an ordered type's keys.
func (s *Service) IndexProgress(
	ctx context.Context, r *ringdv1.IndexProgressRequest,
) (*ringdv1.IndexProgressResponse, error) {
	reader, ok := s.member.(RangeReader)
	if !ok {
		return nil, checks.ErrUnknown
	}
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	name, err := checks.TypeFrom(r.BucketType)
	if err != nil {
		return nil, err
	}
	if r.Index == "" && !clusterState.BucketTypes[name].Ordered {
		return nil, errNoIndex
	}
	ask := replica.Range{Type: name, Index: r.Index, Limit: 1}
	ctx = checks.OwnWork(ctx) // failed probes are expected, and must not count as failed requests
	errs := make([]error, clusterState.Ring.Partitions())
	try := func(p int) {
		_, errs[p] = reader.ReadRanges(ctx, []ring.PartitionID{ring.PartitionID(p)}, ask,
			replica.Options{Sloppy: replica.Off})
	}
	try(0)
	if errs[0] != nil && replica.KindOf(errs[0]) != replica.KindUnavailable {
		return nil, errs[0]
	}
	s.workers.Each(len(errs), try)
	out := &ringdv1.IndexProgressResponse{Partitions: uint32(len(errs))}
	for _, err := range errs {
		if err == nil {
			out.Ready++
		} else if out.WaitsFor == "" {
			out.WaitsFor = err.Error()
		}
	}
	return out, nil
}
