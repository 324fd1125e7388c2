package wire

import (
	"errors"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func genStep(t *rapid.T) replica.Message {
	ticket := causal.Ballot(rapid.Uint64().Draw(t, "ticket"))
	of := replica.Transaction{
		ID: rapid.Uint64().Draw(t, "id"), Began: rapid.Int64().Draw(t, "began"), Lease: time.Duration(rapid.Int64().Draw(t, "lease")), Primary: genKey(t),
	}
	step := &replica.Step{
		Kind: rapid.SampledFrom([]replica.StepKind{replica.StepLock, replica.StepKindMax}).Draw(t, "kind"), Transaction: of, Ticket: ticket,
		Stages: rapid.Bool().Draw(t, "stages"), Since: ticket / 2,
	}
	answer := &replica.StepAnswer{Outcome: replica.Outcome(rapid.IntRange(0, int(replica.OutcomeMax)).Draw(t, "outcome")), Ticket: ticket, Holder: of}
	for i := range rapid.IntRange(0, 100).Draw(t, "parts") {
		step.Others = append(step.Others, replica.Lock{Key: of.Primary, Ticket: ticket})
		step.Conditions = append(step.Conditions, replica.Condition{Kind: replica.ConditionKind(i) % (replica.ConditionKindMax + 1), Version: ticket, Value: []byte("v")})
		answer.Failed = append(answer.Failed, i)
	}
	return rapid.SampledFrom([]replica.Message{
		replica.Forward{Write: replica.Write{Key: genKey(t), Step: step}},
		replica.ForwardAnswer{Result: replica.WriteResult{Step: answer}},
	}).Draw(t, "step or answer")
}

func goldenFrameOfSteps(t testing.TB) *peerpb.Frame {
	key := replica.Key{Type: "t", Bucket: "b\xff", Key: "k\x00"}
	of := replica.Transaction{ID: math.MaxUint64, Began: 1 << 40, Lease: time.Second, Primary: key}
	return frameOf(t, []replica.Message{
		replica.Forward{Write: replica.Write{Key: key, Value: []byte("new"), Step: &replica.Step{
			Transaction: of, Stages: true, Since: 3,
			Conditions: []replica.Condition{{}, {Kind: replica.IfVersion, Version: 2}, {Kind: replica.IfValue, Value: []byte("old")}},
		}}},
		replica.Forward{Write: replica.Write{Key: key, Step: &replica.Step{Kind: replica.StepCommit, Transaction: of, Ticket: 4, Others: []replica.Lock{{Key: key, Ticket: 5}}}}},
		replica.ForwardAnswer{Result: replica.WriteResult{Step: &replica.StepAnswer{Outcome: replica.OutcomeRefused, Ticket: 4, Holder: of, Failed: []int{0, 2}}}},
		replica.ForwardAnswer{Result: replica.WriteResult{Step: &replica.StepAnswer{}}},
	}, false)
}

func TestGoldenFrameOfSteps(t *testing.T) {
	checkGolden(t, goldenFrameOfSteps(t), "testdata/frame.v8-steps.hex")
}

// A member must not guess what a later release means by a new kind.
func TestUnknownKindsInStepsAreMalformed(t *testing.T) {
	for name, change := range map[string]func([]*peerpb.Envelope){
		"step": func(e []*peerpb.Envelope) { e[0].GetForward().Step.Kind = uint32(replica.StepKindMax) + 1 },
		"condition": func(e []*peerpb.Envelope) {
			e[0].GetForward().Step.Conditions[0].Kind = uint32(replica.ConditionKindMax) + 1
		},
		"outcome": func(e []*peerpb.Envelope) { e[2].GetForwardAnswer().Step.Outcome = uint32(replica.OutcomeMax) + 1 },
	} {
		frame := goldenFrameOfSteps(t)
		change(frame.Envelopes)
		if _, err := decodeFrame(frame); !errors.Is(err, ErrMalformed) {
			t.Errorf("an unknown %s: %v", name, err)
		}
	}
}
