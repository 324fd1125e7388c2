package wire

import (
	"fmt"
	"math"

	"github.com/ringd/ringd/replica"
)

// Limits of messages between members.
const (
	slotMax  = 255
	classMax = 255
	// partsMax bounds the number of keys, objects, leaves or ranges of one message. The largest messages,
	// those that move a vnode, have about 9,000 objects.
	partsMax  = 1 << 14
	maxUint32 = 1<<32 - 1
)

// leavesMax is the most leaves that a partition's Merkle tree can have. A ring with a single partition has that many.
var leavesMax = replica.Leaves(1)

// Upper bounds for the encoded size of parts of a message, without their strings and values.
const (
	// envelopeBytes covers an envelope's own fields, and all fields of its message except protobuf's repeated fields.
	envelopeBytes = 132
	traceBytes    = 58 // a traceparent header
	writeBytes    = 118
	callBytes     = 64
	entryBytes    = 18 // an entry of a version vector
	metaBytes     = 16
	nameBytes     = 32 // a name in a list
	fieldBytes    = 6  // a tag and a length
	keyParts      = 10 // the two length prefixes in an encoded key
	leafBytes     = 3  // the index of a leaf in a Merkle tree
	sumBytes      = 8
)

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func checkClass(class int) error {
	if class < 0 || class > classMax {
		return fmt.Errorf("replica class %d is out of range", class)
	}
	return nil
}

// checkLimit returns an error unless n fits into an unsigned field of 32 bits.
func checkLimit(n int) error {
	if n < 0 || int64(n) > maxUint32 {
		return fmt.Errorf("count %d does not fit into 32 unsigned bits", n)
	}
	return nil
}

func checkParts(n int) error {
	if n > partsMax {
		return fmt.Errorf("a list in the message has %d elements, and the limit is %d", n, partsMax)
	}
	return nil
}

func checkPairs(a, b int) error {
	if a != b {
		return fmt.Errorf("the message's lists differ in length: %d keys, but %d metadata entries", a, b)
	}
	return checkParts(a)
}

// unpackTime converts a time in Unix milliseconds, and refuses one that overflows an int64.
func unpackTime(ms uint64) (int64, error) {
	if ms > math.MaxInt64 {
		return 0, fmt.Errorf("%w: timestamp of %d ms is out of range", ErrMalformed, ms)
	}
	return int64(ms), nil
}
