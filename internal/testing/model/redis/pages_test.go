package redis

import (
	"cmp"
	"errors"
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/testing/model/explore"
)

const (
	rootFirst     bug = "a root is stored before its pages"
	namesReused   bug = "all runners give their pages the same names"
	noFence       bug = "the collector does not have the keyset written"
	fenceFirst    bug = "the collector lists the pages after its fence"
	readFirst     bug = "the collector reads the keyset before its fence"
	noSparing     bug = "the collector takes the pages of a transaction that has not staged them yet"
	settlesLocked bug = "a runner settles locked keys"
	noCopies      bug = "a value that moves to another keyset keeps its pages"
	noKeeping     bug = "the collector ignores that pages are kept"
	keepLast      bug = "a backup reads the keyset before it has the pages kept"
	noCollection  bug = "the collector deletes nothing"
)

// large makes a list with three pages. Its last element is small.
const large = "rpush {t}a A B C D 0"

func TestTwoRunnersAndACollector(t *testing.T) {
	m := pages{setup: []string{large}, runners: []string{"rpush {t}a E", "rpush {t}a F"}, collectors: 1}
	checkModel(t, []bug{rootFirst, namesReused, noFence, fenceFirst, readFirst}, m.explore)
}

func TestAReaderAndTwoCollectors(t *testing.T) {
	m := pages{setup: []string{large}, runners: []string{"rpush {t}a E"}, collectors: 2, hasReader: true}
	checkModel(t, []bug{noFence}, m.explore)
}

func TestARenameWithinAKeyset(t *testing.T) {
	m := pages{setup: []string{large}, runners: []string{"del {t}a"}, transaction: []string{"rpush {t}a E", "rename {t}a {t}b"}, collectors: 1}
	checkModel(t, []bug{noSparing}, m.explore)
}

func TestARenameOutOfThePrimary(t *testing.T) {
	m := pages{setup: []string{large}, transaction: []string{"rename {t}a z"}, collectors: 1}
	checkModel(t, []bug{noSparing, noCopies}, m.explore)
}

func TestARenameIntoThePrimary(t *testing.T) {
	m := pages{setup: []string{"rpush z A B C D"}, transaction: []string{"rename z {t}a"}, collectors: 1}
	checkModel(t, []bug{noSparing, noCopies}, m.explore)
}

// Here the list would give up its pages in the round in which the transaction gets its root.
func TestALockInTheRoundOfAWrite(t *testing.T) {
	m := pages{setup: []string{large}, beforeLock: "ltrim {t}a -1 -1", transaction: []string{"rpush {t}a e"}, collectors: 1}
	checkModel(t, []bug{settlesLocked, noCollection}, m.explore)
}

func TestAKeysetThatExpiresAndIsMadeAgain(t *testing.T) {
	m := pages{setup: []string{large, "expire {t}a 1"}, runners: []string{"rpush {t}a E F G H"}, collectors: 1, minutes: 1}
	checkModel(t, []bug{noFence, lateCreation}, m.explore)
}

func TestABackup(t *testing.T) {
	m := pages{setup: []string{large}, runners: []string{"del {t}a"}, collectors: 1, hasReader: true, isBackup: true, minutes: 2}
	checkModel(t, []bug{noKeeping, keepLast}, m.explore)
}

func TestAShelf(t *testing.T) {
	setup := []string{"rpush {t}a A B C", "rpush {t}b D E F", "rpush {t}c G H I", "expire {t}a 1", "expire {t}b 1", "expire {t}c 1"}
	checkModel(t, []bug{noFence}, pages{setup: setup, runners: []string{"rpush {t}c J"}, collectors: 1, minutes: 1}.explore)
}

// No collector comes to a keyset without pages, so the keyset has to expire by itself.
func TestALargeKeysetWithoutPages(t *testing.T) {
	setup := []string{"rpush {t}a A B C", "rpush {t}b D", "rpush {t}c 0", "expire {t}a 1", "expire {t}b 1", "expire {t}c 1"}
	checkModel(t, nil, pages{setup: setup, collectors: 1, minutes: 1}.explore)
}

// pages is a model of lists in two keysets. Commands are written as for stepsOf.
type pages struct {
	// setup makes the first state, in one round for each keyset.
	setup []string
	// runners has the command of each runner. They all concern the first keyset.
	runners []string
	// transaction has the first keyset as its primary. Its lock there shares a round with beforeLock, unless that is empty.
	transaction []string
	beforeLock  string
	collectors  int
	// The reader reads the first keyset. If it is a backup, it has the pages kept first.
	hasReader, isBackup bool
	// minutes is how much time can pass.
	minutes int

	bug bug
	// first is the first keyset after the setup.
	first string
	// decoded has one page for each content, so that states can be compared.
	decoded map[string]*paged.Page
}

