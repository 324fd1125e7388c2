package feed

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// pollToken is what a polling reader gets with a batch, and sends back once it has handled
// the batch.
type pollToken struct {
	// These fields identify the group (registryEntry.ID) and the poll that issued the poll token
	// (readerLease.Request).
	entry, request string
	batch          sentBatch
	// positions holds the position after the batch, for each partition that had changes in it.
	positions map[ring.PartitionID]replica.Position
	// isPartial is true if the positions' vectors lack entries that the stored positions cover. A member
	// that stores such a position as it is makes the group repeat changes, and miss none.
	isPartial bool
}

// entriesBeyond returns the entries of v that known does not cover.
func entriesBeyond(v, known causal.Vector) (beyond causal.Vector) {
	for _, e := range v {
		if i, ok := slices.BinarySearchFunc(known, e, byActor); !ok || known[i].Counter < e.Counter {
			beyond = append(beyond, e)
		}
	}
	return beyond
}

const (
	tokenVersion = 1
	sealBytes    = 16
)

var errPollToken = replica.Invalid("receipt",
	"is corrupt, or was given to another reader, group or cluster: send the whole receipt of this reader's last batch")

// encodePollToken encodes r as a version byte, the fields, and a MAC.
func (g GroupManager) encodePollToken(id GroupID, reader string, r pollToken) []byte {
	out := appendPart(appendPart([]byte{tokenVersion}, []byte(r.entry)), []byte(r.request))
	out = binary.AppendVarint(out, packBatch(r.batch, r.isPartial))
	for p, at := range r.positions {
		out = appendPosition(out, p, at)
	}
	return append(out, g.seal(id, reader, out)...)
}

// seal returns a MAC that ties the fields of a poll token to its reader. The cluster stores a
// poll token's positions, so a reader must not be able to forge them.
func (g GroupManager) seal(id GroupID, reader string, fields []byte) []byte {
	mac := hmac.New(sha256.New, g.Cluster.State().Secret)
	fmt.Fprintf(mac, "receipt of a poll/%q/%q/%q/%q/%s", id.Type, id.Bucket, id.Name, reader, fields)
	return mac.Sum(nil)[:sealBytes]
}

// decodePollToken is the inverse of encodePollToken. It returns nil if encoded is empty.
func (g GroupManager) decodePollToken(id GroupID, reader string, encoded []byte) (*pollToken, error) {
	if len(encoded) == 0 {
		return nil, nil
	}
	end := len(encoded) - sealBytes
	if end < 1 || encoded[0] != tokenVersion || !hmac.Equal(encoded[end:], g.seal(id, reader, encoded[:end])) {
		return nil, errPollToken
	}
	d := decoder{rest: encoded[1:end]}
	r := &pollToken{
		entry:     string(d.part()),
		request:   string(d.part()),
		positions: make(map[ring.PartitionID]replica.Position),
	}
	r.batch, r.isPartial = unpackBatch(d.signed())
	for len(d.rest) > 0 {
		p, at := d.position(ring.PartitionsMax)
		r.positions[p] = at
	}
	if d.hasFailed {
		return nil, errPollToken
	}
	return r, nil
}

// countBits is the width of a count of changes in a packed sentBatch. It has room for batchChanges.
const countBits = 9

// packBatch encodes b and pollToken.isPartial as one negative number. The poll tokens of releases
// before 0.7 have a time in that field, which is never negative.
func packBatch(b sentBatch, isPartial bool) int64 {
	n := b.at.UnixMilli()
	n = n<<countBits | int64(b.changes)
	n = n<<countBits | int64(b.limit)
	n <<= 2
	if isPartial {
		n |= 2
	}
	if b.isCaughtUp {
		n |= 1
	}
	return -n
}

// unpackBatch is the inverse of packBatch. It returns zero for the field of an earlier release.
func unpackBatch(field int64) (_ sentBatch, isPartial bool) {
	if field >= 0 {
		return sentBatch{}, false
	}
	const mask = 1<<countBits - 1
	n := -field
	return sentBatch{
		at:         time.UnixMilli(n >> (2 + 2*countBits)),
		changes:    int(n >> (2 + countBits) & mask),
		limit:      int(n >> 2 & mask),
		isCaughtUp: n&1 == 1,
	}, n&2 != 0
}
