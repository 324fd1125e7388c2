package joint_test

import (
	"errors"
	"fmt"
	"iter"
)

var (
	errLost       = errors.New("a write is lost")
	errStaleRead  = errors.New("a read misses a write that has been seen")
	errStaleScan  = errors.New("a scan misses a write that has been seen")
	errHalf       = errors.New("half a transaction shows")
	errAborted    = errors.New("an aborted transaction shows")
	errTwoStates  = errors.New("a ballot names two states")
	errTwice      = errors.New("a request takes effect twice")
	errStaleBase  = errors.New("a transaction commits that was executed on an old state")
	errLockedBase = errors.New("a transaction commits that was executed on a locked key")
)

// show records that a client may have seen the given writes of key k. With a transaction, it has
// seen all that the transaction has read and written.
func (r *run) show(s *state, k uint8, writes set) {
	fresh := writes &^ s.shown[k]
	s.shown[k] |= writes
	for w, write := range r.joints {
		if !fresh.has(uint8(w)) {
			continue
		}
		for other := range write.keys.all() {
			if r.isOffered(uint8(w), other) {
				r.show(s, other, s.joints[w].offers[0].states[other].writes)
			}
		}
	}
}

// showReads shows what any read could return now.
func (r *run) showReads(s *state) {
	for k := range r.keys().all() {
		part := &s.partitions[k]
		for slots := range part.majorities(part.slots) {
			if writes := part.latest(slots).writes; !s.shown[k].covers(writes) && part.agree(slots) && r.serving(s, k, readsWait).covers(slots) {
				r.show(s, k, writes)
			}
		}
	}
}

// majorities yields the smallest majorities among the given slots.
func (p *partition) majorities(among set) iter.Seq[set] {
	return func(yield func(set) bool) {
		for slots := among; slots != 0; slots = (slots - 1) & among {
			if slots.size() == p.majority() && !yield(slots) {
				return
			}
		}
	}
}

// latest returns the state from which a campaign at the given slots continues.
func (p *partition) latest(slots set) register {
	latest := p.vnodes[slots.first()].latest()
	for slot := range slots.all() {
		latest = later(latest, p.vnodes[slot].latest())
	}
	return latest
}

// agree stands in for register.Chosen: all have voted for one state, or none has a state.
func (p *partition) agree(slots set) bool {
	b := p.vnodes[slots.first()].ballot
	for slot := range slots.all() {
		if v := &p.vnodes[slot]; v.ballot != b || !v.hasVoted && b != 0 {
			return false
		}
	}
	return true
}

// check makes one further read, scan and campaign at every majority that would answer.
func (r *run) check(s *state) error {
	if r.hasDoubleFaults {
		return nil
	}
	// inSome and inAll have the writes that some campaign would find, and that all would find.
	var inSome, inAll [keys]set
	for k := range r.keys().all() {
		part := &s.partitions[k]
		if part.hasTwoStatesOfOneBallot() {
			return fmt.Errorf("%w of %s", errTwoStates, keyNames[k])
		}
		inAll[k] = ^set(0)
		readers, scanners, promisers := r.serving(s, k, readsWait), r.serving(s, k, scansWait), r.serving(s, k, allRules)
		for slots := range part.majorities(part.verified()) {
			writes := part.latest(slots).writes
			if promisers.covers(slots) {
				inSome[k] |= writes
				inAll[k] &= writes
			}
			var err error
			switch {
			case writes.covers(s.shown[k]):
			case promisers.covers(slots):
				err = errLost
			case readers.covers(slots) && part.agree(slots):
				err = errStaleRead
			case scanners.covers(slots):
				err = errStaleScan
			}
			if err != nil {
				return fmt.Errorf("%w: %s at the slots %s", err, keyNames[k], slotNames(slots))
			}
		}
	}
	if (inSome[0]&^inAll[1]|inSome[1]&^inAll[0])&r.spanning != 0 {
		return errHalf
	}
	if err := r.checkTransactions(s, inSome[0]|inSome[1]|s.shown[0]|s.shown[1]); err != nil {
		return err
	}
	return r.checkBackup(s)
}

// checkTransactions checks the transactions among the writes that a client has seen or could see.
func (r *run) checkTransactions(s *state, visible set) error {
	for w, write := range r.joints {
		switch j := &s.joints[w]; {
		case !visible.has(uint8(w)):
		case s.aborted.has(uint8(w)):
			return errAborted
		case j.isStale:
			return errStaleBase
		case j.isLocked:
			return errLockedBase
		case write.isRetry && !j.isReplay && j.offers[0].states[write.keys.first()].writes.has(0):
			return errTwice
		}
	}
	return nil
}

// verified returns the slots whose merged ballots may overrule a value.
func (p *partition) verified() (slots set) {
	for slot := range p.slots.all() {
		if !p.vnodes[slot].hasVanished {
			slots |= of(slot)
		}
	}
	return slots
}

// hasTwoStatesOfOneBallot leaves out the deletions that have taken on a merged ballot.
func (p *partition) hasTwoStatesOfOneBallot() bool {
	for a := range p.slots.all() {
		for b := range a {
			x, y := &p.vnodes[a].register, &p.vnodes[b].register
			if x.ballot == y.ballot && *x != *y && x.ballot != 0 && x.ballot != x.ballot.termEnd() {
				return true
			}
		}
	}
	return false
}

// isDone reports whether no live member has a hold or a record. With one fault and all members up,
// all vnodes must be complete too.
func (r *run) isDone(s *state) bool {
	for w := range r.joints {
		j := &s.joints[w]
		if j.own != (visit{}) && !s.down.has(j.member) {
			return false
		}
		for i := range j.made {
			for side, v := range j.offers[i].visits {
				if v != (visit{}) && !s.down.has(j.offers[i].to[side]) {
					return false
				}
			}
		}
	}
	return s.down != 0 || r.hasDoubleFaults || s.isComplete()
}
