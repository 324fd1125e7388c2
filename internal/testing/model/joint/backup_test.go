package joint_test

import (
	"errors"
	"slices"
)

// watch says what a vnode does for a backup.
type watch uint8

const (
	notWatching watch = iota
	// interrupted is the watch of a vnode that has restarted or moved. It joins at the next poll.
	interrupted
	watching
	// remembering is the watch of a vnode that will report its key.
	remembering
)

func (w *watch) remember() {
	if *w == watching {
		*w = remembering
	}
}

func (w *watch) interrupt() {
	if *w != notWatching {
		*w = interrupted
	}
}

// backup is the progress of a backup. It waits at a gap, so it may never end.
type backup struct {
	hasBegun, hasEnded bool
	// unscanned has the keys that the scan has yet to read. Polled has those that the current round
	// has polled, and reported has those that the backup must read again.
	unscanned, polled, reported set
	// taken has the writes in the state that the backup has of each key.
	taken [keys]set
}

func (r *run) stepBackup(s *state, emit emit) {
	b := &s.backup
	switch {
	case !r.hasBackup || b.hasEnded:
		return
	case !b.hasBegun:
		emit(label{text: "a backup begins", isOptional: true}, func(n *state) {
			n.backup = backup{hasBegun: true, unscanned: bothKeys}
			n.setWatches(watching)
		})
		return
	case b.polled == bothKeys && b.reported == 0:
		emit(label{text: "the backup ends", isOptional: true}, func(n *state) {
			n.backup.hasEnded = true
			n.setWatches(notWatching)
		})
		return
	}
	for k := range bothKeys.all() {
		part := &s.partitions[k]
		l := label{key: k, isOptional: true}
		for l.slots = range part.majorities(r.serving(s, k, scansWait)) {
			if b.unscanned.has(k) {
				emit(l.with("the backup scans $key at $slots"), func(n *state) { r.scan(n, k, l.slots) })
			}
		}
		for l.slots = range part.majorities(r.serving(s, k, pollsWait) & part.watchers()) {
			if !b.polled.has(k) {
				emit(l.with("the backup polls $key at $slots"), func(n *state) { n.poll(k, l.slots) })
			}
		}
		for l.slots = range part.majorities(r.serving(s, k, readsWait)) {
			if b.polled == bothKeys && b.reported.has(k) {
				emit(l.with("the backup reads $key again at $slots"), func(n *state) { r.readAgain(n, k, l.slots) })
			}
		}
	}
}

// scan takes the latest state among the given slots. If an offer has made that state, and one of
// the owners lacks it, a recovery may still replace it.
func (r *run) scan(s *state, k uint8, slots set) {
	part := &s.partitions[k]
	latest := part.latest(slots)
	s.backup.unscanned &^= of(k)
	s.backup.taken[k] = latest.writes
	isOffered := slices.Contains(latest.marks[:], latest.ballot)
	for slot := range slots.all() {
		if isOffered && part.vnodes[slot].ballot != latest.ballot && r.keeps(loneOfferIsReadAgain) {
			s.backup.reported |= of(k)
		}
	}
}

func (s *state) setWatches(w watch) {
	for k := range s.partitions {
		for slot := range threeSlots.all() {
			s.partitions[k].vnodes[slot].watch = w
		}
	}
}

// watchers returns the slots whose owners count in a poll.
func (p *partition) watchers() (slots set) {
	for slot := range p.slots.all() {
		if p.vnodes[slot].watch >= watching {
			slots |= of(slot)
		}
	}
	return slots
}

func (s *state) poll(k uint8, slots set) {
	part := &s.partitions[k]
	for slot := range part.slots.all() {
		w := &part.vnodes[slot].watch
		if slots.has(slot) && *w == remembering {
			s.backup.reported |= of(k)
		}
		if slots.has(slot) || *w == interrupted {
			*w = watching
		}
	}
	if s.backup.unscanned == 0 {
		s.backup.polled |= of(k)
	}
}

// readAgain reads key k linearizably. If the votes differ, one owner takes the key over.
func (r *run) readAgain(s *state, k uint8, slots set) {
	part := &s.partitions[k]
	latest := part.latest(slots)
	if !part.agree(slots) {
		var promise ballot
		for slot := range slots.all() {
			promise = max(promise, part.promise(slot))
		}
		latest.ballot = promise.nextTerm(slots.first()) + 1
		for slot := range slots.all() {
			part.vnodes[slot].vote(latest)
		}
	}
	r.show(s, k, latest.writes)
	s.backup.taken[k] = latest.writes
	s.backup.reported &^= of(k)
	if s.backup.reported == 0 {
		s.backup.polled = 0
	}
}

var (
	errBackupHasHalf    = errors.New("the backup has half a transaction")
	errBackupHasAborted = errors.New("the backup has an aborted transaction")
)

func (r *run) checkBackup(s *state) error {
	switch taken := s.backup.taken; {
	case !s.backup.hasEnded:
		return nil
	case (taken[0]^taken[1])&r.spanning != 0:
		return errBackupHasHalf
	case (taken[0]|taken[1])&s.aborted != 0:
		return errBackupHasAborted
	}
	return nil
}
