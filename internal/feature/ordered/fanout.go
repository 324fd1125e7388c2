package ordered

import "github.com/ringd/ringd/replica"

// Fanout passes a request for several partitions to a member's own executors, and joins their
// answers. It is not safe for concurrent use.
type Fanout interface {
	// Take records the answer to a VnodeRequest. It returns further requests, or the answer for the
	// sender once all have been answered.
	Take(index int, answer replica.Message) (more []VnodeRequest, whole replica.Message)
}

// VnodeRequest is a request for the executor that runs the envelope's partition.
type VnodeRequest struct {
	Index    int // pass this to Fanout.Take with the answer
	Envelope replica.Envelope
}

// NewFanout returns the Fanout for a replica.MemberScan or a replica.Ranges, and its first requests.
func NewFanout(request replica.Envelope, executors int) (Fanout, []VnodeRequest) {
	if m, ok := request.Message.(replica.MemberScan); ok {
		return newScanFanout(request, m, executors)
	}
	return newRangesFanout(request, request.Message.(replica.Ranges))
}
