package grpc

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// An item is a nested message or an element of a list. An empty one has two bytes on the wire, and
// may take two hundred in memory. So the size of a message alone does not bound the memory for
// decoding it.
const (
	// itemsMax limits the nested messages and list elements in one request message. If a batch has
	// as many requests as the default batch_max allows, that leaves about 500 for each request.
	itemsMax     = 1 << 19
	itemBytesMin = 2
)

// checkItems returns an error if data, the encoded form of v, has more than itemsMax items.
func checkItems(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	if !ok || data.Len() <= itemsMax*itemBytesMin {
		return nil
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	n := countItems(whole.ReadOnlyData(), m.ProtoReflect().Descriptor(), protowire.DefaultRecursionLimit)
	if n > itemsMax {
		return fmt.Errorf("the message has %d items, above the limit of %d: send several smaller ones", n, itemsMax)
	}
	return nil
}

// countItems counts the nested messages and list elements in the encoded message data. Like the
// decoder, it stops at a malformed field and at the given nesting depth.
func countItems(data []byte, message protoreflect.MessageDescriptor, depth int) (items int) {
	for len(data) > 0 && depth > 0 {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			break
		}
		switch field := message.Fields().ByNumber(number); {
		case field == nil:
		case field.Message() != nil && kind == protowire.BytesType:
			_, _, tag := protowire.ConsumeTag(data)
			nested, _ := protowire.ConsumeBytes(data[tag:])
			items += 1 + countItems(nested, field.Message(), depth-1)
		case field.IsList():
			items++
		}
		data = data[size:]
	}
	return items
}
