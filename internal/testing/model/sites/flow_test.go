package sites_test

import "math/bits"

// beginFlows offers every flow that may take the free place i.
func (r *run) beginFlows(i int) {
	for index, l := range r.links {
		offer := r.will
		if l.mayEnd {
			offer = r.may
		}
		for _, cell := range r.cells {
			if cell&r.vnodes[l.source].keys&r.vnodes[l.reader].keys == 0 {
				continue
			}
			offer(r.sayings[index].follows, l.reader, noKey, func(s *state) {
				s.flows[i] = flow{link: uint8(index), cell: cell, stage: following, told: r.exported(s, l.reader, cell)}
			})
			if r.keeps(comparisonsRecur) {
				offer(r.sayings[index].compares, l.reader, noKey, func(s *state) {
					s.flows[i] = flow{link: uint8(index), cell: cell, stage: listingSource, left: cell, reached: r.exported(s, l.source, cell)}
				})
			}
		}
	}
}

// flowSteps offers the steps of flow i.
func (r *run) flowSteps(s *state, i int) {
	f := &s.flows[i]
	l := r.links[f.link]
	r.will("loses the line", l.reader, noKey, func(s *state) { s.flows[i] = flow{} })
	for n, p := range f.pages {
		if !p.isUnderWay || p.isStored {
			continue
		}
		if r.hasStrays && s.stray.site == 0 {
			r.may("will get a stray copy of the page", l.reader, p.key, func(s *state) {
				s.stray = stray{r.vnodes[l.reader].site, page{key: p.key, object: p.object}}
				s.stray.page.known[p.key] = p.known[p.key] & allWrites
			})
		}
		if !f.readerHasEnded {
			r.will("merges the page", l.reader, p.key, func(s *state) { r.deliver(s, &s.flows[i], n) })
		}
	}
	switch {
	case f.readerHasEnded:
	case f.stage == following:
		r.logSteps(s, i)
	case !f.pages[0].isUnderWay:
		r.comparingSteps(s, i)
	}
}

func (r *run) logSteps(s *state, i int) {
	f := &s.flows[i]
	l := r.links[f.link]
	r.will("adopts the goal", l.reader, noKey, func(s *state) {
		r.adopt(s, l.reader, s.flows[i].reached)
		s.flows[i].reached = vectors{}
	})
	if f.pages[pagesMax-1].isUnderWay {
		return
	}
	var listed keySet
	for key := range f.cell.all {
		if !f.told[key].covers(entryOf(l.source, key)) {
			listed |= 1 << key
		}
	}
	if listed == 0 {
		r.will("finds nothing in its log", l.source, noKey, func(s *state) { r.send(s, &s.flows[i], page{endsLog: true}) })
	}
	for key := range listed.all {
		r.will("reads its log", l.source, key, func(s *state) {
			f, source := &s.flows[i], &s.vnodes[l.source]
			p, o := page{endsLog: listed == 1<<key || !r.keeps(goalAtLogsEnd)}, source.objects[key]
			isTold := o.siblings != 0 && f.told[key].covers(o.context)
			if isEcho := o.context != 0 && source.echo == (echo{l.reader, key, o}); !isTold && !isEcho {
				p.hasItem, p.key, p.object = true, key, o
			}
			f.told[key] |= entryOf(l.source, key)
			r.send(s, f, p)
		})
	}
}

func (r *run) comparingSteps(s *state, i int) {
	f := &s.flows[i]
	l, key := r.links[f.link], uint8(bits.TrailingZeros8(uint8(f.left)))
	switch {
	case f.left == 0:
		r.will("adopts the goal", l.reader, noKey, func(s *state) {
			goal := f.reached
			if !r.keeps(goalComesFirst) {
				goal = r.exported(s, l.source, f.cell)
			}
			r.adopt(s, l.reader, goal)
			s.flows[i] = flow{}
		})
	case f.stage == listingReader:
		r.will("compares the digest", l.reader, key, func(s *state) {
			f := &s.flows[i]
			if own := r.digest(s, l.reader, key); own != f.digest {
				f.stage, f.digest = exporting, own
			} else {
				f.goBy(key)
			}
		})
	case f.sourceHasEnded:
	case f.stage == listingSource:
		r.will("sends a digest", l.source, key, func(s *state) { s.flows[i].stage, s.flows[i].digest = listingReader, r.digest(s, l.source, key) })
	default:
		r.will("reads what differs", l.source, key, func(s *state) {
			if r.digest(s, l.source, key) != f.digest {
				r.send(s, &s.flows[i], page{hasItem: true, key: key, object: s.vnodes[l.source].objects[key]})
			}
			s.flows[i].goBy(key)
		})
	}
}

func (f *flow) goBy(key uint8) { f.stage, f.digest, f.left = listingSource, 0, f.left&^(1<<key) }

// digest has the dots of a key's siblings, and not its context.
func (r *run) digest(s *state, v, key uint8) dots {
	if !r.keeps(digestsHaveTombstones) {
		return s.vnodes[v].objects[key].siblings & s.values
	}
	return s.vnodes[v].objects[key].siblings
}

// send puts a page on the line. A page without an item counts as stored.
func (r *run) send(s *state, f *flow, p page) {
	p.isUnderWay, p.isStored, p.known = true, !p.hasItem, r.exported(s, r.links[f.link].source, f.cell)
	if p.endsLog {
		f.told.join(p.known)
	}
	n := 0
	for f.pages[n].isUnderWay {
		n++
	}
	f.pages[n] = p
	r.takeStored(f)
}

// deliver has the reader merge page n, which may overtake an earlier one.
func (r *run) deliver(s *state, f *flow, n int) {
	l, p := r.links[f.link], f.pages[n]
	if !r.keeps(pageAndVectorAtOnce) {
		p.known = r.exported(s, l.source, f.cell)
	}
	r.importPage(s, l.reader, p)
	if r.hasEchoes && !p.isOfEndedIncarnation {
		s.vnodes[l.reader].echo = echo{l.source, p.key, p.object}
	}
	f.pages[n] = page{isUnderWay: true, isStored: true, endsLog: p.endsLog, known: f.pages[n].known}
	r.takeStored(f)
}

// takeStored notes the goals of the pages that are stored, as all earlier pages are.
func (r *run) takeStored(f *flow) {
	if f.pages[1].isStored && !r.keeps(goalsWaitForEarlierPages) {
		f.pages[0], f.pages[1] = f.pages[1], f.pages[0]
	}
	for f.pages[0].isStored {
		if f.pages[0].endsLog {
			f.reached.join(f.pages[0].known)
		}
		f.pages = [pagesMax]page{f.pages[1]}
	}
}
