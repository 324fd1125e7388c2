package integration

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/base/clock"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file has a real member for the tests of scans and restores, and a short notation for records:
//
//	a,b           a key with the siblings a and b, the oldest first
//	a/t  a#m      a value with a content type, and one with metadata
//	x  5  on      an element or the value of a register, a count, a flag: the bucket type decides
//	set:f=x       the same in the field f of a map, with the field's kind in front
//	x@soon        a value that expires, at one of the times in expiries
//	-  -x         the deletion of a key, and that of an entry
//
// The records of one key are separated by blanks.

const partitions = 8

var expiries = map[string]int64{"past": 1000, "soon": 4e12, "late": 5e12}

var kinds = map[string]ringdv1.DataKind{
	"counter": ringdv1.DataKind_DATA_KIND_COUNTER, "set": ringdv1.DataKind_DATA_KIND_SET, "growset": ringdv1.DataKind_DATA_KIND_GROW_SET,
	"map": ringdv1.DataKind_DATA_KIND_MAP, "register": ringdv1.DataKind_DATA_KIND_REGISTER, "flag": ringdv1.DataKind_DATA_KIND_FLAG,
	"hll": ringdv1.DataKind_DATA_KIND_HYPER_LOG_LOG,
}

// store is a cluster of one member. Besides "default", it has a bucket type for each of kinds, "lww", "strict", "set2", and
// "ttl" and "ttlset" with a default lifetime.
type store struct {
	*member.Member
	buckets atomic.Int64
}

func startStore(t *testing.T) *store {
	c := member.DefaultConfig()
	c.DataDir, c.Name, c.Partitions, c.Replicas, c.Bootstrap, c.StartWithin = t.TempDir(), "a", partitions, 1, true, time.Minute
	c.Listen, c.Gossip, c.HTTP, c.Logger = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", slog.New(slog.DiscardHandler)
	m, err := member.Start(t.Context(), c)
	must(t, err)
	t.Cleanup(func() { must(t, m.Close()) })
	_, err = m.Commit(t.Context(), m.State().Ring.Epoch(), m.State().Revision, false)
	must(t, err)
	hour := durationpb.New(time.Hour)
	types := []*ringdv1.BucketType{
		{Name: "lww", LastWriteWins: new(true)},
		{Name: "strict", Strict: true},
		{Name: "set2", Data: kinds["set"]},
		{Name: "ttl", DefaultTtl: hour},
		{Name: "ttlset", Data: kinds["set"], DefaultTtl: hour},
	}
	for name, kind := range kinds {
		types = append(types, &ringdv1.BucketType{Name: name, Data: kind})
	}
	for _, bucketType := range types {
		_, err := admin.NewAdmin(m).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: bucketType})
		must(t, err)
	}
	s := &store{Member: m}
	for i := range 4 * partitions { // The client waits until the partitions take writes.
		s.object(t, "strict").named(fmt.Sprint(i)).write("a")
	}
	return s
}

// backend is the member as one service Records sees it. It notes the calls, and can make one of them fail.
type backend struct {
	*member.Member
	records ringdv1.RecordsServer

	pageMax     int    // bounds the pages of Parts, Scan and List, unless it is 0
	failAt      int    // the call that fails, counted from 1
	failsLate   bool   // the failing call has its effect first
	beforeWrite func() // runs once, before the next write
	now         string // one of expiries, or empty for the real time

	mu    sync.Mutex // guards the following while a request runs
	calls []any      // of the types replica.Get, replica.Write and replica.Options
}

func (s *store) backend() *backend {
	b := &backend{Member: s.Member}
	b.records = recordsServiceOf(b.newCore())
	return b
}

// newCore returns a core that sees only the methods of request.Member. With the member's optional methods, such as
// PutNewKeys, a restore would bypass b.Write.
func (b *backend) newCore() *request.Core { return request.New(struct{ request.Member }{b}, b) }

// registered is a grpc.ServiceRegistrar that keeps the services by their descriptors.
type registered map[*grpc.ServiceDesc]any

func (r registered) RegisterService(desc *grpc.ServiceDesc, service any) { r[desc] = service }

