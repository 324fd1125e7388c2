package wire

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func checkHeads(m replica.Heads) error { return checkParts(len(m.Keys)) }

func sizeOfHeads(m replica.Heads) int { return keysBytes(m.Keys) }

func packHeads(m replica.Heads) (*peerpb.Heads, error) {
	return &peerpb.Heads{Keys: packKeys(m.Keys)}, nil
}

func unpackHeads(m *peerpb.Heads) (replica.Heads, error) {
	keys, err := unpackKeys(m.GetKeys())
	return replica.Heads{Keys: keys}, err
}

func checkHeadsAnswer(m replica.HeadsAnswer) error { return checkHeadList(m.Heads) }

func sizeOfHeadsAnswer(m replica.HeadsAnswer) int {
	return entryBytes*len(m.Seen) + headsBytes(m.Heads)
}

func packHeadsAnswer(m replica.HeadsAnswer) (out *peerpb.HeadsAnswer, err error) {
	out = new(peerpb.HeadsAnswer)
	out.Imported, err = packHeadImports(m.Heads)
	if err != nil {
		return nil, err
	}
	out.Heads, out.Bad, err = packHeadList(m.Heads)
	if err == nil {
		out.Seen, err = packVector(m.Seen)
	}
	return out, err
}

func unpackHeadsAnswer(a *peerpb.HeadsAnswer) (out replica.HeadsAnswer, err error) {
	out.Heads, err = unpackHeadList(a.GetHeads(), a.GetBad())
	if err == nil {
		out.Seen, err = unpackVector(a.GetSeen())
	}
	return out, firstError(err, unpackHeadImports(out.Heads, a.GetImported()))
}

func packHeadImports(heads []replica.Head) (out [][]byte, err error) {
	if !slices.ContainsFunc(heads, func(h replica.Head) bool { return len(h.Imported) > 0 }) {
		return nil, nil
	}
	out = make([][]byte, len(heads))
	for i := 0; i < len(heads) && err == nil; i++ {
		out[i], err = packVector(heads[i].Imported)
	}
	return out, err
}

func unpackHeadImports(into []replica.Head, from [][]byte) (err error) {
	if len(from) > 0 && len(from) != len(into) {
		return fmt.Errorf("%w: decoding object metadata: got %d version vectors of writes from other sites, want one for each of %d objects",
			ErrMalformed, len(from), len(into))
	}
	for i := 0; i < len(from) && err == nil; i++ {
		into[i].Imported, err = unpackVector(from[i])
	}
	return err
}

func checkScanHeads(m replica.ScanHeads) error {
	return firstError(checkClass(m.Class), checkLimit(m.Limit))
}

func sizeOfScanHeads(m replica.ScanHeads) int { return keyParts + keyBytes(m.After) }

func packScanHeads(m replica.ScanHeads) (*peerpb.ScanHeads, error) {
	return &peerpb.ScanHeads{Class: uint32(m.Class), After: packCursor(m.Started, m.After), Limit: uint32(m.Limit)}, nil
}

func unpackScanHeads(m *peerpb.ScanHeads) (replica.ScanHeads, error) {
	started, after, err := unpackCursor(m.GetAfter())
	return replica.ScanHeads{Class: int(m.GetClass()), Started: started, After: after, Limit: int(m.GetLimit())}, err
}

func checkScanHeadsAnswer(m replica.ScanHeadsAnswer) error {
	return firstError(checkPairs(len(m.Keys), len(m.Heads)), checkHeadList(m.Heads))
}

func sizeOfScanHeadsAnswer(m replica.ScanHeadsAnswer) int {
	return entryBytes*len(m.Seen) + keysBytes(m.Keys) + headsBytes(m.Heads)
}

func packScanHeadsAnswer(m replica.ScanHeadsAnswer) (out *peerpb.ScanHeadsAnswer, err error) {
	out = &peerpb.ScanHeadsAnswer{Keys: packKeys(m.Keys), Done: m.Done}
	out.Heads, out.Bad, err = packHeadList(m.Heads)
	if err == nil {
		out.Seen, err = packVector(m.Seen)
	}
	return out, err
}

func unpackScanHeadsAnswer(a *peerpb.ScanHeadsAnswer) (replica.Message, error) {
	out := replica.ScanHeadsAnswer{Done: a.GetDone()}
	var err error
	out.Keys, err = unpackKeys(a.GetKeys())
	if err != nil {
		return nil, err
	}
	out.Heads, err = unpackHeadList(a.GetHeads(), a.GetBad())
	if err != nil {
		return nil, err
	}
	out.Seen, err = unpackVector(a.GetSeen())
	return out, err
}

func checkHeadList(heads []replica.Head) error {
	for i := range heads {
		if heads[i].Bad && !isNone(&heads[i].Object) {
			return fmt.Errorf("object %d is marked as corrupt, but is not empty", i)
		}
	}
	return checkParts(len(heads))
}

func headsBytes(heads []replica.Head) int {
	n := 0
	for i := range heads {
		n += 2*fieldBytes + objectBytes(&heads[i].Object) + entryBytes*len(heads[i].Imported)
	}
	return n
}

func packHeadList(heads []replica.Head) (out [][]byte, bad []uint32, err error) {
	out = make([][]byte, len(heads))
	for i := range heads {
		if heads[i].Bad {
			bad = append(bad, uint32(i))
			continue
		}
		out[i], err = packObject(&heads[i].Object)
		if err != nil {
			return nil, nil, err
		}
	}
	return out, bad, nil
}

func unpackHeadList(from [][]byte, bad []uint32) ([]replica.Head, error) {
	if err := checkParts(len(from)); err != nil {
		return nil, fmt.Errorf("%w: decoding object metadata: %w", ErrMalformed, err)
	}
	var out []replica.Head
	if len(from) > 0 {
		out = make([]replica.Head, len(from))
	}
	for i := range out {
		var err error
		out[i].Object, err = unpackObject(from[i])
		if err != nil {
			return nil, err
		}
	}
	for i, at := range bad {
		if int64(at) >= int64(len(out)) || (i > 0 && bad[i-1] >= at) {
			return nil, fmt.Errorf("%w: decoding object metadata: in the list of corrupt objects, index %d is out of order, or out of range for %d objects",
				ErrMalformed, at, len(out))
		}
		out[at].Bad = true
	}
	return out, nil
}
