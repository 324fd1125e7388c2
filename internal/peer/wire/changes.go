package wire

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// positionFields is an upper bound for the encoded size of a replica.Position, without its vectors and strings.
const positionFields = 112

func positionBytes(p *replica.Position) int {
	return positionFields + entryBytes*(len(p.Told)+len(p.Pass.Goal)) + len(p.Pass.Bucket) + len(p.Pass.Key)
}

func sizeOfChanges(m replica.Changes) int {
	return 3*nameBytes + len(m.Type) + len(m.Bucket) + len(m.Collection) + positionBytes(&m.From)
}

func packChanges(m replica.Changes) (*peerpb.Changes, error) {
	return &peerpb.Changes{
		BucketType:  []byte(m.Type),
		Bucket:      []byte(m.Bucket),
		Feed:        m.Feed,
		From:        replica.AppendPosition(nil, m.From),
		Now:         m.Now,
		Collection:  []byte(m.Collection),
		WithObjects: m.WithObjects,
		BytesMax:    uint32(m.BytesMax),
		KeysMax:     uint32(m.KeysMax),
	}, nil
}

func unpackChanges(m *peerpb.Changes) (replica.Changes, error) {
	from, err := unpackPosition(m.GetFrom())
	return replica.Changes{
		Type: string(m.GetBucketType()), Bucket: string(m.GetBucket()), Feed: m.GetFeed(), From: from, Now: m.GetNow(),
		Collection: string(m.GetCollection()), WithObjects: m.GetWithObjects(), BytesMax: int(m.GetBytesMax()),
		KeysMax: int(m.GetKeysMax()),
	}, err
}

func sizeOfChangesAnswer(m replica.ChangesAnswer) int {
	size := keysBytes(m.Keys) + positionBytes(&m.Next)
	for _, o := range m.Objects {
		size += nameBytes + len(o)
	}
	return size
}

func packChangesAnswer(m replica.ChangesAnswer) (*peerpb.ChangesAnswer, error) {
	out := &peerpb.ChangesAnswer{Next: replica.AppendPosition(nil, m.Next), Objects: m.Objects}
	for _, k := range m.Keys {
		out.Keys = append(out.Keys, packKey(k))
	}
	return out, nil
}

func unpackChangesAnswer(m *peerpb.ChangesAnswer) (out replica.ChangesAnswer, err error) {
	for _, packed := range m.GetKeys() {
		k, err := unpackKey(packed)
		if err != nil {
			return out, err
		}
		out.Keys = append(out.Keys, k)
	}
	out.Objects = m.GetObjects()
	out.Next, err = unpackPosition(m.GetNext())
	return out, err
}

func unpackPosition(encoded []byte) (replica.Position, error) {
	p, err := replica.DecodePosition(encoded)
	if err != nil {
		return p, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return p, nil
}

func checkDigests(m replica.Digests) error { return checkParts(len(m.Keys)) }

func sizeOfDigests(m replica.Digests) int { return keysBytes(m.Keys) }

func packDigests(m replica.Digests) (*peerpb.Digests, error) {
	return &peerpb.Digests{Keys: packKeys(m.Keys)}, nil
}

func unpackDigests(m *peerpb.Digests) (replica.Digests, error) {
	keys, err := unpackKeys(m.GetKeys())
	return replica.Digests{Keys: keys}, err
}

func sizeOfDigestsAnswer(m replica.DigestsAnswer) int { return 8 * len(m.Digests) }

func packDigestsAnswer(m replica.DigestsAnswer) (*peerpb.DigestsAnswer, error) {
	return &peerpb.DigestsAnswer{Digests: m.Digests}, nil
}

func unpackDigestsAnswer(m *peerpb.DigestsAnswer) (replica.DigestsAnswer, error) {
	return replica.DigestsAnswer{Digests: m.GetDigests()}, nil
}
