package ordered

import "github.com/ringd/ringd/replica"

// gatherWindow is how many local vnodes are scanned concurrently for one replica.Ranges request. It
// bounds how long other requests queue behind the scans, and keeps one request from filling the
// mailbox of a vnode executor.
const gatherWindow = 64

// rangesFanout is the Fanout of a replica.Ranges. It asks each vnode for a page.
type rangesFanout struct {
	request  replica.Envelope
	ranges   replica.Ranges
	answers  []replica.Message
	asked    int
	answered int
	// stale counts the vnodes that rejected the sender's ring as stale. If all do, one such failure is
	// returned as the whole answer, so that the sender gets the newer ring.
	stale int
}

func newRangesFanout(request replica.Envelope, m replica.Ranges) (Fanout, []VnodeRequest) {
	request.Message = m.Range
	g := &rangesFanout{request: request, ranges: m, answers: make([]replica.Message, len(m.Partitions))}
	return g, g.fillWindow()
}

// Take implements Fanout.
func (g *rangesFanout) Take(index int, answer replica.Message) (more []VnodeRequest, whole replica.Message) {
	g.answers[index] = answer
	if f, ok := answer.(replica.Failure); ok && f.Err.Kind == replica.KindStaleRing {
		g.stale++
	}
	g.answered++
	switch {
	case g.answered < len(g.answers):
		return g.fillWindow(), nil
	case g.stale == len(g.answers):
		return nil, answer
	}
	return nil, replica.RangesAnswer{Answers: g.answers}
}

func (g *rangesFanout) fillWindow() (asks []VnodeRequest) {
	for ; g.asked < min(len(g.answers), g.answered+gatherWindow); g.asked++ {
		g.request.Partition = g.ranges.Partitions[g.asked]
		asks = append(asks, VnodeRequest{g.asked, g.request})
	}
	return asks
}
