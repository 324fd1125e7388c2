package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/testing/model/explore"
	"github.com/ringd/ringd/replica"
)

const (
	primaryLast      bug = "the primary is not locked first"
	commitFirst      bug = "the commit precedes the staging"
	forgetFirst      bug = "a commit is forgotten before it is finished"
	noNote           bug = "a commit leaves no note"
	decideOnlyLooks  bug = "whoever settles a transaction does not abort it at its primary"
	alwaysRelease    bug = "an overdue intent is removed, whatever its primary says"
	alwaysFinish     bug = "an overdue intent is carried out, whatever its primary says"
	unknownIsAborted bug = "a commit with an unknown outcome is abandoned"
	readPastIntent   bug = "a read ignores staged writes"
	writePastIntent  bug = "a write ignores locks"
	noSweep          bug = "nobody removes the notes of dead coordinators"
)

func TestTwoTransfersAndAnIncrement(t *testing.T) {
	checkModel(t, []bug{
		commitFirst, forgetFirst, noNote, decideOnlyLooks, alwaysRelease, alwaysFinish, unknownIsAborted, readPastIntent, writePastIntent, noSweep,
	}, commits{}.explore)
}

// Here transaction 0 only reads its other keyset. So no staging notices that the lock there is lost.
func TestACopyAndATransfer(t *testing.T) {
	checkModel(t, []bug{primaryLast}, commits{isCopy: true}.explore)
}

// commits is a model in which transaction i moves a unit from key i, in its primary, to the other key.
type commits struct {
	isCopy bool // transaction 0 copies the other key instead
	bug    bug
}

var keys = [2]string{"a", "b"}

type commitsState struct {
	keysets [2]string
	// truth has the values as they are if each transaction takes effect at its commit.
	truth          [2]int
	coordinators   [2]coordinator
	settler        settler
	hasIncremented bool
}

type coordinator struct {
	next  int    // in its plan
	found [2]int // by its locks
	// Once it has given up, it releases its locks in any order, or is dead. IsLate says that its next step may still arrive.
	hasGivenUp, isLate bool
}

// A settler has met the intent of a transaction in a keyset, or the sweep has met its note. It has a step left unless kind is 0.
type settler struct {
	transaction, keyset int
	kind                keyset.StepKind
	isSweep             bool
}

// A move is a step in the plan of a coordinator.
type move struct {
	kind      keyset.StepKind
	atPrimary bool
}

func (m commits) planOf(i int) []move {
	plan := []move{{keyset.StepLock, true}, {keyset.StepLock, false}, {keyset.StepStage, false}, {keyset.StepCommit, true}, {keyset.StepFinish, false}, {keyset.StepForget, true}}
	if swapped := slices.Index([]bug{primaryLast, commitFirst, forgetFirst}, m.bug); swapped >= 0 {
		slices.Reverse(plan[2*swapped : 2*swapped+2])
	}
	return slices.DeleteFunc(plan, func(mv move) bool { return m.onlyReads(i) && mv.kind == keyset.StepStage })
}

func (m commits) onlyReads(i int) bool { return m.isCopy && i == 0 }

// effectOf returns what transaction i makes of values.
func (m commits) effectOf(i int, values [2]int) [2]int {
	if m.onlyReads(i) {
		return [2]int{values[1], values[1]}
	}
	values[i]--
	values[1-i]++
	return values
}

func transactionOf(i int) replica.Transaction {
	return replica.Transaction{ID: uint64(i), Primary: idOf(keys[i]).Key()}
}

func (m commits) explore(b bug) explore.Result {
	m.bug = b
	return explore.Model[commitsState, label]{
		Start: commitsState{keysets: [2]string{holding("a", "10"), holding("b", "20")}, truth: [2]int{10, 20}},
		Steps: m.steps, Check: m.check,
		IsDone: func(s *commitsState) bool {
			return decode(s.keysets[0]).IsSettled() && decode(s.keysets[1]).IsSettled()
		},
		IsOptional: func(l label) bool { return l.actor != "the settler" }, // any coordinator may be dead
	}.Explore(0)
}

func (m commits) check(s *commitsState) error {
	for i, key := range keys {
		g := decode(s.keysets[i])
		if m.bug == readPastIntent {
			g.Ledger.Intents = nil
		}
		if r := run(g, key, "get "+key); !r.Outcome.IsBlocked() && r.Replies[0].Text != strconv.Itoa(s.truth[i]) {
			return fmt.Errorf("a read of %s returns %s, and not %d", key, r.Replies[0].Text, s.truth[i])
		}
	}
	return nil
}

