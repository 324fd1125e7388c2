package grpc

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"

	"github.com/ringd/ringd/internal/format/pipewire"
)

// ServerOptions returns the options that a gRPC server of these services needs, besides its limits.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.ForceServerCodecV2(itemLimitCodec{pipewire.Codec()})}
}

// itemLimitCodec is a gRPC codec that rejects messages with too many nested messages or list
// elements.
type itemLimitCodec struct{ encoding.CodecV2 }

// Unmarshal implements encoding.CodecV2.
func (c itemLimitCodec) Unmarshal(data mem.BufferSlice, v any) error {
	if err := checkItems(data, v); err != nil {
		return err
	}
	return c.CodecV2.Unmarshal(data, v)
}
