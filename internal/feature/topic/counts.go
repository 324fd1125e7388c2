package topic

// countsAs returns the kind under which p is reported to Redis clients.
func (p Pattern) countsAs() PatternKind {
	switch {
	case p.kind != Stars:
		return p.kind
	case p.HasWildcard():
		return Glob
	}
	return Channel
}

// Subscribers returns the number of subscribers, at all members, to a Channel or a ShardChannel.
// Subscribers in queues are not counted.
func (h *Hub) Subscribers(kind PatternKind, topic string) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, in := range h.mu.index.byTopic[topic] {
		if in.queue == "" && in.pattern.countsAs() == kind {
			n += in.subscribers
		}
	}
	return n
}

// Patterns returns the subscribed patterns of the given kind, excluding queue subscriptions. A
// pattern appears once for each member at which it has subscribers.
func (h *Hub) Patterns(kind PatternKind) (all []Pattern) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, lists := range []interestsByName{h.mu.index.byTopic, h.mu.index.byPrefix} {
		for _, list := range lists {
			for _, in := range list {
				if in.queue == "" && in.pattern.countsAs() == kind {
					all = append(all, in.pattern)
				}
			}
		}
	}
	return all
}