func (m commits) steps(s *commitsState, yield func(label, *commitsState)) {
	step := func(isPossible bool, actor, action string, change func(*commitsState)) {
		if isPossible {
			next := *s
			change(&next)
			yield(label{actor, action}, &next)
		}
	}
	step(!s.hasIncremented, "a client", "increments b", m.increment)
	step(s.settler.kind != 0, "the settler", "goes on", m.settle)
	keysets := [2]*keyset.Keyset{decode(s.keysets[0]), decode(s.keysets[1])}
	for i, name := range [...]string{"transaction 0", "transaction 1"} {
		c, plan, isIdle := s.coordinators[i], m.planOf(i), s.settler.kind == 0
		hasNext, commitAt := c.next < len(plan), slices.Index(plan, move{keyset.StepCommit, true})
		step(hasNext && (!c.hasGivenUp || c.isLate), name, "takes its next step", func(s *commitsState) { m.advance(s, i, plan[c.next]) })
		step(!c.hasGivenUp && (c.next < commitAt || c.next == commitAt && m.bug == unknownIsAborted), name, "gives up", func(s *commitsState) {
			s.coordinators[i].hasGivenUp, s.coordinators[i].isLate = true, true
		})
		step(isIdle && m.bug != noSweep && keysets[i].Ledger.CommitOf(uint64(i)) != nil, "the settler", "sweeps "+keys[i], func(s *commitsState) {
			s.settler = settler{i, 1 - i, keyset.StepFinish, true}
		})
		for at, g := range keysets {
			hasIntent := g.Ledger.IntentOf(uint64(i)) != nil
			step(hasIntent && c.hasGivenUp, name, "releases "+keys[at], func(s *commitsState) { s.tell(at, keyset.StepRelease, i) })
			step(hasIntent && isIdle, "the settler", "meets the intent in "+keys[at], func(s *commitsState) { s.settler = settler{i, at, keyset.StepDecide, false} })
		}
	}
}

// take has a runner take a step.
func (s *commitsState) take(at int, step keyset.Step) keyset.Result {
	g := decode(s.keysets[at])
	answer := must(keyset.NewRound(idOf(keys[at]), g, worldAt(0)).Execute(&keyset.Batch{Steps: []keyset.Step{step}}))
	g.StoredResults = nil
	s.keysets[at] = string(g.Encode())
	return answer.Results[0]
}

func (s *commitsState) tell(at int, kind keyset.StepKind, transaction int) keyset.Outcome {
	return s.take(at, keyset.Step{Kind: kind, Transaction: transactionOf(transaction)}).Outcome
}

func (m commits) advance(s *commitsState, i int, mv move) {
	c, at := &s.coordinators[i], 1-i
	if mv.atPrimary {
		at = i
	}
	step := keyset.Step{Kind: mv.kind, Transaction: transactionOf(i), Names: keys[at : at+1]}
	step.Entries = decode(holding(keys[at], strconv.Itoa(m.effectOf(i, c.found)[at]))).EntriesOf(step.Names)
	if m.bug != noNote && !m.onlyReads(i) {
		step.Others = []replica.Lock{{Key: idOf(keys[1-i]).Key()}}
	}
	result := s.take(at, step)
	if result.Outcome == keyset.Done && mv.kind == keyset.StepCommit {
		s.truth, c.found = m.effectOf(i, s.truth), [2]int{}
	}
	switch {
	case result.Outcome == keyset.Aborted && mv.kind != keyset.StepFinish, c.isLate:
		*c = coordinator{hasGivenUp: true}
	case !result.Outcome.IsBlocked():
		if c.next++; mv.kind == keyset.StepLock {
			locked := new(keyset.Keyset)
			locked.Put(result.Entries...)
			c.found[at] = must(strconv.Atoi(run(locked, keys[at], "get "+keys[at]).Replies[0].Text))
		}
	}
}

func (m commits) settle(s *commitsState) {
	was := s.settler
	if was.kind != keyset.StepDecide {
		s.tell(was.keyset, was.kind, was.transaction)
		if s.settler = (settler{}); was.isSweep {
			s.settler = settler{was.transaction, was.transaction, keyset.StepForget, false}
		}
		return
	}
	before := s.keysets
	if s.settler.kind = keyset.StepRelease; s.tell(was.transaction, keyset.StepDecide, was.transaction) == keyset.Done {
		s.settler.kind = keyset.StepFinish
	}
	s.settler.kind = cmp.Or(map[bug]keyset.StepKind{alwaysRelease: keyset.StepRelease, alwaysFinish: keyset.StepFinish}[m.bug], s.settler.kind)
	if m.bug == decideOnlyLooks {
		s.keysets = before
	}
}

func (m commits) increment(s *commitsState) {
	g := decode(s.keysets[1])
	intents := g.Ledger.Intents
	if m.bug == writePastIntent {
		g.Ledger.Intents = nil
	}
	if run(g, "b", "incr b").Outcome == keyset.Done {
		g.Ledger.Intents = intents
		s.keysets[1], s.hasIncremented = string(g.Encode()), true
		s.truth[1]++
	}
}
