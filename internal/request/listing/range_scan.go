package listing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// scanTime is the time after which a rangeScan starts no further read. It is capped at a quarter of
// the request's timeout.
const scanTime = 500 * time.Millisecond

// firstParts is how many parts are read at first to find out whether a data type's object exists.
const firstParts = 16

// rangeScan reads the keys of a range in order, for one request that lists or counts them.
type rangeScan struct {
	service    *Service
	reader     RangeReader
	query      ordered.Query
	partitions []ring.PartitionID
	options    replica.Options
	until      time.Time
}

// rangeRequest is implemented by the requests that list, query or count a range.
type rangeRequest interface {
	proto.Message
	checks.BucketRequest
	GetR() *ringdv1.Count
	GetTimeout() *durationpb.Duration
}

// newRangeScan checks a request, and returns a scan of q in the request's bucket.
func (s *Service) newRangeScan(ctx context.Context, r rangeRequest, q ordered.Query) (*rangeScan, error) {
	reader, ok := s.member.(RangeReader)
	if !ok {
		return nil, checks.ErrUnknown
	}
	clusterState, err := s.check.State()
	if err != nil {
		return nil, err
	}
	bucket, err := checks.BucketFrom(r.GetBucketType(), r.GetBucket(), clusterState.Settings)
	if err != nil {
		return nil, err
	}
	if n := max(len(namedKey(q.Keys.From)), len(q.Keys.To)); n > checks.NameBytesMax(clusterState.Settings) {
		return nil, replica.Invalid("range", "has a prefix or a bound of %d bytes, and key_bytes_max is %d",
			n, clusterState.Settings.KeyBytesMax)
	}
	o := replica.Options{Sloppy: replica.Off}
	o.Timeout, err = checks.TimeoutFrom(r.GetTimeout())
	if err := cmp.Or(err, checks.ParseQuorumFields(checks.QuorumField{Name: "r", From: r.GetR(), To: &o.R})); err != nil {
		return nil, err
	}
	q.Type, err = s.member.BucketType(ctx, bucket.Type)
	if err != nil {
		return nil, err
	}
	if q.Type.Data.Kind != crdt.None {
		// Require read access, because the returned cursor may reveal a removed element of a set.
		if err := s.checkReveals(ctx, r, "a range of a data type"); err != nil {
			return nil, err
		}
	}
	q.Bucket = bucket.Bucket
	o.Timeout = cmp.Or(o.Timeout, q.Type.Time)
	return &rangeScan{
		service: s, reader: reader, query: q, partitions: ordered.Partitions(clusterState.Ring, q), options: o,
		until: clock.Now().Add(min(scanTime, timeLeft(ctx, o.Timeout)/4)),
	}, nil
}

// timeLeft returns the time until the deadline of ctx, or timeout if that is less.
func timeLeft(ctx context.Context, timeout time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(timeout, time.Until(deadline))
	}
	return timeout
}

func (scan *rangeScan) isOverdue() bool { return clock.Now().After(scan.until) }

func (scan *rangeScan) key(name string) replica.Key {
	return replica.Key{Type: scan.query.Type.Name, Bucket: scan.query.Bucket, Key: name}
}

// cursor parses a cursor, and checks that it was issued for the same operation and range.
func (scan *rangeScan) cursor(operation string, encoded []byte) (cursor, error) {
	at := cursor{
		of: scan.key(fmt.Sprintf("\x00%s %q %q %s%s %t",
			operation, scan.query.Keys, scan.query.Index, scan.query.Leading, scan.query.Where, scan.query.Reverse)),
	}
	err := at.parse(encoded, len(scan.partitions)-1)
	return at, err
}

// foundKey is a key that a rangeScan found, with its read result. The values may be missing unless
// the query asks for them.
type foundKey struct {
	key  replica.Key
	term term.Term
	quorum.Result
}

// step returns the next keys of l, at most the wanted number. It may return none, but
// advances l unless a rate limit has used up the scan's time. It stops early once the values to be
// read add up to bytesMax.
func (scan *rangeScan) step(ctx context.Context, l *ordered.Listing, wanted, bytesMax int) ([]foundKey, error) {
	found, err := pacing.ReadPage(ctx, func() ([]foundKey, pacing.Size, error) {
		found, err := scan.nextKeys(ctx, l, wanted, bytesMax)
		size := pacing.Size{Records: len(found)}
		if err == nil && len(found) == 0 && !l.IsDone() {
			size.Records = wanted // the owners have gone through deleted keys
		}
		for i := 0; i < len(found) && scan.query.Values; i++ {
			size.Bytes += answerBytes(found[i].Object)
		}
		return found, size, err
	})
	if errors.Is(err, pacing.ErrPostponed) {
		return nil, nil
	}
	return found, err
}

