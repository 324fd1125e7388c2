package wire

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func genFindNew(t *rapid.T) replica.Message {
	if rapid.Bool().Draw(t, "is answer") {
		return replica.FindNewAnswer{IsNew: genList(t, func(t *rapid.T) bool { return rapid.Bool().Draw(t, "is new") })}
	}
	return replica.FindNew{Keys: genList(t, genKey)}
}

func goldenFrameOfNewKeys(t testing.TB) *peerpb.Frame {
	return frameOf(t, []replica.Message{
		replica.FindNew{Keys: []replica.Key{{Type: "default", Bucket: "b\xff", Key: "k\x00"}, {}}},
		replica.FindNewAnswer{IsNew: []bool{false, true}},
	}, false)
}
