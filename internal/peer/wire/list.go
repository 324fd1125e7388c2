package wire

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

func checkList(m replica.List) error { return checkLimit(m.Limit) }

func sizeOfList(m replica.List) int { return nameBytes + len(m.Type) + len(m.Bucket) + len(m.After) }

func packList(m replica.List) (*peerpb.List, error) {
	return &peerpb.List{
		BucketType:     []byte(m.Type),
		Bucket:         []byte(m.Bucket),
		Buckets:        m.Buckets,
		After:          []byte(m.After),
		Started:        m.Started,
		Limit:          uint32(m.Limit),
		Wholes:         m.Wholes,
		InTransactions: m.InTransactions,
	}, nil
}

func unpackList(m *peerpb.List) (replica.List, error) {
	return replica.List{
		Type:           string(m.GetBucketType()),
		Bucket:         string(m.GetBucket()),
		Buckets:        m.GetBuckets(),
		After:          string(m.GetAfter()),
		Started:        m.GetStarted(),
		Limit:          int(m.GetLimit()),
		Wholes:         m.GetWholes(),
		InTransactions: m.GetInTransactions(),
	}, nil
}

func sizeOfListAnswer(m replica.ListAnswer) (n int) {
	for i := range m.Entries {
		// An empty version vector still counts as one entry, because a digest may be sent in its
		// place.
		n += nameBytes + len(m.Entries[i].Name) + entryBytes*max(1, len(m.Entries[i].Context))
	}
	return n
}

func packListAnswer(m replica.ListAnswer) (*peerpb.ListAnswer, error) {
	a := &peerpb.ListAnswer{Done: m.Done, Entries: make([]*peerpb.ListEntry, len(m.Entries))}
	for i, e := range m.Entries {
		c, err := packVector(e.Context)
		if err != nil {
			return nil, err
		}
		a.Entries[i] = &peerpb.ListEntry{Name: []byte(e.Name), Live: e.Live, Context: c, Digest: e.Digest}
	}
	return a, nil
}

func unpackListAnswer(a *peerpb.ListAnswer) (replica.ListAnswer, error) {
	out := replica.ListAnswer{Done: a.GetDone()}
	if n := len(a.GetEntries()); n > 0 {
		out.Entries = make([]replica.ListEntry, n)
	}
	for i, e := range a.GetEntries() {
		c, err := unpackVector(e.GetContext())
		if err != nil {
			return out, err
		}
		out.Entries[i] = replica.ListEntry{
			Name:    string(e.GetName()),
			Live:    e.GetLive(),
			Context: c,
			Digest:  e.GetDigest(),
		}
	}
	return out, nil
}

func checkPartsLimit(m replica.Parts) error { return checkLimit(m.Limit) }

func sizeOfParts(m replica.Parts) int { return nameBytes + keyBytes(m.Key) + len(m.After) }

func packParts(m replica.Parts) (*peerpb.Parts, error) {
	return &peerpb.Parts{
		Key:      packKey(m.Key),
		After:    []byte(m.After),
		Limit:    uint32(m.Limit),
		Heads:    m.Heads,
		Verified: m.Verified,
		Latest:   m.Latest,
	}, nil
}

func unpackParts(m *peerpb.Parts) (replica.Parts, error) {
	key, err := unpackKey(m.GetKey())
	return replica.Parts{
		Key:      key,
		After:    string(m.GetAfter()),
		Limit:    int(m.GetLimit()),
		Heads:    m.GetHeads(),
		Verified: m.GetVerified(),
		Latest:   m.GetLatest(),
	}, err
}

// subtotalBytes bounds the field with a crdt.Subtotal.
const subtotalBytes = 80

func sizeOfPartsAnswer(m replica.PartsAnswer) int {
	n := entryBytes*len(m.Seen) + cellVectorsBytes(m.Imported)
	if m.Subtotal != nil {
		n += subtotalBytes
	}
	for i := range m.Names {
		n += 2*fieldBytes + len(m.Names[i]) + len(m.Objects[i])
	}
	return n
}

func packPartsAnswer(m replica.PartsAnswer) (*peerpb.PartsAnswer, error) {
	seen, err := packVector(m.Seen)
	out := &peerpb.PartsAnswer{
		Names:    make([][]byte, len(m.Names)),
		Objects:  m.Objects,
		Seen:     seen,
		Done:     m.Done,
		Imported: packCellVectors(m.Imported),
	}
	for i, name := range m.Names {
		out.Names[i] = []byte(name)
	}
	if m.Subtotal != nil {
		out.Subtotal = m.Subtotal.Append(nil)
	}
	return out, err
}

func unpackPartsAnswer(a *peerpb.PartsAnswer) (replica.PartsAnswer, error) {
	out := replica.PartsAnswer{Objects: a.GetObjects(), Done: a.GetDone()}
	if len(a.GetNames()) != len(a.GetObjects()) {
		return out, fmt.Errorf("%w: invalid PartsAnswer message: it has %d objects for %d names",
			ErrMalformed, len(a.GetObjects()), len(a.GetNames()))
	}
	for i, name := range a.GetNames() {
		if i > 0 && string(a.GetNames()[i-1]) >= string(name) {
			return out, fmt.Errorf("%w: invalid PartsAnswer message: its names are out of order", ErrMalformed)
		}
		out.Names = append(out.Names, string(name))
	}
	if encoded := a.GetSubtotal(); len(encoded) > 0 {
		subtotal, err := crdt.DecodeSubtotal(encoded)
		if err != nil {
			return out, fmt.Errorf("%w: invalid PartsAnswer message: %w", ErrMalformed, err)
		}
		out.Subtotal = &subtotal
	}
	var err error
	out.Seen, err = unpackVector(a.GetSeen())
	if err == nil {
		out.Imported, err = unpackCellVectors(a.GetImported())
	}
	return out, err
}
