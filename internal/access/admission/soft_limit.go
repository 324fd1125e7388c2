package admission

import "time"

// softLimit is a second, lower limit of requests in flight. It applies while a light tenant uses the
// member beside a heavy one, and keeps the queues behind the gate short for that light tenant. It only
// delays requests: before one would be refused, it begins above this limit.
type softLimit struct {
	limit int
	// lightSeen is the time of a light tenant's last request.
	lightSeen time.Time
	// until is when the limit ends. It counts from the request before the last, because a single request
	// is over before the limit could help it.
	until time.Time
	// heavy is the last tenant whose client has asked for more than its guaranteed places.
	heavy Tenant
}

// noteLightTenant applies the soft limit if t is within its guaranteed places, and another tenant is not.
func (g *Gate[T]) noteLightTenant(now time.Time, t Ticket) {
	switch {
	case t.IsInternal:
	case g.byTenant[t.Tenant] >= g.guaranteedEach():
		g.soft.heavy = t.Tenant
	case g.byTenant[g.soft.heavy] > g.guaranteedEach():
		g.soft.until = g.soft.lightSeen.Add(g.config.SoftFor)
		g.soft.lightSeen = now
	}
}

// isSoftlyFull reports whether the soft limit keeps new requests from beginning.
func (g *Gate[T]) isSoftlyFull(now time.Time) bool {
	return g.total() >= g.soft.limit && g.hasSoftLimit(now)
}

func (g *Gate[T]) hasSoftLimit(now time.Time) bool { return now.Before(g.soft.until) }

// SoftLimit returns how many requests may be in flight before a heavy tenant's have to wait. It is
// Load.Limit unless the soft limit applies.
func (g *Gate[T]) SoftLimit(now time.Time) int {
	if g.hasSoftLimit(now) {
		return min(g.soft.limit, g.limit)
	}
	return g.limit
}

// mustBegin reports whether the first request of q has to begin above the soft limit, because the
// queue is close to refusing requests, or the request needs the rest of its timeout.
func (g *Gate[T]) mustBegin(now time.Time, q *queue[T]) bool {
	if q.len() == 0 || !g.hasSoftLimit(now) || g.total() >= g.limit {
		return false
	}
	patience := g.waitMax(now, q) * 3 / 4
	if timeout := q.first().timeout; timeout > 0 {
		patience = min(patience, timeout/4)
	}
	return q.len() > g.config.QueueMax*3/4 || now.Sub(q.first().since) > patience
}
