package wire

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func checkFetch(m replica.Fetch) error { return checkParts(len(m.Keys)) }

func sizeOfFetch(m replica.Fetch) int { return keysBytes(m.Keys) }

func packFetch(m replica.Fetch) (*peerpb.Fetch, error) {
	return &peerpb.Fetch{Keys: packKeys(m.Keys)}, nil
}

func unpackFetch(m *peerpb.Fetch) (replica.Fetch, error) {
	keys, err := unpackKeys(m.GetKeys())
	return replica.Fetch{Keys: keys}, err
}

func checkFetchAnswer(m replica.FetchAnswer) error { return checkParts(len(m.Objects)) }

func sizeOfFetchAnswer(m replica.FetchAnswer) (n int) {
	for _, o := range m.Objects {
		n += fieldBytes + len(o)
	}
	return n
}

func packFetchAnswer(m replica.FetchAnswer) (*peerpb.FetchAnswer, error) {
	return &peerpb.FetchAnswer{Objects: m.Objects}, nil
}

// unpackFetchAnswer leaves the objects encoded. They are validated later, by the code that merges them.
func unpackFetchAnswer(m *peerpb.FetchAnswer) (replica.FetchAnswer, error) {
	objects := m.GetObjects()
	for i := range objects {
		objects[i] = nilIfEmpty(objects[i])
	}
	return replica.FetchAnswer{Objects: objects}, nil
}

func checkTransfer(m replica.Transfer) error {
	if m.Move != 0 && len(m.Items) == 0 {
		return errors.New("invalid Transfer message: it is part of a partition move, but has no items to store")
	}
	if m.More && (m.Run == 0 || len(m.Items) == 0) {
		return errors.New("invalid Transfer message: more are to follow, but it has no run or no items")
	}
	for i := range m.Items {
		if len(m.Items[i].Object) == 0 {
			return fmt.Errorf("transferred item %d has no object", i)
		}
	}
	return checkParts(len(m.Items))
}

func sizeOfTransfer(m replica.Transfer) int { return 2*fieldBytes + itemsBytes(m.Items) }

// The fields of peerpb.Transfer.
const (
	transferKeys    = 1<<3 | delimited
	transferObjects = 2<<3 | delimited
	transferMove    = 3<<3 | varint
	transferRun     = 4<<3 | varint
	transferMore    = 5<<3 | varint
)

func appendTransfer(b []byte, m replica.Transfer) ([]byte, error) {
	for i := range m.Items {
		b = appendKeyField(b, transferKeys, m.Items[i].Key)
	}
	for i := range m.Items {
		b = appendElement(b, transferObjects, m.Items[i].Object)
	}
	b = appendUint(b, transferMove, m.Move)
	b = appendUint(b, transferRun, m.Run)
	return appendBool(b, transferMore, m.More), nil
}

// parseTransfer decodes a Transfer. All its objects share one buffer, which does no harm because a
// vnode holds on to none of them after storing them.
func parseTransfer(b []byte) (_ replica.Message, err error) {
	var m replica.Transfer
	var keys, objects [][]byte
	f := fieldReader{rest: keep(b)}
	for len(keys)+len(objects) <= 2*partsMax && f.next() {
		switch f.tag {
		case transferKeys:
			keys = append(keys, f.bytes)
		case transferObjects:
			objects = append(objects, slices.Clip(f.bytes))
		case transferMove:
			m.Move = f.n
		case transferRun:
			m.Run = f.n
		case transferMore:
			m.More = f.n != 0
		}
	}
	if f.err != nil {
		return nil, f.err
	}
	m.Items, err = unpackItems(keys, objects)
	return m, err
}

func checkTransferAnswer(m replica.TransferAnswer) error { return checkLimit(m.Changed) }

func packTransferAnswer(m replica.TransferAnswer) (*peerpb.TransferAnswer, error) {
	return &peerpb.TransferAnswer{Changed: uint32(m.Changed)}, nil
}

func unpackTransferAnswer(m *peerpb.TransferAnswer) (replica.TransferAnswer, error) {
	return replica.TransferAnswer{Changed: int(m.GetChanged())}, nil
}

func checkBeginMove(m replica.BeginMove) error { return checkMove(m.Move) }

func packBeginMove(m replica.BeginMove) (*peerpb.BeginMove, error) {
	return &peerpb.BeginMove{Move: m.Move}, nil
}

func unpackBeginMove(m *peerpb.BeginMove) (replica.BeginMove, error) {
	return replica.BeginMove{Move: m.GetMove()}, nil
}

func sizeOfBeginMoveAnswer(m replica.BeginMoveAnswer) int { return keyParts + keyBytes(m.After) }

func packBeginMoveAnswer(m replica.BeginMoveAnswer) (*peerpb.BeginMoveAnswer, error) {
	return &peerpb.BeginMoveAnswer{After: packCursor(m.Started, m.After)}, nil
}

func unpackBeginMoveAnswer(m *peerpb.BeginMoveAnswer) (replica.BeginMoveAnswer, error) {
	started, after, err := unpackCursor(m.GetAfter())
	return replica.BeginMoveAnswer{Started: started, After: after}, err
}

func checkCompleteMove(m replica.CompleteMove) error { return checkMove(m.Move) }

func packCompleteMove(m replica.CompleteMove) (*peerpb.CompleteMove, error) {
	return &peerpb.CompleteMove{Move: m.Move, Incarnation: m.Incarnation}, nil
}

func unpackCompleteMove(m *peerpb.CompleteMove) (replica.CompleteMove, error) {
	return replica.CompleteMove{Move: m.GetMove(), Incarnation: m.GetIncarnation()}, nil
}

func checkMove(number uint64) error {
	if number == 0 {
		return errors.New("the message does not say which partition move it belongs to: the move number is 0")
	}
	return nil
}
