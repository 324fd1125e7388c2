package redis

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/testing/model/explore"
)

const (
	noStoredResult bug = "results are not stored"
	noRepeatedFlag bug = "a repeated batch that changes nothing leaves no stored result"
	anyAnswer      bug = "the sender believes an answer without a stored result"
	lossIsRefusal  bug = "a lost answer counts as a refusal"
	noAge          bug = "a runner takes a batch of any age"
	lateCreation   bug = "a write has no deadline"
	noCondition    bug = "a write has no condition"
	noConfirmation bug = "a round that changes nothing is not confirmed"
	emptyIsDeleted bug = "a keyset without keys is deleted with its stored results"
	noSerial       bug = "a batch may follow a later one of its sender"
)

func TestIncrementsAndADeletion(t *testing.T) {
	bugs := []bug{noStoredResult, lossIsRefusal, noAge, lateCreation, noCondition, noConfirmation, emptyIsDeleted}
	checkModel(t, bugs, retries{commands: [2]string{"incr k", "del k"}}.explore)
}

func TestALockAndItsRelease(t *testing.T) {
	checkModel(t, []bug{noRepeatedFlag, anyAnswer}, retries{first: holding("k", "other"), commands: [2]string{"setnx k me", "del k"}}.explore)
}

func TestTwoBatchesOfOneSender(t *testing.T) {
	checkModel(t, []bug{noSerial}, retries{commands: [2]string{"incr k", "incr k"}, hasOneSender: true}.explore)
}

// retries is a model with two batches of one command each, both sent at time 0.
type retries struct {
	first        string // the stored keyset
	commands     [2]string
	hasOneSender bool
	bug          bug
}

// moments are the times at which something changes for the batches.
var moments = [...]time.Duration{0, keyset.BatchLife, keyset.BatchLife + keyset.StoredResultLife}

// batchOf has the batch of each attempt.
var batchOf = [...]int{0, 0, 1}

type retriesState struct {
	moment   int
	key      strictKey
	writes   int
	batches  [2]sentBatch
	attempts [len(batchOf)]attempt
	wrong    string // a violation
}

// A strictKey without a value has the version 0.
type strictKey struct {
	value   string
	version int
}

type sentBatch struct {
	attempts keyset.BatchAttempts
	// told is the reply that the client has got, or one of the two failures.
	told string
	// effect is the reply of the execution that has changed the key.
	effect string
}

const toldUnknown, toldNotApplied = "UNKNOWN", "UNAVAILABLE"

type attempt struct {
	phase      int
	isRepeated bool
	isAwaited  bool

	// These are the runner's round.
	moment  int
	guess   strictKey
	written string // empty if the round changes nothing
	answer  string // encoded, and empty for a refusal
}

const (
	unsent = iota
	sent
	executed
	ended
)

func (m retries) explore(b bug) explore.Result {
	m.bug = b
	start := retriesState{writes: 1, key: strictKey{m.first, min(len(m.first), 1)}}
	return explore.Model[retriesState, label]{Start: start, Steps: m.steps, Check: (*retriesState).check}.Explore(0)
}

func (s *retriesState) check() error {
	for i, b := range s.batches {
		if b.effect != "" && b.told != "" && b.told != toldUnknown && b.told != b.effect {
			return fmt.Errorf("batch %d was applied with the reply %s, and its client was told %s", i, b.effect, b.told)
		}
	}
	if s.wrong != "" {
		return fmt.Errorf("a batch %s", s.wrong)
	}
	return nil
}