// recordsServiceOf returns the gRPC service Records of core.
func recordsServiceOf(core *request.Core) ringdv1.RecordsServer {
	services := make(registered)
	grpcfront.Register(services, core)
	return services[&ringdv1.Records_ServiceDesc].(ringdv1.RecordsServer)
}

func (*backend) Admit(_ admission.Ticket, r request.Applicant) { r.Begin() }
func (*backend) Leave(admission.Class, admission.Tenant)       {}

func (b *backend) TimeOfDay() clock.Span {
	if b.now != "" {
		return clock.Exactly(time.UnixMilli(expiries[b.now]))
	}
	return b.Member.TimeOfDay()
}

func call[T any](b *backend, what any, do func() (T, error)) (none T, err error) {
	b.mu.Lock()
	b.calls = append(b.calls, what)
	fails := len(b.calls) == b.failAt
	b.mu.Unlock()
	switch {
	case !fails:
		return do()
	case b.failsLate:
		_, _ = do()
	}
	return none, replica.Errorf(replica.KindUnavailable, "injected")
}

// hasFailed reports whether the requests so far have come to the call that fails.
func (b *backend) hasFailed() bool { return len(b.calls) >= b.failAt }

func (b *backend) limit(n int) int { return min(n, cmp.Or(b.pageMax, n)) }

func (b *backend) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	return call(b, g, func() (quorum.Result, error) { return b.Member.Get(ctx, g) })
}

func (b *backend) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if before := b.beforeWrite; before != nil {
		b.beforeWrite = nil
		before()
	}
	return call(b, w, func() (quorum.Result, error) { return b.Member.Write(ctx, w) })
}

func (b *backend) Parts(ctx context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	ask.Limit = b.limit(ask.Limit)
	o.Sloppy = replica.Off // Parts asks no fallbacks in any case.
	return call(b, o, func() (quorum.Parts, error) { return b.Member.Parts(ctx, ask, o) })
}

func (b *backend) Scan(ctx context.Context, p ring.PartitionID, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	ask.Limit = b.limit(ask.Limit)
	return call(b, o, func() (quorum.Parts, error) { return b.Member.Scan(ctx, p, ask, o) })
}

func (b *backend) List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error) {
	ask.Limit = b.limit(ask.Limit)
	return call(b, o, func() (quorum.List, error) { return b.Member.List(ctx, p, ask, o) })
}

// wantMajorities checks that each call so far has waited for a majority of the owners, and has counted no fallback.
func (b *backend) wantMajorities(t *testing.T) {
	t.Helper()
	for _, c := range b.calls {
		o, _ := c.(replica.Options)
		switch c := c.(type) {
		case replica.Get:
			o = c.Options
		case replica.Write:
			o = c.Options
			o.R = o.W
		}
		if o.R != replica.Quorum || o.Sloppy != replica.Off {
			t.Errorf("a call has the options %+v", o)
		}
	}
}

// scan returns the pages of a partition, for one bucket or, with an empty name, for all.
func (b *backend) scan(t *testing.T, bucketType, bucket string, partition uint32) (pages [][]*ringdv1.Record, err error) {
	ask := &ringdv1.ScanRequest{BucketType: bucketType, Bucket: []byte(bucket), Partition: partition}
	for range 10_000 {
		page, err := b.records.Scan(t.Context(), ask)
		if err != nil {
			return nil, err
		}
		if pages, ask.Cursor = append(pages, page.Records), page.Cursor; ask.Cursor == nil {
			return pages, nil
		}
	}
	return nil, fmt.Errorf("the scan does not end: its cursor is %v", ask.Cursor)
}

// scanAll returns the records of all partitions, sorted by bucket and key. It checks their partitions and their order.
func (b *backend) scanAll(t *testing.T, bucketType, bucket string) (all []*ringdv1.Record) {
	t.Helper()
	for p := range uint32(partitions) {
		pages, err := b.scan(t, bucketType, bucket, p)
		must(t, err)
		records := slices.Concat(pages...)
		if !slices.IsSortedFunc(records, compareKeys) {
			t.Errorf("partition %d is out of order: %v", p, records)
		}
		for _, r := range records {
			if r.Partition != p {
				t.Errorf("partition %d has %v", p, r)
			}
			r.Partition = 0
		}
		all = append(all, records...)
	}
	slices.SortStableFunc(all, compareKeys)
	return all
}

