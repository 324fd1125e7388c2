package sites_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

const (
	mirrorIsReadFirst    rule = "a copier reads the mirror before the home"
	copiesAreConditional rule = "a copier writes only an unchanged key"
	absentKeysGetPlaces  rule = "a key without a value gets a placeholder"
	deletionsAreWritten  rule = "a deletion is written over a placeholder"
	forgottenIsChanged   rule = "a forgotten placeholder counts as changed"
	promotionFences      rule = "a promoted site refuses copiers"
)

var (
	errWentBack    = errors.New("the mirror has gone back")
	errOverwritten = errors.New("a copier has overwritten a client's write")
)

func TestMirrorNeverGoesBack(t *testing.T) { expect(t, exploreMirror(""), nil) }

func TestEachRuleOfMirrorsIsNeeded(t *testing.T) {
	for without, want := range map[rule]error{
		mirrorIsReadFirst: errWentBack, copiesAreConditional: errWentBack, absentKeysGetPlaces: errWentBack,
		deletionsAreWritten: explore.ErrStuck, forgottenIsChanged: errWentBack, promotionFences: errOverwritten,
	} {
		t.Run(string(without), func(t *testing.T) { expect(t, exploreMirror(without), want) })
	}
}

const homeWrites = 4

// homeState is the state of the key after a number of writes at its home.
type homeState struct {
	writes   uint8
	hasValue bool
}

func (a homeState) looksLike(b homeState) bool { return a == b || !a.hasValue && !b.hasValue }

// mirrored is the state of the model. Each site's key is one variable, since ../strict shows that it is linearizable.
type mirrored struct {
	home, mirror homeState
	// hasRecord says that the mirror has a value, a tombstone or a placeholder.
	hasRecord bool
	// checkpoint counts the writes of the home that the feed does not list again.
	checkpoint uint8
	copiers    [2]copier
	// isPromoted says that the mirror is the home now, and that a client has written the key there.
	isPromoted bool
	violation  error
}

type copier struct {
	next         copierStep
	listed, read homeState
	// wasAbsent is about the mirror's key when the copier read it. isOutdated says that the condition of its write will fail.
	wasAbsent, isOutdated bool
}

type copierStep uint8

const (
	readsFeed copierStep = iota
	readsMirror
	setsPlaceholder
	readsHome
	writesMirror
	storesCheckpoint
)

var copierSteps = [...]string{"reads the feed", "reads the mirror", "sets a placeholder", "reads the home", "writes", "stores its checkpoint"}

type mirrorStep struct {
	who, does  string
	isOptional bool
}

func (s mirrorStep) String() string { return fmt.Sprint(s.who, " ", s.does) }

func exploreMirror(without rule) explore.Result {
	return explore.Model[mirrored, mirrorStep]{
		Steps:      func(s *mirrored, yield func(mirrorStep, *mirrored)) { s.steps(without, yield) },
		Check:      func(s *mirrored) error { return s.violation },
		IsDone:     func(s *mirrored) bool { return s.isPromoted || s.mirror.looksLike(s.home) },
		IsOptional: func(s mirrorStep) bool { return s.isOptional },
	}.Explore(0)
}

func (s *mirrored) steps(without rule, yield func(mirrorStep, *mirrored)) {
	offer := func(label mirrorStep, isPossible bool, change func(*mirrored)) {
		if next := *s; isPossible {
			change(&next)
			yield(label, &next)
		}
	}
	mayWrite := s.home.writes < homeWrites
	offer(mirrorStep{"the home", "puts", true}, mayWrite, func(s *mirrored) { s.home = homeState{s.home.writes + 1, true} })
	offer(mirrorStep{"the home", "deletes", true}, mayWrite && s.home.hasValue, func(s *mirrored) { s.home = homeState{s.home.writes + 1, false} })
	offer(mirrorStep{"the mirror", "forgets its record", true}, s.hasRecord && !s.mirror.hasValue, func(s *mirrored) {
		s.hasRecord = false
		s.setOutdated(without != forgottenIsChanged)
	})
	offer(mirrorStep{"the mirror", "is promoted and written", true}, !s.isPromoted, func(s *mirrored) {
		s.isPromoted, s.hasRecord, s.mirror = true, true, homeState{hasValue: true}
		s.setOutdated(true)
	})
	for i, who := range [...]string{"one copier", "the other copier"} {
		c := s.copiers[i]
		hasWork := c.next != readsFeed || s.checkpoint < s.home.writes
		offer(mirrorStep{who, copierSteps[c.next], false}, hasWork, func(s *mirrored) { s.advance(&s.copiers[i], without) })
		offer(mirrorStep{who, "dies", true}, c.next != readsFeed, func(s *mirrored) { s.copiers[i] = copier{} })
	}
}

func (s *mirrored) setOutdated(is bool) {
	for i := range s.copiers {
		c := &s.copiers[i]
		c.isOutdated = is && (c.next == readsHome || c.next == writesMirror)
	}
}

// advance takes a copier's next step.
func (s *mirrored) advance(c *copier, without rule) {
	switch c.next {
	case readsFeed:
		c.next, c.listed = readsMirror, s.home
	case readsMirror:
		mayBePlaceholder := s.hasRecord && !s.mirror.hasValue && without != deletionsAreWritten
		switch {
		case s.mirror.looksLike(c.listed) && !mayBePlaceholder:
			c.next = storesCheckpoint
		case !s.mirror.hasValue && without != absentKeysGetPlaces:
			c.next = setsPlaceholder
		default:
			c.next, c.wasAbsent = readsHome, !s.mirror.hasValue
		}
	case setsPlaceholder:
		c.next, s.hasRecord = readsHome, true
	case readsHome:
		if c.next, c.read = writesMirror, s.home; without == mirrorIsReadFirst {
			c.read = c.listed
		}
	case writesMirror:
		next := readsMirror
		if s.write(c, without) {
			next = storesCheckpoint
		}
		*c = copier{next: next, listed: c.listed}
	case storesCheckpoint:
		s.checkpoint, *c = c.listed.writes, copier{}
	}
}

// write reports whether the mirror takes the state that a copier has read.
func (s *mirrored) write(c *copier, without rule) bool {
	holds := !c.isOutdated || without == copiesAreConditional
	if c.wasAbsent {
		holds = !s.mirror.hasValue // if_absent is all that is left without a placeholder
	}
	switch {
	case !holds || s.isPromoted && without != promotionFences:
		return false
	case s.isPromoted:
		s.violation = errOverwritten
	case c.read.writes < s.mirror.writes && !c.read.looksLike(s.mirror):
		s.violation = errWentBack
	}
	s.mirror, s.hasRecord = c.read, true
	s.setOutdated(true)
	return true
}
