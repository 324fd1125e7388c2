package model

import "maps"

// either returns a, with its expiry window widened to include that of b.
func either(a, b keyPart) keyPart {
	a.early, a.late = min(a.early, b.early), max(a.late, b.late)
	return a
}

// Import has the effect e, but a default TTL shortens the life of no part. With hasSiblings, a value that is
// stored beside others keeps its expiry.
func Import(e Effect, hasSiblings bool) Effect {
	return Effect{do: func(s *writeStep) {
		before := s.now.clone()
		e.do(s)
		for name, old := range before {
			p, isLeft := s.now[name]
			switch {
			case !isLeft:
			case hasSiblings && len(before) > 1:
				s.now[name] = old
			default:
				p.early, p.late = max(p.early, old.early), max(p.late, old.late)
				s.now[name] = p
			}
		}
	}}
}

// Backup saves the key. A backup that is not full also remembers that the key was deleted.
func Backup(full bool) Effect {
	return Effect{copies: true, do: func(s *writeStep) {
		s.saved = s.now.clone()
		s.known = len(s.now) > 0 || (s.known && !full)
	}}
}

// Restore brings back what the last backup has. With byPart, the key's parts are records of their
// own, as in a data type.
func Restore(overwrite, byPart bool) Effect {
	return Effect{do: func(s *writeStep) {
		if !s.known {
			return
		}
		present := s.now
		for _, live := range s.saved.during(s.at) {
			for name, p := range live {
				p.born = s.serial
				live[name] = p
			}
			results := []keyParts{filled(present, live, byPart)}
			if overwrite {
				results = replaced(present, live, s.saved, byPart)
			}
			for _, s.now = range results {
				s.others = append(s.others, stepResult{now: s.now})
			}
		}
	}}
}

// filled returns the result of a restore that keeps what is present.
func filled(present, live keyParts, byPart bool) keyParts {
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

// replaced returns the possible results of a restore that overwrites. The manual says that expired
// records are "left out", so the current value may either stay or be removed.
func replaced(present, live, saved keyParts, byPart bool) []keyParts {
	results := []keyParts{live}
	if len(live) == 0 && len(saved) > 0 {
		results = append(results, present)
	}
	if byPart {
		kept := present.clone()
		maps.DeleteFunc(kept, func(name string, _ keyPart) bool { _, has := saved[name]; return !has })
		maps.Copy(kept, live)
		results = append(results, kept)
	}
	return results
}
