package wire

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func genDrop(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "is answer") {
		return replica.DropBucketAnswer{Next: genText(t, "next"), Kept: genVector(t), Seen: genVector(t)}
	}
	return replica.DropBucket{From: genKey(t), Cut: genVector(t)}
}

func goldenFrameOfDrops(t testing.TB) *peerpb.Frame {
	return frameOf(t, []replica.Message{
		replica.DropBucket{From: replica.Key{Type: "t", Bucket: "b"}, Cut: causal.Vector{{Actor: 1, Counter: 2}}},
		replica.DropBucketAnswer{Next: "k\x00", Kept: causal.Vector{{Actor: 3, Counter: 4}}, Seen: causal.Vector{{Actor: 5, Counter: 6}}},
	}, false)
}
