package listing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// diagnosisTimeout limits the time spent finding out why a result is empty. That time is also
	// capped at a quarter of the request's remaining time.
	diagnosisTimeout = time.Second
	// firstPartitions is how many partitions are read first when checking whether a bucket is empty.
	// Most non-empty buckets have a key in one of them.
	firstPartitions = 8
	// searchStepsMax bounds the rounds of one search, which could otherwise spend long skipping deleted
	// keys.
	searchStepsMax = 3
	// When a bucket is empty, the member checks whether another bucket type has keys in a bucket of
	// that name. diagnosisReadsMax limits the partition reads of that search, so with many types it
	// may miss a small bucket. diagnosisParallel is how many types are searched concurrently.
	diagnosisReadsMax, diagnosisParallel = 4096, 8
	// sampleValues and sampleBytes bound the sample of values that is searched for field names when an index is empty.
	sampleValues, sampleBytes = 16, 256 << 10
	// namesShownMax limits the bucket types or fields listed in a note that explains an empty result.
	namesShownMax = 8
)

// emptyResultDiagnosis investigates why a request found nothing in a bucket. If a read fails, it produces no note.
type emptyResultDiagnosis struct {
	service      *Service
	reader       RangeReader
	clusterState *state.State
	bucket       string
}

// notesOn returns notes that explain why a request found nothing in a bucket or its index. If index
// is set, the request's sender must be allowed to read the bucket. timeout is the request's
// timeout.
func (s *Service) notesOn(
	ctx context.Context, t replica.BucketType, bucket, index string, timeout time.Duration,
) []string {
	reader, ok := s.member.(RangeReader)
	clusterState := s.member.State()
	if !ok || !checks.May(ctx, account.List, t.Name, bucket) {
		return nil
	}
	if !s.diagnoses.allow(diagnosisSubject{checks.UserOf(ctx), t.Name, bucket, index}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(diagnosisTimeout, timeLeft(ctx, timeout)/4))
	defer cancel()
	d := emptyResultDiagnosis{service: s, reader: reader, clusterState: clusterState, bucket: bucket}
	switch {
	case index != "" && !d.isEmpty(ctx, ordered.Query{Type: t, Index: index}):
		return nil
	case d.isEmpty(ctx, ordered.Query{Type: t}):
		return d.notesOnOtherTypes(ctx, t)
	case index != "":
		return d.notesOnFields(ctx, t, index)
	}
	return nil
}

// notes returns notes that explain why the range was empty.
func (scan *rangeScan) notes(ctx context.Context) []string {
	return scan.service.notesOn(ctx, scan.query.Type, scan.query.Bucket, scan.query.Index, scan.options.Timeout)
}

// explainFailure adds diagnostic notes to err if it reports an unknown index, because the client
// may have named the wrong bucket type.
func (scan *rangeScan) explainFailure(ctx context.Context, err error) error {
	if e, ok := errors.AsType[*replica.Error](err); ok && e.Kind == replica.KindInvalid && e.Field == "index" {
		return withNotes(e, scan.service.notesOn(ctx, scan.query.Type, scan.query.Bucket, "", scan.options.Timeout))
	}
	return err
}

// withNotes returns a copy of an error, with the notes after its message.
func withNotes(e *replica.Error, notes []string) error {
	noted := *e
	noted.Message = strings.Join(append([]string{e.Message}, notes...), "; ")
	return &noted
}

// ExplainBucket returns notes on why a bucket seems empty.
func (s *Service) ExplainBucket(
	ctx context.Context, r *ringdv1.ExplainBucketRequest,
) (*ringdv1.ExplainBucketResponse, error) {
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	bucket, err := checks.BucketFrom(r.BucketType, r.Bucket, clusterState.Settings)
	if err != nil {
		return nil, err
	}
	t, err := s.member.BucketType(ctx, bucket.Type)
	if err != nil {
		return nil, err
	}
	return &ringdv1.ExplainBucketResponse{Notes: s.notesOn(ctx, t, bucket.Bucket, "", t.Time)}, nil
}

