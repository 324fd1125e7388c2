package wire

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func sizeOfCall(m replica.Call) int {
	return traceBytes + callBytes + len(m.Service) + len(m.Key) + len(m.Method) + len(m.Body) + len(m.User)
}

func packCall(m replica.Call) (*peerpb.Call, error) {
	return &peerpb.Call{
		Service:    []byte(m.Service),
		Target:     uint32(m.Target),
		Key:        []byte(m.Key),
		Partition:  m.Partition,
		Method:     []byte(m.Method),
		Body:       m.Body,
		Request:    m.Request[:],
		Once:       m.Once,
		AtMostOnce: m.AtMostOnce,
		Resent:     m.Resent,
		First:      m.IsFirst,
		Nested:     m.Nested,
		User:       []byte(m.User),
	}, nil
}

func unpackCall(m *peerpb.Call) (replica.Call, error) {
	out := replica.Call{
		Service:    string(m.GetService()),
		Target:     replica.CallTarget(m.GetTarget()),
		Key:        string(m.GetKey()),
		Partition:  m.GetPartition(),
		Method:     string(m.GetMethod()),
		Body:       nilIfEmpty(m.GetBody()),
		Once:       m.GetOnce(),
		AtMostOnce: m.GetAtMostOnce(),
		Resent:     m.GetResent(),
		IsFirst:    m.GetFirst(),
		Nested:     m.GetNested(),
		User:       string(m.GetUser()),
	}
	if len(m.GetRequest()) != len(out.Request) || m.GetTarget() > uint32(replica.TargetMessages) {
		return out, fmt.Errorf("%w: invalid Call message: bad target (%d) or request id length (%d bytes)",
			ErrMalformed, m.GetTarget(), len(m.GetRequest()))
	}
	copy(out.Request[:], m.GetRequest())
	return out, nil
}

func sizeOfCallAnswer(m replica.CallAnswer) int { return len(m.Body) + len(m.Code) }

func packCallAnswer(m replica.CallAnswer) (*peerpb.CallAnswer, error) {
	return &peerpb.CallAnswer{Body: m.Body, Failed: m.Failed, Code: []byte(m.Code)}, nil
}

func unpackCallAnswer(m *peerpb.CallAnswer) (replica.CallAnswer, error) {
	return replica.CallAnswer{Body: nilIfEmpty(m.GetBody()), Failed: m.GetFailed(), Code: string(m.GetCode())}, nil
}