func compareKeys(a, b *ringdv1.Record) int {
	return cmp.Or(bytes.Compare(a.Key.Bucket, b.Key.Bucket), bytes.Compare(a.Key.Key, b.Key.Key))
}

// restore restores one record. The result is the name of its outcome, or the code of its error.
func (b *backend) restore(t *testing.T, r *ringdv1.Record, overwrite bool) string {
	t.Helper()
	out, err := b.records.Restore(t.Context(), &ringdv1.RestoreRequest{
		BucketType: r.Key.BucketType, Bucket: r.Key.Bucket, Records: []*ringdv1.Record{r}, Overwrite: overwrite,
	})
	must(t, err)
	return resultOf(out.Results[0])
}

func resultOf(r *ringdv1.RestoreResponse_Result) string {
	if r.Error != nil && r.Outcome == ringdv1.RestoreResponse_OUTCOME_UNSPECIFIED {
		return codes.Code(r.Error.Code).String()
	}
	return r.Outcome.String()
}

// object is a key of the store.
type object struct {
	t                       *testing.T
	s                       *store
	bucketType, bucket, key string
}

// object returns a key in a bucket that nothing else uses.
func (s *store) object(t *testing.T, bucketType string) object {
	return object{t, s, bucketType, fmt.Sprint("bucket ", s.buckets.Add(1)), "k"}
}

func (o object) named(key string) object {
	o.key = key
	return o
}

func (o object) message() *ringdv1.Key {
	return &ringdv1.Key{BucketType: o.bucketType, Bucket: []byte(o.bucket), Key: []byte(o.key)}
}

func (o object) kind() ringdv1.DataKind {
	return kinds[strings.TrimSuffix(strings.TrimPrefix(o.bucketType, "ttl"), "2")]
}

func (o object) records(text string) (records []*ringdv1.Record) {
	for one := range strings.FieldsSeq(text) {
		records = append(records, o.record(one))
	}
	return records
}

func (o object) record(text string) *ringdv1.Record {
	r := &ringdv1.Record{Key: o.message()}
	text, r.Deleted = strings.CutPrefix(text, "-")
	if o.kind() == ringdv1.DataKind_DATA_KIND_NONE {
		for value := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' }) {
			r.Siblings = append(r.Siblings, siblingOf(value))
		}
		return r
	}
	text, expiry, _ := strings.Cut(text, "@")
	r.Entry, r.ExpiryUnixMs = entryOf(o.kind(), text), new(expiries[expiry])
	if r.Deleted {
		if r.ExpiryUnixMs = nil; r.Entry.GetElement() == nil {
			r.Entry.Value = nil
		}
	}
	return r
}

func siblingOf(text string) *ringdv1.Sibling {
	text, expiry, _ := strings.Cut(text, "@")
	text, meta, hasMeta := strings.Cut(text, "#")
	text, contentType, _ := strings.Cut(text, "/")
	s := &ringdv1.Sibling{Value: []byte(text), ContentType: contentType, ExpiryUnixMs: expiries[expiry]}
	if hasMeta {
		s.Metadata = map[string]string{"name": meta}
	}
	return s
}

func entryOf(kind ringdv1.DataKind, text string) *ringdv1.Entry {
	e := new(ringdv1.Entry)
	for strings.Contains(text, "=") {
		var field string
		field, text, _ = strings.Cut(text, "=")
		kindName, name, _ := strings.Cut(field, ":")
		kind = kinds[kindName]
		e.Fields = append(e.Fields, &ringdv1.Field{Kind: kind, Name: []byte(name)})
	}
	switch n, err := strconv.ParseInt(text, 10, 64); {
	case kind == kinds["counter"] && err == nil:
		e.Value = &ringdv1.Entry_Counter{Counter: n}
	case kind == kinds["counter"]:
		e.Value = &ringdv1.Entry_WideCounter{WideCounter: text}
	case kind == kinds["register"]:
		e.Value = &ringdv1.Entry_Register{Register: []byte(text)}
	case kind == kinds["flag"]:
		e.Value = &ringdv1.Entry_Flag{Flag: text == "on"}
	default:
		e.Value = &ringdv1.Entry_Element{Element: []byte(text)}
	}
	return e
}