// nextKeys is step without the pacing.
func (scan *rangeScan) nextKeys(ctx context.Context, l *ordered.Listing, wanted, bytesMax int) ([]foundKey, error) {
	entries := scan.take(l, wanted, bytesMax)
	if len(entries) == 0 && !l.IsDone() {
		page, err := scan.reader.ScanRange(ctx, l.Ask(wanted, scan.service.check.ExpiredBy()), scan.options)
		if err != nil {
			return nil, err
		}
		l.Add(page)
		entries = scan.take(l, wanted, bytesMax)
	}
	return scan.complete(ctx, entries)
}

// take returns the entries that l has buffered. It stops after workpool.ParallelMax entries that need an
// individual read, so that those reads can all run concurrently.
func (scan *rangeScan) take(l *ordered.Listing, wanted, bytesMax int) (entries []ordered.Entry) {
	for now, reads := scan.service.check.ExpiredBy(), 0; len(entries) < wanted && bytesMax > 0 &&
		reads < workpool.ParallelMax; {
		e, ok := l.Next(now)
		if !ok {
			break
		}
		entries = append(entries, e)
		if e.MustRead {
			reads++
		}
		if scan.query.Values || e.MustRead {
			bytesMax -= answerBytes(e.Object)
		}
	}
	return entries
}

// answerBytes estimates the size of o's siblings in a response.
func answerBytes(o causal.Object) (n int) {
	for i := range o.Siblings {
		s := &o.Siblings[i]
		n += s.ValueSize + len(s.ContentType)
		for _, m := range s.Meta {
			n += len(m.Key) + len(m.Value)
		}
	}
	return n
}

// complete reads the entries that need an individual read, and drops those that turn out not to
// match.
func (scan *rangeScan) complete(ctx context.Context, entries []ordered.Entry) ([]foundKey, error) {
	found := make([]foundKey, len(entries))
	var unread []*foundKey
	for i, e := range entries {
		f := &found[i]
		f.key = scan.key(e.Key)
		f.Object = e.Object
		f.Context.Seen = e.Object.Context
		if e.MustRead {
			unread = append(unread, f)
		} else if scan.query.Type.Linearizable {
			f.Context = register.ContextFor(e.Object)
		}
	}
	errs := make([]error, len(unread))
	scan.service.workers.Each(len(unread), func(i int) {
		unread[i].Result, errs[i] = scan.read(ctx, unread[i].key)
	})
	confirmed := found[:0]
	for i := range found {
		f := &found[i]
		f.Context = quorum.ClientContext(f.Context, f.Object)
		f.Object = scan.service.check.Visible(f.key, f.Object)
		if scan.query.Confirm(&entries[i], f.Object) {
			f.term = entries[i].Term
			confirmed = append(confirmed, *f)
		}
	}
	return confirmed, cmp.Or(errs...)
}

// read reads a key on its own. For a data type, it returns the object's first part that has a value.
func (scan *rangeScan) read(ctx context.Context, k replica.Key) (quorum.Result, error) {
	member, t := scan.service.member, &scan.query.Type
	if t.Data.Kind == crdt.None {
		return member.Get(ctx, replica.Get{Key: k, Options: scan.options, BytesMax: checks.AnswerBytesMax})
	}
	partition := []ring.PartitionID{t.Partition(member.State().Ring, k.Bucket, k.Key)}
	ask := replica.Range{
		Type: k.Type, Bucket: k.Bucket, Keys: scan.query.RecordsOf(k.Key), Reverse: scan.query.Reverse,
		Limit: firstParts, BytesMax: checks.PageBytes, Heads: true,
	}
	for {
		pages, err := scan.reader.ReadRanges(ctx, partition, ask, scan.options)
		if err != nil {
			return quorum.Result{}, err
		}
		for _, part := range pages[0].Parts {
			if scan.service.check.Visible(k, part.Object).Live() {
				return quorum.Result{Object: part.Object}, nil
			}
		}
		if pages[0].Done {
			return quorum.Result{}, nil
		}
		ask = ordered.RangeAfter(ask, pages[0])
		ask.Limit = checks.PageEntriesMax
	}
}
