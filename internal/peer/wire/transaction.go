package wire

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// stepOverhead is an upper bound for the encoded size of a transaction step or its answer, without
// keys, values and lists.
const stepOverhead = 8*entryBytes + 4*fieldBytes

func stepBytes(s *replica.Step) int {
	if s == nil {
		return 0
	}
	n := stepOverhead + keyBytes(s.Transaction.Primary)
	for _, other := range s.Others {
		n += 2*fieldBytes + keyParts + keyBytes(other.Key) + 1 + protowire.SizeVarint(uint64(other.Ticket))
	}
	for _, c := range s.Conditions {
		n += 3*fieldBytes + len(c.Value) + protowire.SizeVarint(uint64(c.Version))
	}
	return n
}

func packStep(s *replica.Step) *peerpb.Step {
	if s == nil {
		return nil
	}
	out := &peerpb.Step{
		Kind:        uint32(s.Kind),
		Transaction: packTransaction(s.Transaction),
		Ticket:      uint64(s.Ticket),
		Stages:      s.Stages,
		Since:       uint64(s.Since),
	}
	for _, other := range s.Others {
		out.Others = append(out.Others, &peerpb.Step_Lock{Key: packKey(other.Key), Ticket: uint64(other.Ticket)})
	}
	for _, c := range s.Conditions {
		out.Conditions = append(out.Conditions, packCondition(c))
	}
	return out
}

func unpackStep(s *peerpb.Step) (_ *replica.Step, err error) {
	if s == nil {
		return nil, nil
	}
	if s.Kind > uint32(replica.StepKindMax) {
		return nil, fmt.Errorf("%w: decoding transaction step: unknown kind %d", ErrMalformed, s.Kind)
	}
	out := &replica.Step{
		Kind:   replica.StepKind(s.Kind),
		Ticket: causal.Ballot(s.Ticket),
		Stages: s.Stages,
		Since:  causal.Ballot(s.Since),
	}
	for _, other := range s.Others {
		k, err := unpackKey(other.GetKey())
		if err != nil {
			return nil, err
		}
		out.Others = append(out.Others, replica.Lock{Key: k, Ticket: causal.Ballot(other.GetTicket())})
	}
	for _, c := range s.Conditions {
		condition, err := unpackCondition(c)
		if err != nil {
			return nil, err
		}
		out.Conditions = append(out.Conditions, condition)
	}
	out.Transaction, err = unpackTransaction(s.Transaction)
	return out, err
}

func packCondition(c replica.Condition) *peerpb.Step_Condition {
	return &peerpb.Step_Condition{Kind: uint32(c.Kind), Version: uint64(c.Version), Value: c.Value}
}

func unpackCondition(c *peerpb.Step_Condition) (replica.Condition, error) {
	if c.GetKind() > uint32(replica.ConditionKindMax) {
		return replica.Condition{}, fmt.Errorf("%w: decoding transaction: unknown condition kind %d", ErrMalformed, c.GetKind())
	}
	return replica.Condition{
		Kind:    replica.ConditionKind(c.GetKind()),
		Version: causal.Ballot(c.GetVersion()),
		Value:   nilIfEmpty(c.GetValue()),
	}, nil
}

func stepAnswerBytes(a *replica.StepAnswer) int {
	if a == nil {
		return 0
	}
	return stepOverhead + keyBytes(a.Holder.Primary) + fieldBytes*len(a.Failed)
}

func packStepAnswer(a *replica.StepAnswer) *peerpb.StepAnswer {
	if a == nil {
		return nil
	}
	out := &peerpb.StepAnswer{Outcome: uint32(a.Outcome), Ticket: uint64(a.Ticket), Holder: packTransaction(a.Holder)}
	for _, i := range a.Failed {
		out.Failed = append(out.Failed, uint32(i))
	}
	return out
}

func unpackStepAnswer(a *peerpb.StepAnswer) (_ *replica.StepAnswer, err error) {
	if a == nil {
		return nil, nil
	}
	if a.Outcome > uint32(replica.OutcomeMax) {
		return nil, fmt.Errorf("%w: decoding transaction step: unknown outcome %d", ErrMalformed, a.Outcome)
	}
	out := &replica.StepAnswer{Outcome: replica.Outcome(a.Outcome), Ticket: causal.Ballot(a.Ticket)}
	for _, i := range a.Failed {
		out.Failed = append(out.Failed, int(i))
	}
	out.Holder, err = unpackTransaction(a.Holder)
	return out, err
}

func packTransaction(t replica.Transaction) *peerpb.Transaction {
	if t == (replica.Transaction{}) {
		return nil
	}
	return &peerpb.Transaction{Id: t.ID, BeganMs: t.Began, LeaseNs: int64(t.Lease), Primary: packKey(t.Primary)}
}

func unpackTransaction(t *peerpb.Transaction) (replica.Transaction, error) {
	if t == nil {
		return replica.Transaction{}, nil
	}
	primary, err := unpackKey(t.Primary)
	return replica.Transaction{ID: t.Id, Began: t.BeganMs, Lease: time.Duration(t.LeaseNs), Primary: primary}, err
}