type pagesState struct {
	disks
	truth  lists
	minute int

	runners     [2]runner
	transaction transaction
	collectors  [2]collector
	reader      reader
}

func (m pages) explore(b bug) explore.Result {
	m.bug, m.decoded = b, make(map[string]*paged.Page)
	var start pagesState
	m.take(&start, keysetOf(keysOf(m.setup)[0]), stepsOf(m.setup...))
	start.truth.apply(m.setup...)
	m.first = start.keysets[0]
	return explore.Model[pagesState, label]{
		Start: start, Steps: m.steps, Check: m.check, IsDone: m.isTidy,
		IsOptional: func(l label) bool { return l.actor != "a collector" && l.actor != "the settler" && l.actor != "time" },
	}.Explore(0)
}

// A stepper offers a step of the model, if that is possible.
type stepper func(isPossible bool, actor, action string, change func(*pagesState))

func (m *pages) steps(s *pagesState, yield func(label, *pagesState)) {
	step := func(isPossible bool, actor, action string, change func(*pagesState)) {
		if isPossible {
			next := *s
			change(&next)
			yield(label{actor, action}, &next)
		}
	}
	step(s.minute < m.minutes, "time", "passes", m.passMinute)
	step(s.minute > 0 && m.hasExpired(s), "time", "removes the first keyset", func(s *pagesState) { s.write(0, "") })
	m.runnerSteps(s, step)
	m.transactionSteps(s, step)
	m.collectorSteps(s, step)
	m.readerSteps(s, step)
}

func (m *pages) hasExpired(s *pagesState) bool {
	expiry := m.open(s, 0, s.keysets[0]).ExpiresAt()
	return s.keysets[0] != "" && expiry != 0 && expiry <= s.world().Earliest.UnixMilli()
}

func (m *pages) passMinute(s *pagesState) {
	s.minute++
	s.truth.expire()
	for i := range s.runners {
		if r := &s.runners[i]; r.written != "" && (!r.creates || m.bug != lateCreation) {
			*r = runner{rounds: roundsMax}
		}
	}
}

func (m *pages) check(s *pagesState) error {
	found, _, err := m.readAll(s)
	if err != nil {
		return fmt.Errorf("a read of the latest state fails: %w", err)
	}
	if want := s.truth.elements(); found != want {
		return fmt.Errorf("a read returns %q, and not %q", found, want)
	}
	return m.checkReader(s)
}

// readAll reads all keys, with the writes of a committed transaction. It also returns the pages that it has needed.
func (m *pages) readAll(s *pagesState) (found contents, needed pageSet, err error) {
	defer paged.Catch(&err)
	keysets := [2]*keyset.Keyset{m.open(s, 0, s.keysets[0]), m.open(s, 1, s.keysets[1])}
	for _, g := range keysets {
		if in := g.Ledger.IntentOf(transactionID); in != nil && keysets[0].Ledger.CommitOf(transactionID) != nil {
			g.Put(in.Claim.Writes...)
		}
		err = cmp.Or(err, found.read(g, s.world()))
		needed |= g.Pages.(*pageStore).loaded
	}
	return found, needed, err
}

// isTidy reports whether all time has passed, and nothing is stored that no key needs.
func (m *pages) isTidy(s *pagesState) bool {
	if s.minute < m.minutes {
		return false
	}
	for at := range s.keysets {
		if g := m.open(s, at, s.keysets[at]); !g.IsSettled() || s.truth == (lists{}) && g.ExpiresAt() == 0 {
			return false
		}
	}
	_, needed, _ := m.readAll(s)
	return s.stored == needed
}

func (m *pages) checkReader(s *pagesState) error {
	r := s.reader
	if !r.hasRead {
		return nil
	}
	var found contents
	switch err := found.read(m.open(s, 0, r.root), s.world()); {
	case err == nil && found != r.truth:
		return fmt.Errorf("the reader finds %q, and not %q", found, r.truth)
	case errors.Is(err, errMissing) && (!m.isBackup || s.elapsed() > keepFor): // it begins again
		return nil
	case err != nil:
		return fmt.Errorf("the reader fails: %w", err)
	}
	return nil
}
