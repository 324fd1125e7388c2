package model

import (
	"maps"
	"time"
)

// either returns a, which may also expire when b does.
func either(a, b part) part {
	a.early, a.late = min(a.early, b.early), max(a.late, b.late)
	return a
}

// ImportValue imports a line without an expiry. With beside, the value becomes a sibling of the others.
func ImportValue(value string, ttl time.Duration, beside bool) Effect {
	return Effect{do: func(s *step) {
		old, has := s.now[value]
		p := s.fresh("", ttl)
		switch {
		case has && ttl == Never:
			p = either(p, old) // the manual does not say whether a value with an expiry is the same value
		case has && beside && len(s.now) > 1:
			p = old
		}
		if !beside {
			s.now = parts{}
		}
		s.now[value] = p
	}}
}

// ImportEntries imports lines of a data type that have no expiry. A line that sets a counter is an Assign.
func ImportEntries(lines []Change, ttl time.Duration) Effect {
	return Effect{do: func(s *step) {
		before := s.now.clone()
		for _, c := range lines {
			s.change(c, ttl)
		}
		for name, old := range before {
			if p := s.now[name]; p.value == old.value && ttl == Never {
				s.now[name] = either(p, old)
			}
		}
	}}
}

// Backup saves the key. A backup that is not full also remembers that the key was deleted.
func Backup(full bool) Effect {
	return Effect{copies: true, do: func(s *step) {
		s.saved, s.known = s.now.clone(), len(s.now) > 0 || s.known && !full
	}}
}

// Restore brings back what the last backup has. With byPart, the key's parts are records of their own, as in a data type.
func Restore(overwrite, byPart bool) Effect {
	return Effect{do: func(s *step) {
		if !s.known {
			return
		}
		present := s.now
		for _, live := range s.saved.during(s.at) {
			for name, p := range live {
				p.born = s.serial
				live[name] = p
			}
			results := []parts{filled(present, live, byPart)}
			if overwrite {
				results = replaced(present, live, s.saved, byPart)
			}
			for _, s.now = range results {
				s.others = append(s.others, result{now: s.now})
			}
		}
	}}
}

// filled returns the result of a restore that keeps what is present.
func filled(present, live parts, byPart bool) parts {
	if len(present) > 0 && !byPart {
		return present
	}
	next := live.clone()
	for name, p := range present {
		if saved, has := live[name]; has && p.sketch {
			p = either(p, saved)
			p.value = union(p.value, saved.value)
		}
		next[name] = p
	}
	return next
}

// replaced returns the possible results of a restore that overwrites. Records that have expired are "left out", which may mean
// that what is present in their place stays, or that it goes.
func replaced(present, live, saved parts, byPart bool) []parts {
	results := []parts{live}
	if len(live) == 0 && len(saved) > 0 {
		results = append(results, present)
	}
	if byPart {
		kept := present.clone()
		maps.DeleteFunc(kept, func(name string, _ part) bool { _, has := saved[name]; return !has })
		maps.Copy(kept, live)
		results = append(results, kept)
	}
	return results
}
