package peer

import (
	"fmt"
	"math"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// decodeExchange is the part of decode for messages of comparisons and moves. It checks the number of elements
// before it allocates memory for them. The error is errMalformed.
func decodeExchange(from *peerpb.Envelope) (replica.Message, error) {
	m, err := unpackExchange(from)
	if err != nil {
		return nil, err
	}
	if err := check(m); err != nil {
		return nil, fmt.Errorf("%w: %T: %w", errMalformed, m, err)
	}
	return m, nil
}

func unpackExchange(from *peerpb.Envelope) (replica.Message, error) {
	var err error
	switch m := from.GetMessage().(type) {
	case *peerpb.Envelope_BeginExchange:
		if m.BeginExchange.GetStatusOnly() {
			return replica.Status{}, nil
		}
		return replica.BeginExchange{}, nil
	case *peerpb.Envelope_StatusAnswer:
		return unpackStatus(m.StatusAnswer)
	case *peerpb.Envelope_Sums:
		out := replica.Sums{Class: int(m.Sums.GetClass())}
		out.Ranges, err = unpackRanges(m.Sums.GetRanges())
		return out, err
	case *peerpb.Envelope_SumsAnswer:
		return replica.SumsAnswer{Sums: m.SumsAnswer.GetSums()}, nil
	case *peerpb.Envelope_Entries:
		out := replica.Entries{Class: int(m.Entries.GetClass()), Leaves: m.Entries.GetLeaves(), Limit: int(m.Entries.GetLimit())}
		out.Started, out.After, err = unpackCursor(m.Entries.GetAfter())
		return out, err
	case *peerpb.Envelope_EntriesAnswer:
		return unpackEntries(m.EntriesAnswer)
	case *peerpb.Envelope_Heads:
		keys, err := unpackKeys(m.Heads.GetKeys())
		return replica.Heads{Keys: keys}, err
	case *peerpb.Envelope_HeadsAnswer:
		var out replica.HeadsAnswer
		if out.Heads, err = unpackHeads(m.HeadsAnswer.GetHeads(), m.HeadsAnswer.GetBad()); err == nil {
			out.Seen, err = unpackVector(m.HeadsAnswer.GetSeen())
		}
		return out, err
	case *peerpb.Envelope_ScanHeads:
		out := replica.ScanHeads{Class: int(m.ScanHeads.GetClass()), Limit: int(m.ScanHeads.GetLimit())}
		out.Started, out.After, err = unpackCursor(m.ScanHeads.GetAfter())
		return out, err
	case *peerpb.Envelope_ScanHeadsAnswer:
		return unpackScan(m.ScanHeadsAnswer)
	case *peerpb.Envelope_Fetch:
		keys, err := unpackKeys(m.Fetch.GetKeys())
		return replica.Fetch{Keys: keys}, err
	case *peerpb.Envelope_FetchAnswer:
		return unpackObjects(m.FetchAnswer.GetObjects()), nil
	case *peerpb.Envelope_Transfer:
		items, err := unpackItems(m.Transfer.GetKeys(), m.Transfer.GetObjects())
		return replica.Transfer{Items: items, Move: m.Transfer.GetMove()}, err
	case *peerpb.Envelope_TransferAnswer:
		return replica.TransferAnswer{Changed: int(m.TransferAnswer.GetChanged())}, nil
	case *peerpb.Envelope_AddSeen:
		return unpackAddSeen(m.AddSeen)
	case *peerpb.Envelope_AddSeenAnswer:
		return replica.AddSeenAnswer{}, nil
	case *peerpb.Envelope_EndExchange:
		return replica.EndExchange{}, nil
	case *peerpb.Envelope_EndExchangeAnswer:
		return replica.EndExchangeAnswer{}, nil
	case *peerpb.Envelope_BeginMove:
		return replica.BeginMove{Move: m.BeginMove.GetMove()}, nil
	case *peerpb.Envelope_BeginMoveAnswer:
		var out replica.BeginMoveAnswer
		out.Started, out.After, err = unpackCursor(m.BeginMoveAnswer.GetAfter())
		return out, err
	case *peerpb.Envelope_CompleteMove:
		return replica.CompleteMove{Move: m.CompleteMove.GetMove(), Life: m.CompleteMove.GetLife()}, nil
	case *peerpb.Envelope_CompleteMoveAnswer:
		return replica.CompleteMoveAnswer{}, nil
	}
	return nil, fmt.Errorf("%w: an envelope without a message that is known here", errMalformed)
}

func unpackStatus(a *peerpb.StatusAnswer) (replica.Message, error) {
	classes, sums := a.GetClasses(), a.GetSums()
	if len(classes) != len(sums) || len(classes) > classMax+1 {
		return nil, fmt.Errorf("%w: %d classes with %d sums", errMalformed, len(classes), len(sums))
	}
	out := replica.StatusAnswer{Life: a.GetLife(), Incomplete: a.GetIncomplete()}
	var err error
	if out.Closed, err = unpackTime(a.GetClosedMs()); err != nil {
		return nil, err
	}
	for i, class := range classes {
		out.Roots = append(out.Roots, replica.Root{Class: int(class), Sum: sums[i]})
	}
	out.Seen, err = unpackVector(a.GetSeen())
	return out, err
}

// unpackTime checks a time in Unix milliseconds.
func unpackTime(ms uint64) (int64, error) {
	if ms > math.MaxInt64 {
		return 0, fmt.Errorf("%w: a time of %d ms", errMalformed, ms)
	}
	return int64(ms), nil
}

func unpackRanges(bounds []uint32) ([]replica.LeafRange, error) {
	if len(bounds) == 0 {
		return nil, nil
	}
	n := len(bounds) / 2
	if len(bounds)%2 != 0 || n > partsMax {
		return nil, fmt.Errorf("%w: ranges of %d bounds", errMalformed, len(bounds))
	}
	out := make([]replica.LeafRange, n)
	for i := range out {
		out[i] = replica.LeafRange{From: bounds[2*i], To: bounds[2*i+1]}
	}
	return out, nil
}

func unpackCursor(b []byte) (started bool, after replica.Key, err error) {
	if len(b) == 0 {
		return false, replica.Key{}, nil
	}
	after, err = unpackKey(b)
	return true, after, err
}

func unpackKeys(from [][]byte) ([]replica.Key, error) {
	if len(from) == 0 {
		return nil, nil
	}
	if err := checkParts(len(from)); err != nil {
		return nil, fmt.Errorf("%w: keys: %w", errMalformed, err)
	}
	out := make([]replica.Key, len(from))
	for i := range out {
		var err error
		if out[i], err = unpackKey(from[i]); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func unpackEntries(a *peerpb.EntriesAnswer) (replica.Message, error) {
	leaves, versions := a.GetLeaves(), a.GetVersions()
	keys, err := unpackKeys(a.GetKeys())
	if err != nil {
		return nil, err
	}
	if len(leaves) != len(keys) || len(versions) != len(keys) {
		return nil, fmt.Errorf("%w: %d keys in %d leaves with %d versions", errMalformed, len(keys), len(leaves), len(versions))
	}
	out := replica.EntriesAnswer{More: a.GetMore()}
	if len(keys) > 0 {
		out.Entries = make([]replica.Entry, len(keys))
	}
	for i := range out.Entries {
		out.Entries[i] = replica.Entry{Leaf: leaves[i], Key: keys[i], Version: versions[i]}
	}
	return out, nil
}

func unpackHeads(from [][]byte, bad []uint32) ([]replica.Head, error) {
	if err := checkParts(len(from)); err != nil {
		return nil, fmt.Errorf("%w: heads: %w", errMalformed, err)
	}
	var out []replica.Head
	if len(from) > 0 {
		out = make([]replica.Head, len(from))
	}
	for i := range out {
		var err error
		if out[i].Object, err = unpackObject(from[i]); err != nil {
			return nil, err
		}
	}
	for i, at := range bad {
		if int64(at) >= int64(len(out)) || (i > 0 && bad[i-1] >= at) {
			return nil, fmt.Errorf("%w: %d of %d heads is bad, or bad twice", errMalformed, at, len(out))
		}
		out[at].Bad = true
	}
	return out, nil
}

func unpackScan(a *peerpb.ScanHeadsAnswer) (replica.Message, error) {
	out := replica.ScanHeadsAnswer{Done: a.GetDone()}
	var err error
	if out.Keys, err = unpackKeys(a.GetKeys()); err != nil {
		return nil, err
	}
	if out.Heads, err = unpackHeads(a.GetHeads(), a.GetBad()); err != nil {
		return nil, err
	}
	out.Seen, err = unpackVector(a.GetSeen())
	return out, err
}

// unpackObjects does not check the objects: the code that merges them does.
func unpackObjects(objects [][]byte) replica.Message {
	for i := range objects {
		objects[i] = some(objects[i])
	}
	return replica.FetchAnswer{Objects: objects}
}

// unpackItems does not check the objects either.
func unpackItems(from, objects [][]byte) ([]replica.Item, error) {
	keys, err := unpackKeys(from)
	if err != nil {
		return nil, err
	}
	if len(objects) != len(keys) {
		return nil, fmt.Errorf("%w: %d objects of %d keys", errMalformed, len(objects), len(keys))
	}
	if len(keys) == 0 {
		return nil, nil
	}
	items := make([]replica.Item, len(keys))
	for i := range items {
		items[i] = replica.Item{Key: keys[i], Object: some(objects[i])}
	}
	return items, nil
}

func unpackAddSeen(a *peerpb.AddSeen) (replica.Message, error) {
	out := replica.AddSeen{Life: a.GetLife(), Complete: a.GetComplete()}
	if n := copy(out.From[:], a.GetFrom()); n != len(out.From) || n != len(a.GetFrom()) {
		return nil, fmt.Errorf("%w: a member id of %d bytes", errMalformed, len(a.GetFrom()))
	}
	var err error
	if out.Closed, err = unpackTime(a.GetClosedMs()); err != nil {
		return nil, err
	}
	out.Seen, err = unpackVector(a.GetSeen())
	return out, err
}
