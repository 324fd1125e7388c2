package client

import (
	"context"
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

// entries reads an object, or the field with the given path, page by page. It calls yield for each
// entry until yield returns false.
func (b *Bucket) entries(
	ctx context.Context, key string, path []*ringdv1.Field, opts []FetchOption, yield func(*ringdv1.Entry) bool,
) error {
	var cursor []byte
	for {
		r, err := b.fetch(ctx, key, &fetchOp{fields: path, cursor: cursor}, opts...)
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
