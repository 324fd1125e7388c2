package wire

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func checkJointOffer(m replica.JointOffer) error {
	if len(m.States) == 0 {
		return errors.New("the joint write has no keys")
	}
	for i := range m.States {
		if err := checkRegister(m.States[i].Object); err != nil {
			return err
		}
	}
	return checkParts(len(m.States))
}

func jointStateBytes(s *replica.JointState) int {
	return 4*fieldBytes + keyParts + entryBytes + keyBytes(s.Key) + len(s.Object)
}

func sizeOfJointOffer(m replica.JointOffer) (n int) {
	for i := range m.States {
		n += jointStateBytes(&m.States[i])
	}
	return n
}

// The fields of peerpb.JointOffer, and of its states.
const (
	jointOfferState = 1<<3 | delimited

	jointStateKey       = 1<<3 | delimited
	jointStatePartition = 2<<3 | varint
	jointStateBase      = 3<<3 | varint
	jointStateObject    = 4<<3 | delimited
)

func appendJointOffer(b []byte, m replica.JointOffer) ([]byte, error) {
	for i := range m.States {
		s := &m.States[i]
		var state lengthPlaceholder
		b, state = beginField(b, jointOfferState, jointStateBytes(s))
		b = appendKeyField(b, jointStateKey, s.Key)
		b = appendUint(b, jointStatePartition, uint64(s.Partition))
		b = appendUint(b, jointStateBase, uint64(s.Base))
		b = state.end(appendBytes(b, jointStateObject, s.Object))
	}
	return b, nil
}

func parseJointOffer(b []byte) (replica.Message, error) {
	var m replica.JointOffer
	f := fieldReader{rest: b}
	for f.next() {
		if f.tag != jointOfferState {
			continue
		}
		s, err := parseJointState(f.bytes)
		if err != nil {
			return m, err
		}
		m.States = append(m.States, s)
	}
	return m, f.err
}

func parseJointState(b []byte) (s replica.JointState, err error) {
	var key []byte
	f := fieldReader{rest: b}
	for f.next() {
		switch f.tag {
		case jointStateKey:
			key = f.bytes
		case jointStatePartition:
			s.Partition = ring.PartitionID(f.n)
		case jointStateBase:
			s.Base = causal.Ballot(f.n)
		case jointStateObject:
			s.Object = keep(f.bytes)
		}
	}
	s.Key, err = unpackKey(key)
	return s, firstError(f.err, err)
}

func checkTransact(m replica.Transact) error {
	switch {
	case len(m.Operations) == 0:
		return errors.New("the transaction has no operations")
	case m.Repeated:
		return errors.New("the retry of a transaction is not forwarded")
	}
	return checkParts(len(m.Conditions) + len(m.Operations))
}

func sizeOfTransact(m replica.Transact) int {
	n := traceBytes
	for _, c := range m.Conditions {
		n += 5*fieldBytes + keyParts + entryBytes + keyBytes(c.Key) + len(c.Value)
	}
	for i := range m.Operations {
		n += 3*fieldBytes + writtenBytes(&m.Operations[i].Write)
	}
	return n
}

func packTransact(m replica.Transact) (*peerpb.Transact, error) {
	out := &peerpb.Transact{Id: m.ID[:], Once: m.Once, KeepsRefusal: m.KeepsRefusal}
	for _, c := range m.Conditions {
		condition := &peerpb.Transact_Condition{Key: packKey(c.Key), Condition: packCondition(c.Condition)}
		out.Conditions = append(out.Conditions, condition)
	}
	for i := range m.Operations {
		w, err := packWrite(&m.Operations[i].Write)
		if err != nil {
			return nil, err
		}
		out.Operations = append(out.Operations, &peerpb.Transact_Operation{Write: w, IsGet: m.Operations[i].IsGet})
	}
	return out, nil
}

func unpackTransact(m *peerpb.Transact) (replica.Transact, error) {
	out := replica.Transact{Once: m.GetOnce(), KeepsRefusal: m.GetKeepsRefusal()}
	if len(m.GetId()) != len(out.ID) {
		return out, fmt.Errorf("%w: decoding transaction: invalid request id of %d bytes", ErrMalformed, len(m.GetId()))
	}
	out.ID = causal.RequestID(m.GetId())
	for _, c := range m.GetConditions() {
		key, keyErr := unpackKey(c.GetKey())
		condition, err := unpackCondition(c.GetCondition())
		if err := firstError(keyErr, err); err != nil {
			return out, err
		}
		out.Conditions = append(out.Conditions, replica.KeyCondition{Key: key, Condition: condition})
	}
	for _, op := range m.GetOperations() {
		w, err := unpackWrite(op.GetWrite())
		if err != nil {
			return out, err
		}
		out.Operations = append(out.Operations, replica.Operation{IsGet: op.GetIsGet(), Write: w})
	}
	return out, nil
}

// objectOfState returns a register with the value and the version of s, which is all that the result of
// a transaction has. It is empty if s is nil.
func objectOfState(s *causal.Sibling) causal.Object {
	if s == nil {
		return causal.Object{}
	}
	const class = causal.JointOwners // any would do
	state := *s
	state.State = &causal.State{Version: s.State.Version}
	state.Dot = s.State.Version.Dot(class)
	return causal.Object{
		Context:  causal.Ballots{Accepted: s.State.Version}.Vector(class),
		Siblings: []causal.Sibling{state},
	}
}

func sizeOfTransactAnswer(m replica.TransactAnswer) int {
	n := fieldBytes * len(m.Failed)
	for _, s := range m.States {
		o := objectOfState(s)
		n += fieldBytes + objectBytes(&o)
	}
	return n
}

func packTransactAnswer(m replica.TransactAnswer) (*peerpb.TransactAnswer, error) {
	out := &peerpb.TransactAnswer{IsReplay: m.IsReplay}
	for _, i := range m.Failed {
		out.Failed = append(out.Failed, uint32(i))
	}
	for _, s := range m.States {
		state, err := packObject(new(objectOfState(s)))
		if err != nil {
			return nil, err
		}
		out.States = append(out.States, state)
	}
	return out, nil
}

func unpackTransactAnswer(m *peerpb.TransactAnswer) (replica.TransactAnswer, error) {
	out := replica.TransactAnswer{IsReplay: m.GetIsReplay()}
	for _, i := range m.GetFailed() {
		out.Failed = append(out.Failed, int(i))
	}
	for _, state := range m.GetStates() {
		o, err := unpackObject(state)
		if err != nil {
			return out, err
		}
		out.States = append(out.States, o.State())
	}
	return out, nil
}
