package peer

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

// positionFields is an upper bound for the bytes of a replica.Position, without its vectors and texts.
const positionFields = 112

func positionBytes(p *replica.Position) int {
	return positionFields + entryBytes*(len(p.Told)+len(p.Pass.Goal)) + len(p.Pass.Bucket) + len(p.Pass.Key)
}

func sizeOfChanges(m replica.Changes) int {
	return nameBytes + len(m.Type) + len(m.Bucket) + positionBytes(&m.From)
}

func packChanges(m replica.Changes) (*peerpb.Changes, error) {
	return &peerpb.Changes{
		BucketType: []byte(m.Type), Bucket: []byte(m.Bucket), Feed: m.Feed, From: replica.AppendPosition(nil, m.From), Now: m.Now,
	}, nil
}

func unpackChanges(m *peerpb.Changes) (replica.Changes, error) {
	from, err := unpackPosition(m.GetFrom())
	return replica.Changes{Type: string(m.GetBucketType()), Bucket: string(m.GetBucket()), Feed: m.GetFeed(), From: from, Now: m.GetNow()}, err
}

func sizeOfChangesAnswer(m replica.ChangesAnswer) int {
	return keysBytes(m.Keys) + positionBytes(&m.Next)
}

func packChangesAnswer(m replica.ChangesAnswer) (*peerpb.ChangesAnswer, error) {
	out := &peerpb.ChangesAnswer{Next: replica.AppendPosition(nil, m.Next)}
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
	out.Next, err = unpackPosition(m.GetNext())
	return out, err
}

func unpackPosition(encoded []byte) (replica.Position, error) {
	p, err := replica.DecodePosition(encoded)
	if err != nil {
		return p, fmt.Errorf("%w: %w", errMalformed, err)
	}
	return p, nil
}