// write has a client write records, one after the other. It adds each value to what is there. A count is an increment, and
// "once:5" is one that is delivered exactly once. "-" deletes any key.
func (o object) write(text string) object {
	o.t.Helper()
	for one := range strings.FieldsSeq(text) {
		must(o.t, o.writeOne(one))
	}
	return o
}

func (o object) writeOne(text string) (err error) {
	ctx, bucket := o.t.Context(), o.s.Client().BucketType(o.bucketType).Bucket(o.bucket)
	text, isOnce := strings.CutPrefix(text, "once:")
	switch r := o.record(text); {
	case isOnce:
		return bucket.Counter(o.key).Increment(ctx, r.Entry.GetCounter(), client.Deliver(client.ExactlyOnce))
	case r.Entry == nil && r.Deleted:
		_, err = bucket.Delete(ctx, o.key)
	case r.Entry == nil:
		for _, s := range r.Siblings {
			options := []client.PutOption{client.ContentType(s.ContentType), client.Metadata(s.Metadata)}
			if s.ExpiryUnixMs != 0 {
				options = append(options, client.WithExpiry(time.UnixMilli(s.ExpiryUnixMs)))
			}
			_, failed := bucket.Put(ctx, o.key, s.Value, options...)
			err = cmp.Or(err, failed)
		}
	case text == "-":
		return bucket.Set(o.key).Clear(ctx)
	case r.GetExpiryUnixMs() != 0: // Clients can't choose the expiry of an entry.
		if got := o.s.backend().restore(o.t, r, true); got != "WRITTEN" {
			return fmt.Errorf("restoring %s: %s", text, got)
		}
	default:
		_, err = ringdv1.NewDataTypesClient(o.s.Client().Conn()).Update(ctx, &ringdv1.UpdateRequest{Key: r.Key, Changes: []*ringdv1.Change{o.changeOf(r)}})
	}
	return err
}

func (o object) changeOf(r *ringdv1.Record) *ringdv1.Change {
	c := &ringdv1.Change{Fields: r.Entry.Fields}
	switch v := r.Entry.Value.(type) {
	case *ringdv1.Entry_Counter:
		c.Change = &ringdv1.Change_Increment{Increment: v.Counter}
	case *ringdv1.Entry_Register:
		c.Change = &ringdv1.Change_Assign{Assign: v.Register}
	case *ringdv1.Entry_Flag:
		c.Change = &ringdv1.Change_Enable{Enable: v.Flag}
	case *ringdv1.Entry_Element:
		if c.Change = (&ringdv1.Change_Add{Add: v.Element}); r.Deleted {
			c.Change = &ringdv1.Change_Remove{Remove: v.Element}
		} else if o.kind() == kinds["hll"] {
			c.Change = &ringdv1.Change_Observe{Observe: v.Element}
		}
	}
	return c
}

// scanned returns the records of the key.
func (o object) scanned() []*ringdv1.Record {
	return slices.DeleteFunc(o.s.backend().scanAll(o.t, o.bucketType, o.bucket), func(r *ringdv1.Record) bool { return string(r.Key.Key) != o.key })
}

// has checks the records of the key.
func (o object) has(when, want string) {
	o.t.Helper()
	wantRecords(o.t, when, o.scanned(), o.records(want))
}

func wantRecords(t *testing.T, when string, got, want []*ringdv1.Record) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b *ringdv1.Record) bool { return proto.Equal(a, b) }) {
		t.Errorf("%s:\n got %.3000s\nwant %.3000s", when, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func wantCode(t *testing.T, what string, err error, want codes.Code) {
	t.Helper()
	if status.Code(err) != want {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}
