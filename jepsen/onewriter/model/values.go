package model

import (
	"maps"
	"slices"
	"time"
)

// Context stands for what a read has shown. The zero Context covers nothing.
type Context struct {
	serial int
	shown  View
}

// Context returns the context of a read that has just shown the view.
func (k *Key) Context(shown View) Context { return Context{serial: k.serial, shown: shown} }

func (c Context) String() string { return c.shown.String() }

func (c Context) covers(_ string, p keyPart) bool { return p.born <= c.serial }

// Put stores a sibling in place of those that the context covers.
func Put(value string, ttl time.Duration, c Context) Effect {
	return Effect{do: func(s *writeStep) {
		maps.DeleteFunc(s.now, c.covers)
		s.now[value] = s.fresh("", ttl)
	}}
}

// Overwrite stores a value in place of all others.
func Overwrite(value string, ttl time.Duration) Effect {
	return Effect{do: func(s *writeStep) { s.now = keyParts{value: s.fresh("", ttl)} }}
}

// Delete removes the siblings that the context covers.
func Delete(c Context) Effect {
	return Effect{removes: true, do: func(s *writeStep) { maps.DeleteFunc(s.now, c.covers) }}
}

// Erase removes everything.
func Erase() Effect {
	return Effect{removes: true, erases: true, do: func(s *writeStep) { s.now = keyParts{} }}
}

// IfAbsent has the effect only if the key has no value.
func IfAbsent(e Effect) Effect {
	return Effect{do: func(s *writeStep) {
		if len(s.now) > 0 {
			s.answer = Unmet
			return
		}
		e.do(s)
	}}
}

// IfExists has the effect only if the key has a value.
func IfExists(e Effect) Effect {
	return Effect{removes: e.removes, do: func(s *writeStep) {
		if len(s.now) == 0 {
			s.answer = Unmet
			return
		}
		e.do(s)
	}}
}

// Sees is a read-only part of a transaction, whose answer revealed something about the key. If the
// key's state does not fit, the model expects the other answer.
func Sees(fits func(View) bool, other string) Effect {
	return Effect{removes: true, do: func(s *writeStep) {
		if !fits(s.now.view()) {
			s.answer = other
		}
	}}
}

// InOneStep has the effects of a transaction on one key, in order. Its answer is the given one,
// unless an effect has another.
func InOneStep(answer string, effects ...Effect) Effect {
	return Effect{
		removes: !slices.ContainsFunc(effects, func(e Effect) bool { return !e.removes }),
		do: func(s *writeStep) {
			s.answer = answer
			for _, e := range effects {
				e.do(s)
			}
		},
	}
}

// Patch turns the value of a strict key into another. With a ttl of 0, the new value expires when
// the old one would have.
func Patch(value string, ttl time.Duration) Effect {
	return Effect{do: func(s *writeStep) {
		s.answer = NotFound
		for _, old := range s.now {
			p := s.fresh("", ttl)
			if ttl == 0 {
				p.early, p.late = old.early, old.late
			}
			s.now = keyParts{value: p}
			s.answer = Done
		}
	}}
}

// Modify gives a strict key the value that change returns, if its answer is Done. The old value is
// empty if the key has none. With keepsTTL, ttl is only for such a key.
func Modify(change func(old string) (value, answer string), ttl time.Duration, keepsTTL bool) Effect {
	return Effect{do: func(s *writeStep) {
		old, p := "", s.fresh("", ttl)
		for value, had := range s.now {
			old = value
			if keepsTTL {
				p.early, p.late = had.early, had.late
			}
		}
		if value, answer := change(old); answer == Done {
			s.now = keyParts{value: p}
		} else {
			s.answer = answer
		}
	}}
}

// IfMatch has the effect only if the key still has what the context stands for.
func IfMatch(c Context, e Effect) Effect {
	return Effect{removes: e.removes, do: func(s *writeStep) {
		holds := len(s.now) > 0 || len(c.shown) == 0
		for name, p := range s.now {
			holds = holds && c.covers(name, p)
		}
		if !holds {
			s.answer = Unmet
			return
		}
		// The key has no new value. But a deletion or the expiry of a sibling may count as a change.
		if len(c.shown) > 0 && (s.serial > c.serial+1 || len(s.now) < len(c.shown)) {
			s.others = append(s.others, stepResult{s.now.clone(), Unmet})
		}
		e.do(s)
	}}
}

// Expire writes the value of a strict key again, with another lifetime.
func Expire(ttl time.Duration) Effect {
	return Effect{do: func(s *writeStep) {
		if len(s.now) == 0 {
			s.answer = NotFound
		}
		s.renew(ttl)
	}}
}

// renew gives all parts a new lifetime.
func (s *writeStep) renew(ttl time.Duration) {
	for name, p := range s.now {
		renewed := s.fresh(p.value, ttl)
		renewed.stream = p.stream
		s.now[name] = renewed
	}
}

// Acquire takes a lock that is free. A lock's only sibling is its holder.
func Acquire(holder string, ttl time.Duration) Effect { return IfAbsent(Overwrite(holder, ttl)) }

// Renew extends the holder's lease, and never shortens it.
func Renew(holder string, ttl time.Duration) Effect {
	return Effect{do: func(s *writeStep) {
		old, holds := s.now[holder]
		if !holds {
			s.answer = Unmet
			return
		}
		p := s.fresh("", ttl)
		p.early, p.late = max(p.early, old.early), max(p.late, old.late)
		s.now[holder] = p
	}}
}

// Release frees a lock if the holder has it.
func Release(holder string) Effect {
	return Effect{removes: true, do: func(s *writeStep) {
		if _, holds := s.now[holder]; !holds {
			s.answer = Unmet
		}
		delete(s.now, holder)
	}}
}
