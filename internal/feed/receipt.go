package feed

import (
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// receipt is what a reader that polls gets with a batch, and sends back when it has handled the batch.
type receipt struct {
	// entry is the ID of the group's entry, and request is the seat.Request of the poll.
	entry, request string
	// positions has the partitions of the batch's changes.
	positions map[ring.PartitionID]replica.Position
}

const receiptVersion = 1

var errReceipt = replica.Invalid("receipt", "is damaged, or was given to another reader or group: send the whole receipt of this reader's last batch")

// encode returns the version, the fields, and a checksum that ties them to the reader.
func (r receipt) encode(id GroupID, reader string) []byte {
	out := appendPart(appendPart([]byte{receiptVersion}, []byte(r.entry)), []byte(r.request))
	for p, at := range r.positions {
		out = appendPosition(out, p, at)
	}
	return binary.BigEndian.AppendUint64(out, receiptSum(id, reader, out))
}

func receiptSum(id GroupID, reader string, fields []byte) uint64 {
	return xxhash.Sum64(fmt.Appendf(nil, "%q/%q/%q/%q/%s", id.Type, id.Bucket, id.Name, reader, fields))
}

// decodeReceipt is the inverse of encode. It returns nil if encoded is empty.
func decodeReceipt(id GroupID, reader string, encoded []byte) (*receipt, error) {
	if len(encoded) == 0 {
		return nil, nil
	}
	end := len(encoded) - 8
	if end < 1 || encoded[0] != receiptVersion || binary.BigEndian.Uint64(encoded[end:]) != receiptSum(id, reader, encoded[:end]) {
		return nil, errReceipt
	}
	d := decoder{rest: encoded[1:end]}
	r := &receipt{entry: string(d.part()), request: string(d.part()), positions: make(map[ring.PartitionID]replica.Position)}
	for len(d.rest) > 0 {
		p, at := d.position(ring.PartitionsMax)
		r.positions[p] = at
	}
	if d.hasFailed {
		return nil, errReceipt
	}
	return r, nil
}
