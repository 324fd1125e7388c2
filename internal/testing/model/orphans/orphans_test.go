package orphans_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

// rule is a protection that can be taken out.
type rule string

const (
	givesUp       rule = "the first owner gives orphans up"
	coversFirst   rule = "a tombstone goes only once seen covers the orphans"
	waits         rule = "messages in flight are waited out"
	searches      rule = "no member may have hints or leftovers"
	gathers       rule = "the owners are compared after that search"
	keepsData     rule = "the first owner must not have lost data meanwhile"
	sparesShared  rule = "writes that another site may have are not given up"
	refusesOld    rule = "a removed member is refused"
	heedsMarks    rule = "a salvage leaves marked values out"
	spreadsMarks  rule = "all owners have the mark before the search"
	salvageBlocks rule = "the search waits for a salvage"
)

var (
	errRevived = errors.New("a deleted value is back")
	errLost    = errors.New("a value that two members had counts as deleted")
	errEmptied = errors.New("a key that was never deleted has no value")
	errSilent  = errors.New("a salvage has neither stored nor reported a value")
)

// scenario bounds what may happen.
type scenario struct {
	stray    place
	salvages bool
	// fails says that a further disk may be emptied, or rolled back to the start.
	fails   bool
	without rule
}

func (sc scenario) has(r rule) bool { return sc.without != r }

// start returns the state after the deletion. Owner 2 has a new disk.
func (sc scenario) start() state {
	s := state{stray: sc.stray, isOwed: sc.stray != nowhere && sc.stray != inMessage}
	s.owner[0].disk = disk{
		keys: [2]record{written(oldValue), written(tombstone, deletedValue)},
		seen: vector{liveActor: 2},
	}
	s.owner[1].disk = disk{keys: [2]record{written(oldValue), written(deletedValue)}, seen: vector{liveActor: 1}}
	if sc.stray == atOwner {
		s.owner[1].receiveLost()
	}
	s.putBack(2, disk{})
	return s
}

type label string

func (l label) String() string { return string(l) }

// stepper adds a step.
type stepper func(name string, do func(*state))

func (sc scenario) steps(s *state, yield func(label, *state)) {
	add := func(name string, do func(*state)) {
		next := *s
		do(&next)
		yield(label(name), &next)
	}
	for i := range owners {
		j := (i + 1) % owners
		add(fmt.Sprint("session of ", i, " and ", j), func(s *state) { s.compare(i, j) })
		if sc.mayReap(s, i) {
			add(fmt.Sprint("reaping at ", i), func(s *state) {
				s.owner[i].keys[deletedKey] = record{}
				s.isForgotten = true
			})
		}
		sc.addArrivals(s, i, add)
		sc.addFaults(s, i, add)
	}
	sc.addGivingUp(s, add)
	if sc.salvages {
		sc.addSalvage(s, add)
	}
}

func (sc scenario) mayReap(s *state, i int) bool {
	o := &s.owner[i]
	r := o.keys[deletedKey]
	if !o.isComplete() || r == (record{}) || r.has[deletedValue] {
		return false
	}
	if !sc.has(coversFirst) {
		return s.stage == covering
	}
	for j, knows := range o.knows {
		if j != i && !knows {
			return false
		}
	}
	return r.object().Forgettable(o.seen.causal())
}

// addArrivals adds the ways in which the writes of the lost disk come to owner i.
func (sc scenario) addArrivals(s *state, i int, add stepper) {
	if s.stray == inMessage && i == 0 {
		add("the message becomes a hint", func(s *state) { s.stray = inHint })
		add("the message is lost", func(s *state) { s.stray = nowhere })
	}
	if s.stray == inHint || s.stray == inMessage || s.stray == atSite {
		add(fmt.Sprint("the stray writes reach ", i), func(s *state) {
			s.owner[i].receiveLost()
			if s.stray != atSite {
				s.stray = nowhere
			}
		})
	}
	if !sc.has(refusesOld) {
		add(fmt.Sprint("the removed member is compared with ", i), func(s *state) { s.owner[i].learn(lostDisk) })
	}
}

// addFaults adds the failures of the disk of owner i. They wait for the rebuild of the first loss.
func (sc scenario) addFaults(s *state, i int, add stepper) {
	if !sc.fails || s.hasFailed || !s.owner[2].isComplete() {
		return
	}
	fail := func(s *state, d disk) {
		s.putBack(i, d)
		s.hasFailed = true
		s.hasLost = i == 0 && s.stage != idle
		isHeld := s.stray == inHint || s.stray == atSite
		for _, o := range s.owner {
			isHeld = isHeld || o.keys[keptKey].has[newValue]
		}
		s.isOwed = s.isOwed && isHeld
	}
	add(fmt.Sprint("the disk of ", i, " is emptied"), func(s *state) { fail(s, disk{}) })
	if i > 0 { // the vnode of owner 0 would need a new actor
		add(fmt.Sprint("the disk of ", i, " is rolled back"), func(s *state) { fail(s, sc.start().owner[i].disk) })
	}
}

