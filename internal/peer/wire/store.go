package wire

import (
	"fmt"

	"github.com/ringd/ringd/replica"
)

// The fields of peerpb.Store and peerpb.StoreAnswer.
const (
	storeKey            = 1<<3 | delimited
	storeObject         = 2<<3 | delimited
	storeSlot           = 3<<3 | varint
	storeAlsoKeys       = 4<<3 | delimited
	storeAlsoObjects    = 5<<3 | delimited
	storeSeen           = 6<<3 | delimited
	storeReplacesDigest = 7<<3 | fixed64
	storeReplacesExpiry = 8<<3 | varint

	storeAnswerDurable = 1<<3 | varint
	storeAnswerChanged = 2<<3 | varint
	storeAnswerLacks   = 3<<3 | varint
)

func sizeOfStore(m replica.Store) int {
	n := keyBytes(m.Key) + len(m.Object) + itemsBytes(m.Also) + entryBytes*len(m.Seen)
	if m.Replaces != (replica.Predecessor{}) {
		n += 2*fieldBytes + 2*sumBytes
	}
	return n
}

func appendStore(b []byte, m replica.Store) ([]byte, error) {
	if m.Slot < 0 || m.Slot > slotMax {
		return b, fmt.Errorf("%w: invalid Store message: hint slot %d is out of range", ErrUnsendable, m.Slot)
	}
	if err := checkVector(m.Seen); err != nil {
		return b, err
	}
	b = appendKeyField(b, storeKey, m.Key)
	b = appendBytes(b, storeObject, m.Object)
	b = appendUint(b, storeSlot, uint64(m.Slot))
	for i := range m.Also {
		b = appendKeyField(b, storeAlsoKeys, m.Also[i].Key)
	}
	for i := range m.Also {
		b = appendElement(b, storeAlsoObjects, m.Also[i].Object)
	}
	b = appendVectorField(b, storeSeen, m.Seen)
	b = appendFixed(b, storeReplacesDigest, m.Replaces.Digest)
	return appendUint(b, storeReplacesExpiry, uint64(m.Replaces.Expiry)), nil
}

func parseStore(b []byte) (_ replica.Message, err error) {
	var m replica.Store
	var key []byte
	var alsoKeys, alsoObjects [][]byte
	f := fieldReader{rest: b}
	for err == nil && f.next() {
		switch f.tag {
		case storeKey:
			key = f.bytes
		case storeObject:
			m.Object = keep(f.bytes)
		case storeSlot:
			m.Slot = int(f.n)
			if f.n > slotMax {
				err = fmt.Errorf("%w: invalid Store message: hint slot %d is out of range", ErrMalformed, f.n)
			}
		case storeAlsoKeys:
			alsoKeys = append(alsoKeys, f.bytes)
		case storeAlsoObjects:
			alsoObjects = append(alsoObjects, keep(f.bytes))
		case storeSeen:
			m.Seen, err = unpackVector(f.bytes)
		case storeReplacesDigest:
			m.Replaces.Digest = f.n
		case storeReplacesExpiry:
			m.Replaces.Expiry = int64(f.n)
		}
	}
	if err = firstError(f.err, err); err != nil {
		return nil, err
	}
	m.Key, err = unpackKey(key)
	if err == nil {
		m.Also, err = unpackItems(alsoKeys, alsoObjects)
	}
	return m, err
}

func appendStoreAnswer(b []byte, m replica.StoreAnswer) ([]byte, error) {
	b = appendBool(b, storeAnswerDurable, m.Durable)
	b = appendBool(b, storeAnswerChanged, m.Changed)
	return appendBool(b, storeAnswerLacks, m.LacksValue), nil
}

// stored is the usual answer to a Store. parseStoreAnswer returns this value, which saves the
// allocation of a new replica.Message.
var stored replica.Message = replica.StoreAnswer{Durable: true, Changed: true}

func parseStoreAnswer(b []byte) (replica.Message, error) {
	var m replica.StoreAnswer
	f := fieldReader{rest: b}
	for f.next() {
		switch f.tag {
		case storeAnswerDurable:
			m.Durable = f.n != 0
		case storeAnswerChanged:
			m.Changed = f.n != 0
		case storeAnswerLacks:
			m.LacksValue = f.n != 0
		}
	}
	if m == stored.(replica.StoreAnswer) {
		return stored, f.err
	}
	return m, f.err
}
