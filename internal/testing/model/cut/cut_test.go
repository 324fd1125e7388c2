package cut

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

// A bug is a rule that is taken out.
type bug string

const (
	scansFirst     bug = "the scan comes before the watch"
	beginsEmpty    bug = "a watch ignores the keys that are locked when it begins"
	reportsOnce    bug = "a key that stays locked is reported only once"
	reportsPresent bug = "a key that is settled again is not reported"
	ignoresNotes   bug = "the note of a commit does not count"
	ignoresReads   bug = "the lock of a key that is only read does not count"
	oneWatcher     bug = "a minority watches"
	trustsScan     bug = "the scan takes an unsettled state that no majority has"
	oneRound       bug = "the backup ends after it has read the reported keys"
	countsRestart  bug = "an owner that has restarted still counts"
	countsFormer   bug = "a former owner still counts"
)

// A ledger is what a state has of a transaction.
type ledger int8

const (
	settled ledger = iota
	primaryLock
	readLock
	writeLock
	note
)

// A write gives a key its next state. A lost write reaches only one owner.
type write struct {
	key, value int8
	ledger     ledger
	isLost     bool
}

// A scenario has the writes in their order, and the values of the two keys that a backup may have.
type scenario struct {
	writes []write
	whole  [][2]int8
}

func transfer(primary int8) []write {
	return []write{
		{key: primary, ledger: primaryLock},
		{key: 1 - primary, ledger: writeLock},
		{key: primary, value: 1, ledger: note},
		{key: 1 - primary, value: 1},
		{key: primary, value: 1},
	}
}

var scenarios = []scenario{
	{transfer(1), [][2]int8{{0, 0}, {1, 1}}},
	// A commit that is never chosen, and the abort.
	{
		append(transfer(0)[:2], write{key: 0, value: 1, ledger: note, isLost: true}, write{key: 0}, write{key: 1}),
		[][2]int8{{0, 0}},
	},
	// A plain write of key 0, and a transaction that copies it to key 1.
	{
		[]write{{key: 0, value: 1}, {key: 1, ledger: primaryLock}, {key: 0, value: 1, ledger: readLock}, {key: 1, value: 1}, {key: 0, value: 1}},
		[][2]int8{{0, 0}, {1, 0}, {1, 1}},
	},
}

type phase int8

const (
	beginning phase = iota
	scanning
	polling
	rereading
	ended
)

// watchers is how many owners of each key watch. The third is out of the backup's reach, except for reads.
const watchers = 2

type state struct {
	// written counts the writes that have begun. Stored has the number of the write that each owner of each key has, or 0.
	written int8
	stored  [2][3]int8

	isWatching, isNoted [2][watchers]bool
	hasFailed           bool

	// The backup asks the owners, or reads the keys, one after the other. At counts them.
	phase      phase
	at         int8
	isReported [2]bool
	saved      [2]int8
}

type model struct {
	scenario
	bug bug
}

func (m model) write(number int8) write {
	if number == 0 {
		return write{}
	}
	return m.writes[number-1]
}

func (m model) spans(number int8) bool {
	l := m.write(number).ledger
	return l == writeLock || l == note && m.bug != ignoresNotes || l == readLock && m.bug != ignoresReads
}

func (s *state) votes(key, number int8) (n int) {
	for _, stored := range s.stored[key] {
		if stored == number {
			n++
		}
	}
	return n
}

type label string

func (l label) String() string { return string(l) }

type stepper func(isPossible bool, name label, change func(*state))

func (m model) steps(from *state, yield func(label, *state)) {
	// An owner that has failed refuses the next question, and the backup is then marked.
	isMarked := from.hasFailed && from.phase == polling && from.at == 0 && m.bug != countsRestart && m.bug != countsFormer
	if from.phase == ended || isMarked {
		return
	}
	var next state
	step := func(isPossible bool, name label, change func(*state)) {
		if isPossible {
			next = *from
			change(&next)
			yield(name, &next)
		}
	}
	m.stepOwners(from, step)
	m.stepBackup(from, step)
}

