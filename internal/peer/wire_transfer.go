package peer

import (
	"errors"
	"fmt"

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

// unpackFetchAnswer does not check the objects: the code that merges them does.
func unpackFetchAnswer(m *peerpb.FetchAnswer) (replica.FetchAnswer, error) {
	objects := m.GetObjects()
	for i := range objects {
		objects[i] = some(objects[i])
	}
	return replica.FetchAnswer{Objects: objects}, nil
}

func checkTransfer(m replica.Transfer) error {
	if m.Move != 0 && len(m.Items) == 0 {
		return errors.New("a cursor of a move without the item that it is at")
	}
	for i := range m.Items {
		if len(m.Items[i].Object) == 0 {
			return fmt.Errorf("item %d has no object", i)
		}
	}
	return checkParts(len(m.Items))
}

func sizeOfTransfer(m replica.Transfer) int { return itemsBytes(m.Items) }

func packTransfer(m replica.Transfer) (*peerpb.Transfer, error) {
	out := &peerpb.Transfer{Keys: make([][]byte, len(m.Items)), Objects: make([][]byte, len(m.Items)), Move: m.Move}
	for i := range m.Items {
		out.Keys[i], out.Objects[i] = packKey(m.Items[i].Key), m.Items[i].Object
	}
	return out, nil
}

func unpackTransfer(m *peerpb.Transfer) (replica.Transfer, error) {
	items, err := unpackItems(m.GetKeys(), m.GetObjects())
	return replica.Transfer{Items: items, Move: m.GetMove()}, err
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
	return &peerpb.CompleteMove{Move: m.Move, Life: m.Life}, nil
}

func unpackCompleteMove(m *peerpb.CompleteMove) (replica.CompleteMove, error) {
	return replica.CompleteMove{Move: m.GetMove(), Life: m.GetLife()}, nil
}

func checkMove(number uint64) error {
	if number == 0 {
		return errors.New("a move without number")
	}
	return nil
}
