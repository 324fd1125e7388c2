package client

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// FetchOption is an option for reading a counter, set or other data type.
type FetchOption interface{ applyFetch(*fetchOp) }

func (o ReadOption) applyFetch(f *fetchOp)   { o(&f.settings) }
func (o SloppyOption) applyFetch(f *fetchOp) { f.sloppy = (*bool)(&o) }

// fetchOp is a request that reads one page of the entries of a data type, or one element of a set.
type fetchOp struct {
	opHeader
	settings  readSettings
	sloppy    *bool
	fields    []*ringdv1.Field
	element   []byte // the set element to read, or nil to read a page
	countOnly bool
	cursor    []byte
	limit     int
	protoKey  *ringdv1.Key
}

func (b *Bucket) fetch(
	ctx context.Context, key string, f *fetchOp, opts ...FetchOption,
) (*ringdv1.FetchResponse, error) {
	f.opHeader = b.head("fetch", key)
	f.size += len(f.element) + len(f.cursor)
	for _, field := range f.fields {
		f.size += len(field.GetName())
	}
	f.protoKey = protoKey(f.key)
	for _, o := range opts {
		o.applyFetch(f)
	}
	r, err := b.c.do(ctx, f)
	if err != nil {
		return nil, err
	}
	return r.GetFetch(), nil
}

// page reads a page of entries, and fails if they belong to another data type than n. A read names
// no data type, so members can't check that.
func (n dataTypeRef) page(ctx context.Context, f *fetchOp, opts []FetchOption) (*ringdv1.FetchResponse, error) {
	r, err := n.b.fetch(ctx, n.key, f, opts...)
	if len(r.GetEntries()) == 0 {
		return r, err
	}
	if kind := kindOfEntry(r.Entries[0]); kind != n.kind {
		e := invalid("bucket_type", fmt.Sprintf("%q has the data type %s, not %s",
			n.b.bucketType, kindNames[kind], kindNames[n.kind]))
		f.annotate(e)
		return nil, e
	}
	return r, nil
}

var kindNames = map[Kind]string{
	KindCounter: "counter", KindSet: "set", KindMap: "map",
	KindRegister: "register", KindFlag: "flag", KindHyperLogLog: "hll",
}

// kindOfEntry returns the data type of the object that e belongs to.
func kindOfEntry(e *ringdv1.Entry) Kind {
	if len(e.GetFields()) > 0 {
		return KindMap
	}
	switch e.GetValue().(type) {
	case *ringdv1.Entry_Element:
		return KindSet
	case *ringdv1.Entry_Register:
		return KindRegister
	case *ringdv1.Entry_Flag:
		return KindFlag
	case *ringdv1.Entry_Cardinality:
		return KindHyperLogLog
	}
	return KindCounter
}

// entries reads an object, or the field with the given path, page by page. It calls yield for each
// entry until yield returns false.
func (n dataTypeRef) entries(
	ctx context.Context, path []*ringdv1.Field, opts []FetchOption, yield func(*ringdv1.Entry) bool,
) error {
	var cursor []byte
	for {
		r, err := n.page(ctx, &fetchOp{fields: path, cursor: cursor}, opts)
		if err != nil {
			return err
		}
		for _, e := range r.GetEntries() {
			if !yield(e) {
				return nil
			}
		}
		if cursor = r.GetCursor(); len(cursor) == 0 {
			return nil
		}
	}
}

func (f *fetchOp) head() *opHeader { return &f.opHeader }

func (f *fetchOp) message(timeout time.Duration) *ringdv1.PipelineRequest {
	return &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Fetch{Fetch: &ringdv1.FetchRequest{
		Key:          f.protoKey,
		Fields:       f.fields,
		Element:      f.element,
		CountOnly:    f.countOnly,
		Cursor:       f.cursor,
		Limit:        uint32(f.limit),
		R:            f.settings.r,
		Sloppy:       f.sloppy,
		Timeout:      durationpb.New(timeout),
		WideCounters: true,
	}}}
}
