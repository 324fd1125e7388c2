package wire

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func genJoint(t *rapid.T) replica.Message {
	ballot := causal.Ballot(rapid.Uint64Range(1, math.MaxInt64).Draw(t, "ballot"))
	state := replica.JointState{
		Key:       genKey(t),
		Partition: ring.PartitionID(rapid.Uint32().Draw(t, "partition")),
		Base:      ballot - 1,
		Object:    causal.AppendObject(nil, registerWith(ballot, 1)),
	}
	condition := replica.Condition{Kind: replica.IfValue, Version: ballot, Value: []byte("value")}
	result := objectOfState(registerWith(ballot, 1).State()).State()
	return rapid.SampledFrom([]replica.Message{
		replica.JointOffer{States: []replica.JointState{state, {Key: genKey(t), Object: []byte{0}}}},
		replica.Transact{
			Conditions: []replica.KeyCondition{{Key: genKey(t), Condition: condition}},
			Operations: []replica.Operation{{Write: genWrite(t)}, {IsGet: true, Write: replica.Write{Key: genKey(t)}}},
			ID:         causal.RequestID{1, 15: 2}, Once: true, KeepsRefusal: true,
		},
		replica.TransactAnswer{Failed: []int{0, 299}, IsReplay: true},
		replica.TransactAnswer{States: []*causal.Sibling{nil, result}},
	}).Draw(t, "message of a joint write")
}

// goldenFrame12Joint has the messages and fields of joint writes.
func goldenFrame12Joint(t testing.TB) *peerpb.Frame {
	key := replica.Key{Type: "accounts", Bucket: "b\xff", Key: "k\x00"}
	return frameOf(t, []replica.Message{
		replica.JointOffer{States: []replica.JointState{{Key: key, Partition: 7, Base: 1 << 40, Object: []byte("object")}}},
		replica.Prepare{Key: key, Ballot: 1 << 40, Revokes: true},
		replica.Promise{Object: []byte("object"), IsHeld: true, LacksData: true},
		replica.Transact{
			Conditions: []replica.KeyCondition{{Key: key, Condition: replica.Condition{Kind: replica.IfVersion, Version: 9}}},
			Operations: []replica.Operation{{Write: replica.Write{Key: key, Value: []byte("v")}}, {IsGet: true, Write: replica.Write{Key: key}}},
			ID:         causal.RequestID{1, 15: 2}, Once: true, KeepsRefusal: true,
		},
		replica.TransactAnswer{Failed: []int{3}, IsReplay: true, States: []*causal.Sibling{nil, objectOfState(registerWith(1<<40, 1).State()).State()}},
	}, false)
}