func (m retries) steps(s *retriesState, yield func(label, *retriesState)) {
	step := func(isPossible bool, actor, action string, change func(*retriesState)) {
		if isPossible {
			next := *s
			change(&next)
			yield(label{actor, action}, &next)
		}
	}
	step(s.moment+1 < len(moments), "time", "passes", func(s *retriesState) { s.moment++ })
	step(m.hasExpired(s), "the keyset", "expires", func(s *retriesState) { s.key = strictKey{} })
	for i, name := range [...]string{"attempt 0.0", "attempt 0.1", "attempt 1.0"} {
		a, waits := s.attempts[i], s.batches[batchOf[i]].told == ""
		isInTurn := i == 0 || i == 1 && s.attempts[0].phase != unsent || i == 2 && (!m.hasOneSender || s.batches[0].told != "")
		step(a.phase == unsent && waits && isInTurn, name, "is sent", func(s *retriesState) {
			s.attempts[i] = attempt{phase: sent, isAwaited: true, isRepeated: s.batches[batchOf[i]].attempts.Begin()}
		})
		step(a.phase == sent, name, "is executed", func(s *retriesState) { m.execute(s, i, s.key) })
		step(a.phase == sent, name, "is executed at an owner that lacks the keyset", func(s *retriesState) { m.execute(s, i, strictKey{}) })
		step(a.phase == executed, name, "is stored or confirmed", func(s *retriesState) { m.store(s, i) })
		step(a.phase == ended && a.isAwaited && waits, name, "is answered", func(s *retriesState) { m.hear(s, i) })
		step(a.isAwaited && m.bug == lossIsRefusal, name, "is lost", func(s *retriesState) {
			s.attempts[i].isAwaited = false
			s.batches[batchOf[i]].attempts.Refused()
		})
		step(a.phase != unsent && waits, name, "is given up", func(s *retriesState) {
			b := &s.batches[batchOf[i]]
			if b.told = toldNotApplied; b.attempts.MayBeApplied() {
				b.told = toldUnknown
			}
		})
	}
}

func (m retries) hasExpired(s *retriesState) bool {
	g, now := decode(s.key.value), worldAt(moments[s.moment]).Earliest
	return g.ExpiresAt() != 0 && g.ExpiresAt() <= now.UnixMilli() || m.bug == emptyIsDeleted && len(g.Live(now)) == 0
}

func (m retries) execute(s *retriesState, i int, guess strictKey) {
	a, n, g, world := &s.attempts[i], batchOf[i], decode(guess.value), worldAt(moments[s.moment])
	b := keyset.Batch{IsRepeated: a.isRepeated && m.bug != noRepeatedFlag, Steps: []keyset.Step{stepOf(m.commands[n])}}
	if b.Serial, b.SentAt = int64(n), worldAt(0).Latest.UnixMilli(); !m.hasOneSender {
		b.Sender = uint64(n)
	}
	switch {
	case m.bug == noAge:
		b.SentAt = world.Latest.UnixMilli()
	case m.bug == noStoredResult, m.bug == noSerial && len(g.StoredResults) > 0 && g.StoredResults[0].Serial > b.Serial:
		g.StoredResults = nil
	}
	round := keyset.NewRound(idOf("k"), g, world)
	if answer, err := round.Execute(&b); err == nil {
		answer.IsStored = answer.IsStored || a.isRepeated && m.bug == noRepeatedFlag || !a.isRepeated && m.bug == anyAnswer
		a.answer = string(answer.Encode())
	}
	if a.phase, a.moment, a.guess = executed, s.moment, guess; round.HasChanged() {
		a.written = string(g.Encode())
	}
}

func (m retries) store(s *retriesState, i int) {
	round, a, b := s.attempts[i], &s.attempts[i], &s.batches[batchOf[i]]
	*a = attempt{phase: ended, isAwaited: a.isAwaited, isRepeated: a.isRepeated}
	isWrite := round.written != ""
	switch isChecked := isWrite && m.bug != noCondition || !isWrite && m.bug != noConfirmation; {
	case moments[s.moment]-moments[round.moment] > keyset.WriteWithin && m.bug != lateCreation:
		return
	case isChecked && round.guess.version != s.key.version:
		a.phase = sent
		return
	case valueIn(round.guess.value) != valueIn(s.key.value):
		s.wrong = "was executed on a value that the key does not have"
	}
	if a.answer = round.answer; !isWrite {
		return
	}
	if valueIn(round.written) != valueIn(s.key.value) {
		if b.effect != "" {
			s.wrong = "was applied twice"
		}
		b.effect = replyIn(round.answer)
	}
	s.writes++
	s.key = strictKey{round.written, s.writes}
}

func (m retries) hear(s *retriesState, i int) {
	answer, b := s.attempts[i].answer, &s.batches[batchOf[i]]
	if s.attempts[i] = (attempt{phase: ended}); answer == "" {
		b.attempts.Refused()
	} else if b.attempts.Answered(must(keyset.DecodeAnswer([]byte(answer)))) {
		b.told = replyIn(answer)
	}
}

func valueIn(stored string) string { return run(decode(stored), "k", "get k").Replies[0].Text }

func replyIn(answer string) string {
	return must(keyset.DecodeAnswer([]byte(answer))).Results[0].Replies[0].String()
}
