package differential

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringd/ringd/internal/format/resp"
)

// An exchange is a MULTI, with the replies that ringd gave. It stands in for ringd when Redis gets that MULTI.
type exchange struct {
	requests []request
	replies  []resp.Reply
}

func (e *exchange) Pipeline([][]string) []resp.Reply { return e.replies }

// position returns the reply to the first command of the MULTI, or 0 if the MULTI was refused.
func (e *exchange) position() int64 {
	if results := e.replies[len(e.replies)-1].Elements; len(results) > 0 {
		return results[0].Integer
	}
	return 0
}

// compareConcurrent has each connection send a MULTI at the same time, so that they commit together. Each MULTI increments
// a counter, which tells the order in which Redis gets them.
func (p pair) compareConcurrent(g generator, connections []server) {
	p.t.Helper()
	exchanges := make([]*exchange, len(connections))
	var running sync.WaitGroup
	for i, conn := range connections {
		e := &exchange{requests: g.countedTransaction()}
		exchanges[i] = e
		running.Go(func() { e.replies = conn.Pipeline(linesOf(e.requests)) })
	}
	running.Wait()
	slices.SortFunc(exchanges, func(a, b *exchange) int { return cmp.Compare(a.position(), b.position()) })
	for _, e := range exchanges {
		if i := slices.IndexFunc(e.replies, isTimeout); i >= 0 {
			p.beginAnew(e.requests[i].args, e.replies[i])
			return
		}
		if (pair{p.t, e, p.redis, p.stalls}).compare(e.requests...); p.t.Failed() {
			p.t.FailNow()
		}
	}
}

// countedTransaction returns a MULTI across groups that begins by incrementing a counter.
func (g *generator) countedTransaction() []request {
	requests := []request{newRequest("MULTI"), newRequest("INCR", "position"), newRequest("GET", "another group")}
	for range 1 + g.random.IntN(3) {
		requests = append(requests, g.step()...)
	}
	// Redis gets the transactions of all connections on one, so these have to stay in the same database.
	requests = slices.DeleteFunc(requests, func(r request) bool { return r.subject == "select" })
	return append(requests, newRequest("EXEC"))
}
