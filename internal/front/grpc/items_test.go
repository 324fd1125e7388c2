package grpc

import (
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/pipewire"
)

func TestItemsAreCountedBeforeDecoding(t *testing.T) {
	for name, c := range map[string]struct {
		request        *ringdv1.PutRequest
		times, decoded int
	}{
		"large values":   {&ringdv1.PutRequest{Value: oneMiB}, 4, 4},
		"empty requests": {&ringdv1.PutRequest{}, itemsMax + 1, 0},
		"nested items":   {&ringdv1.PutRequest{Key: &ringdv1.Key{}}, itemsMax/2 + 1, 0},
	} {
		one, err := proto.Marshal(&ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{c.request}})
		equal(t, "error of encoding", err, nil)
		var got ringdv1.BatchPutRequest
		err = itemLimitCodec{pipewire.Codec()}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(slices.Repeat(one, c.times))}, &got)
		equal(t, name+": refused", err != nil, c.decoded == 0)
		equal(t, name+": decoded", len(got.Requests), c.decoded)
	}
}
