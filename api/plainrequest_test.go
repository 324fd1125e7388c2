package api

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// plainRequests says for some requests whether they are plain. The plain ones have every field that plainDecoder knows.
var plainRequests = map[string]bool{
	`id:7 get{key{bucket_type:"t" bucket:"b" key:"k"} timeout{seconds:4 nanos:5}}`: true,
	`id:8 put{key{bucket_type:"t" bucket:"b" key:"k"} value:"v" content_type:"c" context:"x" request_id:"r" ttl{seconds:-1 nanos:-2}
		options{timeout{nanos:3} delivery:DELIVERY_EXACTLY_ONCE}}`: true,
	`get{}`:                         true,
	`put{key{} options{}}`:          true,
	`id:1`:                          false,
	`get{head:true}`:                false,
	`get{} traceparent:"p"`:         false,
	`put{value:"v" if_absent:true}`: false,
	`put{options{sloppy:false}}`:    false,
	`delete{}`:                      false,
}

func encodeRequest(text string) []byte {
	r := new(ringdv1.PipelineRequest)
	if err := prototext.Unmarshal([]byte(text), r); err != nil {
		panic(err)
	}
	return must(proto.Marshal(r))
}

// decodesPlainly reports whether data is plain. If so, the library has to decode the same request from it.
func decodesPlainly(t *testing.T, d *plainDecoder, data []byte) bool {
	t.Helper()
	reused := bytes.Clone(data)
	got, want := d.decode(reused), new(ringdv1.PipelineRequest)
	clear(reused) // as gRPC may, once the message is decoded
	if err := proto.Unmarshal(data, want); got != nil && (err != nil || !proto.Equal(got, want)) {
		t.Fatalf("%x is decoded as %v, and by the library as %v with the error %v", data, got, want, err)
	}
	return got != nil
}

// Requests decode as they do with the library, also if they are cut off, have a wrong bit, or repeat fields.
func TestPlainRequests(t *testing.T) {
	d := new(plainDecoder)
	for text, isPlain := range plainRequests {
		data := encodeRequest(text)
		equal(t, text, decodesPlainly(t, d, data), isPlain)
		for i := range 8 * len(data) {
			wrong := bytes.Clone(data)
			wrong[i/8] ^= 1 << (i % 8)
			decodesPlainly(t, d, wrong)
			decodesPlainly(t, d, data[:i/8])
		}
		for other := range plainRequests {
			decodesPlainly(t, d, slices.Concat(data, encodeRequest(other)))
		}
	}
}

func FuzzPlainRequest(f *testing.F) {
	for text := range plainRequests {
		f.Add(encodeRequest(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) { decodesPlainly(t, new(plainDecoder), data) })
}
