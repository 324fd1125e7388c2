package api

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Most requests of a pipeline are gets and puts with few options, which this file calls plain. The library would allocate
// each nested message and each field of bytes by itself, eleven times for a put. Here a plain request takes two
// allocations: one for its messages, and one for its bytes.
//
// A request with any other field, or with a mistake, is left to the library. So a new field of the protocol needs no change
// here. FuzzPlainRequest holds that both decode alike.

// plainDecoder decodes the plain requests of one frame.
type plainDecoder struct {
	// The requests of a frame often have the same texts, and then share the strings.
	bucketType, contentType string
}

// decode returns the request that data encodes, or nil if it is not plain. The request does not refer to data.
func (d *plainDecoder) decode(data []byte) (r *ringdv1.PipelineRequest) {
	var id uint64
	f := fields{rest: data}
	for f.next() {
		switch {
		case f.number == 1:
			id = f.varint()
		case f.number == 2 && r == nil:
			r = d.get(&f)
		case f.number == 3 && r == nil:
			r = d.put(&f)
		default:
			return nil
		}
	}
	if f.isOdd || r == nil {
		return nil
	}
	r.Id = id
	return r
}

func (d *plainDecoder) get(outer *fields) *ringdv1.PipelineRequest {
	m := new(struct {
		request ringdv1.PipelineRequest
		kind    ringdv1.PipelineRequest_Get
		get     ringdv1.GetRequest
		key     ringdv1.Key
		timeout durationpb.Duration
	})
	m.request.Request, m.kind.Get = &m.kind, &m.get
	f := fields{rest: outer.bytes()}
	for f.next() {
		switch f.number {
		case 1:
			m.get.Key = d.key(&f, &m.key)
		case 6:
			m.get.Timeout = f.duration(&m.timeout)
		default:
			f.isOdd = true
		}
	}
	if outer.leave(&f) {
		copyTogether(&m.key.Bucket, &m.key.Key)
	}
	return &m.request
}

func (d *plainDecoder) put(outer *fields) *ringdv1.PipelineRequest {
	m := new(struct {
		request      ringdv1.PipelineRequest
		kind         ringdv1.PipelineRequest_Put
		put          ringdv1.PutRequest
		key          ringdv1.Key
		options      ringdv1.WriteOptions
		timeout, ttl durationpb.Duration
	})
	m.request.Request, m.kind.Put = &m.kind, &m.put
	f := fields{rest: outer.bytes()}
	for f.next() {
		switch f.number {
		case 1:
			m.put.Key = d.key(&f, &m.key)
		case 2:
			m.put.Value = f.bytes()
		case 3:
			m.put.ContentType = f.text(&d.contentType)
		case 5:
			m.put.Context = f.bytes()
		case 6:
			m.put.Options = f.writeOptions(&m.options, &m.timeout)
		case 10:
			m.put.RequestId = f.bytes()
		case 11:
			m.put.Ttl = f.duration(&m.ttl)
		default:
			f.isOdd = true
		}
	}
	if outer.leave(&f) {
		copyTogether(&m.key.Bucket, &m.key.Key, &m.put.Value, &m.put.Context, &m.put.RequestId)
	}
	return &m.request
}

func (d *plainDecoder) key(outer *fields, k *ringdv1.Key) *ringdv1.Key {
	f := fields{rest: outer.bytes()}
	for f.next() {
		switch f.number {
		case 1:
			k.BucketType = f.text(&d.bucketType)
		case 2:
			k.Bucket = f.bytes()
		case 3:
			k.Key = f.bytes()
		default:
			f.isOdd = true
		}
	}
	outer.leave(&f)
	return k
}

// copyTogether replaces each slice by a copy. The copies share one allocation.
func copyTogether(all ...*[]byte) {
	size := 0
	for _, b := range all {
		size += len(*b)
	}
	free := make([]byte, size)
	for _, b := range all {
		if n := copy(free, *b); n > 0 {
			*b, free = free[:n:n], free[n:]
		} else {
			*b = nil
		}
	}
}

// fields reads the fields of one encoded message. After next, one of the other methods has to take the field's value.
type fields struct {
	rest   []byte
	number protowire.Number
	kind   protowire.Type
	// isOdd is set once the message has turned out not to be plain. What was read then does not count.
	isOdd bool
}

// next reads the tag of the next field, and reports whether there is one.
func (f *fields) next() bool {
	if f.isOdd || len(f.rest) == 0 {
		return false
	}
	var n int
	f.number, f.kind, n = protowire.ConsumeTag(f.rest)
	f.skip(n, f.kind)
	return !f.isOdd
}

// skip goes on behind n bytes, which were read as the given kind. A negative n is an error of protowire.
func (f *fields) skip(n int, kind protowire.Type) {
	if n < 0 || kind != f.kind {
		f.isOdd = true
		return
	}
	f.rest = f.rest[n:]
}

// leave ends the reading of a nested message, and reports whether all was plain so far.
func (f *fields) leave(nested *fields) bool {
	f.isOdd = f.isOdd || nested.isOdd
	return !f.isOdd
}

func (f *fields) varint() uint64 {
	v, n := protowire.ConsumeVarint(f.rest)
	f.skip(n, protowire.VarintType)
	return v
}

func (f *fields) bytes() []byte {
	b, n := protowire.ConsumeBytes(f.rest)
	f.skip(n, protowire.BytesType)
	return b
}

// text returns a string, and notes it in last. It returns the one that is there already if that is equal.
func (f *fields) text(last *string) string {
	if b := f.bytes(); !utf8.Valid(b) {
		f.isOdd = true
	} else if string(b) != *last {
		*last = string(b)
	}
	return *last
}

func (f *fields) duration(d *durationpb.Duration) *durationpb.Duration {
	nested := fields{rest: f.bytes()}
	for nested.next() {
		switch nested.number {
		case 1:
			d.Seconds = int64(nested.varint())
		case 2:
			d.Nanos = int32(nested.varint())
		default:
			nested.isOdd = true
		}
	}
	f.leave(&nested)
	return d
}

func (f *fields) writeOptions(o *ringdv1.WriteOptions, timeout *durationpb.Duration) *ringdv1.WriteOptions {
	nested := fields{rest: f.bytes()}
	for nested.next() {
		switch nested.number {
		case 5:
			o.Timeout = nested.duration(timeout)
		case 6:
			o.Delivery = ringdv1.Delivery(nested.varint())
		default:
			nested.isOdd = true
		}
	}
	f.leave(&nested)
	return o
}