// addGivingUp adds the next step of the first owner.
func (sc scenario) addGivingUp(s *state, add stepper) {
	next := func(name string, do func(*state)) {
		add(name, func(s *state) {
			s.stage++
			do(s)
		})
	}
	session := func(peer int, isNeeded bool) {
		switch {
		case !isNeeded:
			next("no session", func(*state) {})
		case s.owner[0].isComplete() && s.owner[peer].isComplete():
			next(fmt.Sprint("the first owner is compared with ", peer), func(s *state) { s.compare(0, peer) })
		}
	}
	if s.stage != idle {
		add("the first owner starts over", func(s *state) { s.stage, s.hasLost = idle, false })
	}
	first := &s.owner[0]
	mayAdd := !s.hasLost || !sc.has(keepsData)
	switch s.stage {
	case idle:
		isStuck := first.keys[deletedKey].context.covers(deletedValue) && !first.seen.covers(deletedValue)
		if isStuck && sc.has(givesUp) && (sc.stray != atSite || !sc.has(sparesShared)) {
			next("the first owner finds an orphan", func(*state) {})
		}
	case waiting:
		if s.stray != inMessage || !sc.has(waits) {
			next("the wait ends", func(*state) {})
		}
	case marking:
		if mayAdd {
			next("the first owner adds the mark", func(s *state) { s.owner[0].seen[markActor] = 2 })
		}
	case spreadingTo1, spreadingTo2:
		session(int(s.stage-spreadingTo1)+1, sc.has(spreadsMarks))
	case searching:
		hasHints := s.stray == inHint && sc.has(searches)
		isSalvaging := s.salvage != notBegun && s.salvage != ended && sc.has(salvageBlocks)
		if !hasHints && !isSalvaging {
			next("the search finds nothing", func(*state) {})
		}
	case gatheringFrom1, gatheringFrom2:
		session(int(s.stage-gatheringFrom1)+1, sc.has(gathers))
	case covering:
		if mayAdd {
			add("the first owner covers the orphan", func(s *state) {
				s.owner[0].seen[lostActor] = 2
				s.stage, s.hasLost = idle, false
			})
		}
	}
}

// addSalvage adds the next step of the salvage of the lost disk.
func (sc scenario) addSalvage(s *state, add stepper) {
	switch s.salvage {
	case notBegun:
		add("a salvage begins", func(s *state) { s.salvage++ })
	case checking:
		for down := range owners {
			add(fmt.Sprint("the salvage asks all owners but ", down), func(s *state) {
				s.salvage++
				isMarked, isKnown := false, false
				for i, o := range s.owner {
					isMarked = isMarked || (i != down && o.seen[markActor] > 0)
					isKnown = isKnown || (i != down && o.keys[keptKey].context.covers(newValue))
				}
				s.isReported = isMarked && !isKnown && sc.has(heedsMarks)
			})
		}
	case sendingTo0, sendingTo1, sendingTo2:
		i := int(s.salvage - sendingTo0)
		add(fmt.Sprint("the salvage reaches ", i), func(s *state) {
			s.salvage++
			// The deleted value is sent even if it is marked: seen alone has to refuse it.
			s.owner[i].receive(deletedKey, lostDisk.keys[deletedKey].object())
			if !s.isReported {
				s.owner[i].receive(keptKey, lostDisk.keys[keptKey].object())
			}
		})
	}
}

func check(s *state) error {
	isHeld := false
	for _, o := range s.owner {
		kept := o.keys[keptKey]
		isHeld = isHeld || kept.has[newValue]
		switch {
		case s.isOwed && o.seen.covers(newValue) && !kept.has[newValue]:
			return errLost
		case !o.isComplete():
		case s.isForgotten && o.keys[deletedKey].has[deletedValue]:
			return errRevived
		case !kept.has[oldValue] && !kept.has[newValue]:
			return errEmptied
		}
	}
	if s.salvage == ended && !s.isReported && !isHeld && !s.hasFailed {
		return errSilent
	}
	return nil
}

func (sc scenario) explore() explore.Result {
	m := explore.Model[state, label]{Start: sc.start(), Steps: sc.steps, Check: check}
	if sc.stray != atSite {
		m.IsOptional = func(label) bool { return false }
		m.IsDone = func(s *state) bool {
			for _, o := range s.owner {
				if o.keys[deletedKey] != (record{}) {
					return false
				}
			}
			return true
		}
	}
	return m.Explore(0)
}

func TestOrphansAreGivenUpSafely(t *testing.T) {
	for name, sc := range map[string]scenario{
		"at an owner":     {stray: atOwner, fails: true},
		"in a hint":       {stray: inHint, fails: true},
		"in a message":    {stray: inMessage, fails: true},
		"at another site": {stray: atSite, fails: true},
		"salvage":         {stray: nowhere, salvages: true, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := sc.explore()
			t.Logf("%d states, all that there are, in up to %d steps", r.States, r.Depth)
			if r.Violation != nil {
				t.Fatal(r.Violation)
			}
		})
	}
}

func TestEveryRuleIsNeeded(t *testing.T) {
	for _, c := range []struct {
		scenario
		want error
	}{
		{scenario{without: givesUp}, explore.ErrStuck},
		{scenario{without: coversFirst, salvages: true}, errRevived},
		{scenario{without: waits, stray: inMessage}, errEmptied},
		{scenario{without: searches, stray: inHint}, errLost},
		{scenario{without: gathers, stray: inHint}, errLost},
		{scenario{without: keepsData, stray: atOwner, fails: true}, errLost},
		{scenario{without: sparesShared, stray: atSite}, errLost},
		{scenario{without: refusesOld}, errEmptied},
		{scenario{without: heedsMarks, salvages: true}, errEmptied},
		{scenario{without: spreadsMarks, salvages: true}, errEmptied},
		{scenario{without: salvageBlocks, salvages: true}, errEmptied},
	} {
		t.Run(string(c.without), func(t *testing.T) {
			r := c.explore()
			t.Logf("after %d states: %v", r.States, r.Violation)
			if !errors.Is(r.Violation, c.want) {
				t.Fatalf("want: %v", c.want)
			}
		})
	}
}
