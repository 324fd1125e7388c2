package wire

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// registerWith returns the object of a strict key. Its lists Recent and Once each have the given number of writes.
func registerWith(ballot causal.Ballot, writes int) causal.Object {
	state := &causal.State{Version: ballot, Leader: 0xabcdef, Voted: true, Forgotten: 1}
	for i := range writes {
		state.Recent = append(state.Recent, causal.RecentWrite{Request: uint64(i), Version: 1})
		state.Once = append(state.Once, causal.OnceWrite{Request: causal.RequestID{1, byte(i)}, Version: 1})
	}
	return causal.Object{
		Context:  causal.Ballots{Accepted: ballot, Promised: ballot}.Vector(3),
		Siblings: []causal.Sibling{{Dot: ballot.Dot(3), Value: []byte("value"), ValueSize: 5, State: state}},
	}
}

func genStrict(t *rapid.T) replica.Message {
	ballot := causal.Ballot(rapid.Uint64Range(1, math.MaxInt64).Draw(t, "ballot"))
	register := registerWith(ballot, rapid.IntRange(0, 100).Draw(t, "writes"))
	return rapid.SampledFrom([]replica.Message{
		replica.Prepare{Key: genKey(t), Ballot: ballot, Verified: rapid.Bool().Draw(t, "verified"), Revokes: rapid.Bool().Draw(t, "revokes")},
		replica.Promise{Object: causal.AppendObject(nil, register), HasClosed: rapid.Bool().Draw(t, "has closed")},
		replica.Promise{Object: []byte("object"), IsHeld: rapid.Bool().Draw(t, "is held"), LacksData: rapid.Bool().Draw(t, "lacks data")},
		genJoint(t),
		replica.Accept{Key: genKey(t), Object: causal.AppendObject(nil, register), IsOffer: rapid.Bool().Draw(t, "is offer")},
		replica.Accepted{},
		replica.Outbid{Promised: ballot, Closed: ballot / 2},
		replica.ForwardAnswer{Result: replica.WriteResult{Object: register}},
	}).Draw(t, "strict message")
}

// goldenFrame6 has the messages and fields that version 6 adds.
func goldenFrame6(t testing.TB) *peerpb.Frame {
	key := replica.Key{Type: "locks", Bucket: "b\xff", Key: "k\x00"}
	return frameOf(t, []replica.Message{
		replica.Prepare{Key: key, Ballot: 1 << 40},
		replica.Promise{Object: []byte("object")},
		replica.Accept{Key: key, Object: []byte("object")},
		replica.Accepted{},
		replica.Outbid{Promised: 1 << 41},
		replica.ReadAnswer{Voted: true},
		replica.Forward{Write: replica.Write{Key: key, Confirm: true, Repeated: true}},
		replica.ForwardAnswer{Result: replica.WriteResult{Object: registerWith(1<<40, 1)}},
	}, false)
}