// notesOnOtherTypes returns a note that names the other bucket types in which the bucket has keys.
// It omits types that the caller may not list.
func (d emptyResultDiagnosis) notesOnOtherTypes(ctx context.Context, t replica.BucketType) []string {
	var others []string
	for name := range d.clusterState.BucketTypes {
		if name != t.Name && name != state.FeedGroupsType && checks.May(ctx, account.List, name, d.bucket) {
			others = append(others, name)
		}
	}
	partitions := d.partitions()
	partitions = partitions[:min(len(partitions), 1+diagnosisReadsMax/(len(others)+1))]
	d.service.workers.EachUpTo(diagnosisParallel, len(others), func(i int) {
		found, _ := d.search(ctx, ordered.Query{Type: d.clusterState.BucketTypes[others[i]]}, partitions, 1)
		if len(found) == 0 {
			others[i] = ""
		}
	})
	others = slices.DeleteFunc(others, func(name string) bool { return name == "" })
	if len(others) == 0 {
		return nil
	}
	slices.Sort(others)
	return []string{
		fmt.Sprintf("the bucket %.100q has no keys in the bucket type %q, but it has in %s",
			d.bucket, t.Name, someOf(others)),
	}
}

// notesOnFields returns a note for an index that is empty although its bucket has keys. The note
// lists the fields found in a sample of the values.
func (d emptyResultDiagnosis) notesOnFields(ctx context.Context, t replica.BucketType, index string) []string {
	sample, _ := d.search(ctx, ordered.Query{Type: t, Values: true}, d.partitions(), sampleValues)
	var values term.Values
	for i := range sample {
		values = append(values, term.ValuesOf(sample[i].Object.Siblings)...)
	}
	indexed := replica.IndexFields(index)
	missing := slices.IndexFunc(indexed, func(field string) bool { return len(values.Terms(field)) == 0 })
	if len(values) == 0 || missing < 0 { // the bucket has changed meanwhile, or no value has all the fields
		return nil
	}
	note := fmt.Sprintf("no value of the bucket %.100q has a text or a number in the field %q", d.bucket, indexed[missing])
	fields := values.Fields()
	if near, ok := term.NearestField(indexed[missing], fields); ok {
		note += fmt.Sprintf(", but some have the field %q, which needs an index of that very name", near)
	} else if len(fields) > 0 {
		note += ". Some values have " + someOf(fields)
	} else {
		note += ". A sample of the values has no fields: a value has to be a JSON object"
	}
	return []string{note}
}

// someOf formats up to namesShownMax of the names as a quoted, comma-separated list.
func someOf(names []string) string {
	var shown []string
	for _, name := range names[:min(len(names), namesShownMax)] {
		shown = append(shown, strconv.Quote(name))
	}
	if len(names) > len(shown) {
		shown = append(shown, "and more")
	}
	return strings.Join(shown, ", ")
}

func (d emptyResultDiagnosis) partitions() []ring.PartitionID {
	return ordered.Partitions(d.clusterState.Ring, ordered.Query{})
}

// isEmpty reports whether q is known to find nothing in the bucket.
func (d emptyResultDiagnosis) isEmpty(ctx context.Context, q ordered.Query) bool {
	all := d.partitions()
	first := min(firstPartitions, len(all))
	_, isEmpty := d.search(ctx, q, all[:first], 1)
	if isEmpty && first < len(all) {
		_, isEmpty = d.search(ctx, q, all[first:], 1)
	}
	return isEmpty
}

// search returns at most the wanted number of keys that match q in the given partitions. isEmpty is
// true only if there are certainly no matches, and false if the search failed or gave up.
func (d emptyResultDiagnosis) search(
	ctx context.Context, q ordered.Query, partitions []ring.PartitionID, wanted int,
) (_ []foundKey, isEmpty bool) {
	q.Bucket = d.bucket
	scan := rangeScan{service: d.service, reader: d.reader, query: q, options: replica.Options{Sloppy: replica.Off}}
	listing := ordered.NewListing(q, partitions, "")
	for steps := 0; steps < searchStepsMax && !listing.IsDone() && ctx.Err() == nil; steps++ {
		found, err := scan.step(ctx, listing, wanted, sampleBytes)
		if err != nil {
			return nil, false
		}
		if len(found) > 0 {
			return found, false
		}
	}
	return nil, listing.IsDone()
}
