package topic

import "github.com/ringd/ringd/internal/peer/peerpb"

// topicSetBytesMax bounds the memory of a topicSet. It is enough for 4,000 short names.
const topicSetBytesMax = 256 << 10

// topicSet has the topics of messages that were dropped or late on a link. Only their subscribers get a gap,
// so that one application's burst costs the others nothing. A set that outgrows topicSetBytesMax stands
// for all topics. The zero value is empty.
type topicSet struct {
	names  map[string]struct{}
	bytes  int
	hasAll bool
}

func (s *topicSet) add(name []byte) {
	if _, isKnown := s.names[string(name)]; isKnown || s.hasAll {
		return
	}
	if s.names == nil {
		s.names = make(map[string]struct{})
	}
	s.names[string(name)] = struct{}{}
	s.bytes += messageOverhead + len(name)
	if s.bytes > topicSetBytesMax {
		s.addAll()
	}
}

func (s *topicSet) addAll() { *s = topicSet{hasAll: true} }

// merge adds the topics of other, which may be nil.
func (s *topicSet) merge(other *topicSet) {
	if other == nil {
		return
	}
	if other.hasAll {
		s.addAll()
	}
	for name := range other.names {
		s.add([]byte(name))
	}
}

// proto returns s, which may be nil, as a part of a frame.
func (s *topicSet) proto() *peerpb.TopicSet {
	if s == nil {
		return nil
	}
	out := &peerpb.TopicSet{HasAll: s.hasAll}
	for name := range s.names {
		out.Names = append(out.Names, []byte(name))
	}
	return out
}

// subscriptionsToLocked returns the local subscriptions that match one of the topics. Nil stands for all topics.
func (h *Hub) subscriptionsToLocked(topics *peerpb.TopicSet) (all []*Subscription) {
	if topics == nil || topics.HasAll {
		for _, in := range h.mu.own {
			all = append(all, in.subscriptions...)
		}
		return all
	}
	isSeen := make(map[*interest]bool)
	var matches []*interest
	for _, name := range topics.Names {
		matches = h.mu.index.appendMatches(matches[:0], &Batch{Topic: name})
		matches = h.mu.index.appendMatches(matches, &Batch{Topic: name, IsSharded: true})
		for _, in := range matches {
			if in.link == nil && !isSeen[in] {
				isSeen[in] = true
				all = append(all, in.subscriptions...)
			}
		}
	}
	return all
}