func (m model) stepOwners(from *state, step stepper) {
	last := m.write(from.written)
	isOver := last.isLost || from.votes(last.key, from.written) >= 2
	step(isOver && int(from.written) < len(m.writes), "the next write begins", func(s *state) { s.written++ })
	var latest [2]int8
	for i, w := range m.writes[:from.written] {
		latest[w.key] = int8(i + 1)
	}
	for key, number := range latest {
		mayArrive := !m.write(number).isLost || from.votes(int8(key), number) == 0
		for owner, stored := range from.stored[key] {
			step(mayArrive && stored < number, arrivals[key][owner], func(s *state) {
				s.stored[key][owner] = number
				if owner < watchers && s.isWatching[key][owner] && m.spans(number) {
					s.isNoted[key][owner] = true
				}
			})
		}
	}
	mayFail := from.isWatching[0][0] && !from.hasFailed
	step(mayFail && m.bug != countsFormer, "a restarts", func(s *state) {
		s.hasFailed = true
		s.isNoted[0][0] = m.spans(s.stored[0][0])
	})
	step(mayFail && m.bug != countsRestart, "the slot of a moves", func(s *state) {
		s.hasFailed = true
		s.isWatching[0][0] = false
	})
}

var arrivals = [2][3]label{{"a stores key 0", "b stores key 0", "c stores key 0"}, {"d stores key 1", "e stores key 1", "f stores key 1"}}

func (m model) stepBackup(from *state, step stepper) {
	switch key, owner := from.at/watchers, from.at%watchers; from.phase {
	case beginning:
		step(true, "the next owner begins to watch", func(s *state) {
			s.isWatching[key][owner] = owner == 0 || m.bug != oneWatcher
			s.isNoted[key][owner] = s.isWatching[key][owner] && m.spans(s.stored[key][owner]) && m.bug != beginsEmpty
			m.advance(s, 2*watchers)
		})
	case polling:
		step(true, "the next owner reports", func(s *state) {
			spans := s.isNoted[key][owner] && m.spans(s.stored[key][owner])
			s.isReported[key] = s.isReported[key] || spans || s.isNoted[key][owner] && m.bug != reportsPresent
			s.isNoted[key][owner] = spans && m.bug != reportsOnce
			m.advance(s, 2*watchers)
		})
	default:
		m.stepRead(from, step)
	}
}

// stepRead reads a key from any two owners. A scan takes the later of their states, and a linearizable read needs them equal.
func (m model) stepRead(from *state, step stepper) {
	key := from.at
	if from.phase == rereading && !from.isReported[key] {
		step(true, "the next key is skipped", func(s *state) { m.advance(s, 2) })
		return
	}
	for owner, one := range from.stored[key] {
		other := from.stored[key][(owner+1)%3]
		found := m.write(max(one, other))
		mayDiffer := from.phase == scanning && (!m.spans(max(one, other)) || m.bug == trustsScan)
		step(one == other || mayDiffer, "the next key is read", func(s *state) {
			s.saved[key] = found.value
			s.isReported[key] = false
			m.advance(s, 2)
		})
	}
}

// advance ends one step of a phase that has so many.
func (m model) advance(s *state, steps int8) {
	s.at = (s.at + 1) % steps
	switch {
	case s.at > 0:
	case s.phase == scanning && m.bug == scansFirst:
		s.phase = beginning
	case s.phase == beginning && m.bug == scansFirst, s.phase == rereading && m.bug != oneRound:
		s.phase = polling
	case s.phase == polling && s.isReported == [2]bool{}:
		s.phase = ended
	default:
		s.phase++
	}
}

func (m model) explore() (_ explore.Result, outcomes int) {
	var start state
	if m.bug == scansFirst {
		start.phase = scanning
	}
	seen := make(map[[2]int8]bool)
	result := explore.Model[state, label]{Start: start, Steps: m.steps, Check: func(s *state) error {
		if s.phase != ended {
			return nil
		}
		seen[s.saved] = true
		if !slices.Contains(m.whole, s.saved) {
			return fmt.Errorf("the backup has the values %v", s.saved)
		}
		return nil
	}}.Explore(0)
	return result, len(seen)
}

func TestTransactionsAreWhole(t *testing.T) {
	for i, s := range scenarios {
		r, outcomes := model{scenario: s}.explore()
		t.Logf("scenario %d: %d states", i, r.States)
		if r.Violation != nil || outcomes != len(s.whole) {
			t.Errorf("scenario %d has %d of %d outcomes: %v", i, outcomes, len(s.whole), r.Violation)
		}
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	for _, b := range []bug{
		scansFirst, beginsEmpty, reportsOnce, reportsPresent, ignoresNotes, ignoresReads, oneWatcher, trustsScan, oneRound, countsRestart, countsFormer,
	} {
		isFound := slices.ContainsFunc(scenarios, func(s scenario) bool {
			r, _ := model{s, b}.explore()
			return r.Violation != nil
		})
		if !isFound {
			t.Errorf("nothing goes wrong if %s", b)
		}
	}
}
