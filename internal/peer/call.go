package peer

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func packCall(m replica.Call) *peerpb.Call {
	return &peerpb.Call{
		Service: []byte(m.Service), Target: uint32(m.Target), Key: []byte(m.Key), Partition: m.Partition, Method: []byte(m.Method),
		Body: m.Body, Request: m.Request[:], Once: m.Once, AtMostOnce: m.AtMostOnce,
	}
}

func unpackCall(m *peerpb.Call) (replica.Call, error) {
	out := replica.Call{
		Service: string(m.GetService()), Target: replica.CallTarget(m.GetTarget()), Key: string(m.GetKey()), Partition: m.GetPartition(),
		Method: string(m.GetMethod()), Body: some(m.GetBody()), Once: m.GetOnce(), AtMostOnce: m.GetAtMostOnce(),
	}
	if len(m.GetRequest()) != len(out.Request) || m.GetTarget() > uint32(replica.TargetTimers) {
		return out, fmt.Errorf("%w: a call for target %d with a request id of %d bytes", errMalformed, m.GetTarget(), len(m.GetRequest()))
	}
	copy(out.Request[:], m.GetRequest())
	return out, nil
}
