package api

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	protobuf "google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// ServerOptions returns the options that a gRPC server of these services needs, besides its limits.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.ForceServerCodecV2(codec{encoding.GetCodecV2(proto.Name)})}
}

// codec is gRPC's codec of protobuf, with three differences. It refuses a message with too many items. It decodes
// plain requests by itself (see plainrequest.go). And a request that can't be decoded does no harm to the others in its frame.
// Clients in some languages send text that is not UTF-8. Go refuses to decode that, and the error would end the stream.
type codec struct{ encoding.CodecV2 }

// Unmarshal implements encoding.CodecV2.
func (c codec) Unmarshal(data mem.BufferSlice, v any) error {
	if err := checkItems(data, v); err != nil {
		return err
	}
	frame, ok := v.(*ringdv1.PipelineRequests)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	return decodeEach(whole.ReadOnlyData(), frame)
}

// decodeEach decodes a frame request by request. A malformed request is replaced by one that has only its id.
func decodeEach(data []byte, frame *ringdv1.PipelineRequests) error {
	const requests = 1 // the number of the frame's field
	var plain plainDecoder
	frame.Reset()
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		if n = protowire.ConsumeFieldValue(number, kind, data); n < 0 {
			return protowire.ParseError(n)
		}
		if number == requests && kind == protowire.BytesType {
			one, _ := protowire.ConsumeBytes(data)
			frame.Requests = append(frame.Requests, decodeOne(one, &plain))
		}
		data = data[n:]
	}
	return nil
}

func decodeOne(data []byte, plain *plainDecoder) *ringdv1.PipelineRequest {
	if r := plain.decode(data); r != nil {
		return r
	}
	r := new(ringdv1.PipelineRequest)
	if protobuf.Unmarshal(data, r) != nil {
		return &ringdv1.PipelineRequest{Id: r.Id} // the id is the first field, so it was decoded
	}
	return r
}
