package wire

import (
	"errors"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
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
		replica.Prepare{Key: genKey(t), Ballot: ballot, Verified: rapid.Bool().Draw(t, "verified")},
		replica.Promise{Object: causal.AppendObject(nil, register), HasClosed: rapid.Bool().Draw(t, "has closed")},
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

// Requests for strict keys are not sent to a member of version 5. It would mistake a write with Confirm for a put of an
// empty value.
func TestStrictRequestsNeedVersion6(t *testing.T) {
	for _, m := range []replica.Message{
		replica.Prepare{},
		replica.Accept{},
		replica.Forward{Write: replica.Write{Confirm: true}},
		replica.Forward{Write: replica.Write{Repeated: true}},
	} {
		env := &replica.Envelope{Message: m}
		if old, present := describe(env.Message).CheckVersion(env.Message, 5), describe(env.Message).CheckVersion(env.Message, 6); !errors.Is(old, ErrUnsendable) || present != nil {
			t.Errorf("%+v: with version 5: %v; with version 6: %v", m, old, present)
		}
	}
}

// A member of version 7 would store a patch as the value, and would ignore IfExists, Since and the step of a transaction.
func TestPatchesNeedVersion8(t *testing.T) {
	for _, w := range []replica.Write{{Patch: &replica.Patch{}}, {IfExists: true}, {Since: 1}, {Step: &replica.Step{}}} {
		m := replica.Forward{Write: w}
		if old, present := describe(m).CheckVersion(m, 7), describe(m).CheckVersion(m, 8); !errors.Is(old, ErrUnsendable) || present != nil {
			t.Errorf("%+v: with version 7: %v; with version 8: %v", w, old, present)
		}
	}
}

// A member of version 9 would take any patch for a merge patch, and would stage a patch as the value.
func TestJSONPatchesNeedVersion10(t *testing.T) {
	for _, w := range []replica.Write{{Patch: &replica.Patch{Format: replica.JSONPatch}, KeepsRefusal: true}, {Patch: &replica.Patch{}, Step: &replica.Step{}}} {
		m := replica.Forward{Write: w}
		if old, present := describe(m).CheckVersion(m, 9), describe(m).CheckVersion(m, 10); !errors.Is(old, ErrUnsendable) || present != nil {
			t.Errorf("%+v: with version 9: %v; with version 10: %v", w, old, present)
		}
	}
}

// An Accept with IsOffer is not sent to a member of version 6. It would ignore the flag, and overwrite its state
// unconditionally.
func TestOffersNeedVersion7(t *testing.T) {
	env := &replica.Envelope{Message: replica.Accept{IsOffer: true}}
	if old, present := describe(env.Message).CheckVersion(env.Message, 6), describe(env.Message).CheckVersion(env.Message, 7); !errors.Is(old, ErrUnsendable) || present != nil {
		t.Errorf("with version 6: %v; with version 7: %v", old, present)
	}
}
