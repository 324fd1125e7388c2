package pebblestore

import (
	"encoding/binary"

	"github.com/ringd/ringd/storage"
)

// redoVersion is the first byte of a redo record.
const redoVersion = 1

// redoRecord is what completes a batch whose tables were ingested.
type redoRecord struct {
	// witness is a key of the tables, with a value that the store did not have before them.
	witness storage.Op
	// rest has the batch's changes that are not in the tables.
	rest []storage.Op
}

// encode returns the stored form of r. Its key is 'm', "redo/", and its number (8B, big-endian).
//
//	        +--------------+-----------------+------------+
//	record  | version (1B) | witness (an op) | rest (ops) |
//	        +--------------+-----------------+------------+
//	        +-----------+-----------------+-----+-----------------+-------+
//	op      | Kind (1B) | length (varint) | Key | length (varint) | Value |
//	        +-----------+-----------------+-----+-----------------+-------+
func (r redoRecord) encode() []byte {
	b := make([]byte, 0, storage.SizeOf(r.rest)+len(r.rest)*opOverheadMax)
	b = appendOp(append(b, redoVersion), r.witness)
	for _, op := range r.rest {
		b = appendOp(b, op)
	}
	return b
}

func appendOp(b []byte, op storage.Op) []byte {
	b = append(b, byte(op.Kind))
	for _, part := range [...][]byte{op.Key, op.Value} {
		b = binary.AppendUvarint(b, uint64(len(part)))
		b = append(b, part...)
	}
	return b
}

// decodeRedoRecord reports false if b is malformed. The result shares memory with b.
func decodeRedoRecord(b []byte) (redoRecord, bool) {
	if len(b) < 2 || b[0] != redoVersion {
		return redoRecord{}, false
	}
	var ops []storage.Op
	for b = b[1:]; len(b) > 0; {
		op := storage.Op{Kind: storage.OpKind(b[0])}
		b = b[1:]
		for _, part := range [...]*[]byte{&op.Key, &op.Value} {
			length, n := binary.Uvarint(b)
			if n <= 0 || length > uint64(len(b)-n) || op.Kind > storage.OpDeleteRange {
				return redoRecord{}, false
			}
			end := n + int(length)
			*part = b[n:end]
			b = b[end:]
		}
		ops = append(ops, op)
	}
	return redoRecord{witness: ops[0], rest: ops[1:]}, true
}
