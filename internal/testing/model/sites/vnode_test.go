package sites_test

// localSteps offers what a vnode does within its site.
func (r *run) localSteps(s *state, v uint8) {
	for key := range r.vnodes[v].keys.all {
		o := s.vnodes[v].objects[key]
		if r.vnodes[v].takesWrites && s.writes < r.writes {
			r.may("puts", v, key, func(s *state) { s.write(v, key, o.siblings, true) })
			if o.siblings&s.values != 0 {
				r.may("deletes", v, key, func(s *state) { s.write(v, key, o.siblings, false) })
			}
			if o.siblings != 0 && r.hasBlindPuts {
				r.may("puts without a context", v, key, func(s *state) { s.write(v, key, 0, true) })
			}
		}
		if r.mayForget(s, v, key) {
			r.will("forgets the tombstone", v, key, func(s *state) { s.vnodes[v].objects[key] = object{} })
		}
		if p := s.stray.page; s.stray.site == r.vnodes[v].site && p.key == key {
			r.may("merges the stray page", v, key, func(s *state) { r.importPage(s, v, p) })
		}
	}
	for other := range v {
		if r.areFellows(v, other) {
			r.will("has an exchange", v, noKey, func(s *state) { r.exchange(s, v, other) })
		}
	}
	if r.hasLoss && !s.hasLost {
		r.may("loses its data", v, noKey, func(s *state) { r.lose(s, v) })
	}
}

// write is a put, which adds one to a counter, or a deletion.
func (s *state) write(v, key uint8, replaces dots, isValue bool) {
	at, dot, count := &s.vnodes[v], dots(1)<<s.writes, s.countOf(replaces)
	if isValue {
		s.values, count.added = s.values|dot, count.added|dot
	} else {
		count.removed = count.added
	}
	s.counts[s.writes] = count
	s.writes, s.writesOf[key], s.replaced = s.writes+1, s.writesOf[key]|dot, s.replaced|replaces
	at.actor, at.seen = at.actor|dot, at.seen|dot
	at.objects[key] = object{at.objects[key].siblings&^replaces | dot, at.objects[key].context | at.actor}
	s.logChange(v, key)
}

// merge is causal.Object.Vouch with the sender's known, and then causal.ReceiveWhole.
func (s *state) merge(v, key uint8, incoming object, senderKnown dots) {
	have, known := s.vnodes[v].objects[key], s.vnodes[v].known(key)
	if (have.siblings|incoming.siblings)&s.values != 0 {
		incoming.context |= have.siblings & senderKnown
	}
	kept := have.siblings & (incoming.siblings | ^incoming.context)
	after := object{kept | incoming.siblings&^(have.context|known), have.context | incoming.context}
	if have.context == 0 && after.siblings == 0 && known.covers(after.context) {
		return
	}
	if s.vnodes[v].objects[key] = after; after.siblings != have.siblings && (after.siblings != 0 || have.siblings&s.values != 0) {
		s.logChange(v, key)
	}
}

func (r *run) importPage(s *state, v uint8, p page) {
	if !r.keeps(pagesVouch) {
		p.known = vectors{}
	}
	s.merge(v, p.key, p.object, p.known[p.key])
	if !r.keeps(onlyGoalsAdvance) {
		for key := range r.vnodes[v].keys.all {
			s.vnodes[v].imported[key] |= p.object.context
		}
	}
}

// exported returns the known of a cell, as a vnode sends it to another site.
func (r *run) exported(s *state, v uint8, cell keySet) (known vectors) {
	for key := range cell.all {
		if known[key] = s.vnodes[v].seen; r.keeps(goalsRelay) {
			known[key] = s.vnodes[v].known(key)
		}
	}
	return known
}

func (r *run) adopt(s *state, v uint8, goal vectors) {
	if !r.keeps(goalsStayInCell) {
		goal = vectors{goal[0] | goal[1], goal[0] | goal[1]}
	}
	if !r.keeps(importsStayOutOfSeen) {
		s.vnodes[v].seen |= goal[0] | goal[1]
	}
	s.vnodes[v].imported.join(goal)
}

func (r *run) areFellows(a, b uint8) bool {
	return r.vnodes[a].site == r.vnodes[b].site && r.vnodes[a].keys == r.vnodes[b].keys
}

func (r *run) exchange(s *state, a, b uint8) {
	for _, pair := range [...][2]uint8{{a, b}, {b, a}} {
		to, from := &s.vnodes[pair[0]], &s.vnodes[pair[1]]
		for key := range r.vnodes[a].keys.all {
			s.merge(pair[0], key, from.objects[key], from.known(key))
		}
		to.seen |= from.seen
		to.imported.join(from.imported)
	}
}

// mayForget reports whether a vnode has a record without a value, and may remove it.
func (r *run) mayForget(s *state, v, key uint8) bool {
	o := s.vnodes[v].objects[key]
	if o.context == 0 || o.siblings&s.values != 0 || r.isCounter && r.keeps(countersKeepTombstones) {
		return false
	}
	for owner := range r.vnodeCount() {
		if r.keeps(forgetOnlyCovered) && r.areFellows(v, owner) && !s.vnodes[owner].known(key).covers(o.context) {
			return false
		}
	}
	return true
}

// lose empties a vnode, which begins a new incarnation with a new actor.
func (r *run) lose(s *state, v uint8) {
	imported := s.vnodes[v].imported
	if r.keeps(lossEmptiesImported) {
		imported = vectors{}
	}
	s.hasLost, s.vnodes[v] = true, vnode{seen: entryOf(v, 0) | entryOf(v, 1), imported: imported}
	for i := range s.flows {
		if f := &s.flows[i]; f.stage != 0 {
			f.readerHasEnded = r.links[f.link].reader == v && r.keeps(readerIncarnationEndsPass)
			f.sourceHasEnded = r.links[f.link].source == v && r.keeps(sourceIncarnationEndsPass) && f.stage != following
			for n := range f.pages {
				f.pages[n].isOfEndedIncarnation = f.pages[n].hasItem && r.links[f.link].source == v
			}
		}
	}
	for i := range s.vnodes {
		if s.vnodes[i].echo.from == v && r.keeps(echoesEndWithIncarnation) {
			s.vnodes[i].echo = echo{}
		}
	}
}
