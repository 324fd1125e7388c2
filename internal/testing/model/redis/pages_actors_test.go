package redis

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/replica"
)

// This file has the actors of the model of pages. Each may stop for ever after any step, but for the collectors and the settler.

// round executes and settles steps on a state of a keyset. It returns the keyset to store, and the pages to store before.
func (m *pages) round(s *pagesState, at int, stored string, steps ...keyset.Step) (_ []keyset.Result, written string, added pageSet, err error) {
	defer paged.Catch(&err)
	g, world := m.open(s, at, stored), s.world()
	round := keyset.NewRound(keysetIDs[at], g, world)
	answer := must(round.Execute(&keyset.Batch{BatchID: keyset.BatchID{SentAt: world.Latest.UnixMilli()}, Steps: steps}))
	intents := g.Ledger.Intents
	if m.bug == settlesLocked {
		g.Ledger.Intents = nil
	}
	if round.NeedsSettling() {
		err = round.Settle(func() error { return nil })
	}
	g.Ledger.Intents, g.StoredResults = intents, nil
	return answer.Results, string(g.Encode()), g.Pages.(*pageStore).added, err
}

// take is a round that nothing disturbs. It returns the result of the last step.
func (m *pages) take(s *pagesState, at int, steps ...keyset.Step) keyset.Result {
	results, written, added, err := m.round(s, at, s.keysets[at], steps...)
	if err != nil {
		panic(err) // check has read all pages
	}
	s.stored |= added
	s.write(at, written)
	return results[len(results)-1]
}

// roundsMax lets a runner try once more after its condition has failed.
const roundsMax = 2

// A runner has made a round unless written is empty. The first runner may begin with a wrong guess.
type runner struct {
	rounds  int
	written string
	// The condition of the write is that the keyset is absent if the round creates it, and otherwise that it is unchanged.
	creates, isStale bool
	unstored         pageSet
}

func (m *pages) runnerSteps(s *pagesState, step stepper) {
	for i, line := range m.runners {
		r, name, latest := s.runners[i], fmt.Sprint("runner ", i), s.keysets[0]
		begin := func(isPossible bool, action, guess string) {
			step(isPossible && r.written == "" && r.rounds < roundsMax, name, action, func(s *pagesState) { m.execute(s, i, guess) })
		}
		begin(true, "stores its pages", latest)
		mayGuess := i == 0 && r.rounds == 0
		begin(mayGuess && latest != m.first, "stores pages for an old state", m.first)
		begin(mayGuess && latest != "", "stores pages for a new keyset", "")
		step(r.written != "", name, "sends its root", func(s *pagesState) {
			if s.runners[i] = (runner{rounds: r.rounds}); !r.isStale && (!r.creates || latest == "") {
				s.runners[i] = runner{rounds: roundsMax, unstored: r.unstored}
				s.write(0, r.written)
				s.truth.apply(line)
			}
		})
		step(r.written == "" && r.unstored != 0, name, "stores its pages at last", func(s *pagesState) {
			s.stored, s.runners[i].unstored = s.stored|r.unstored, 0
		})
	}
}

func (m *pages) execute(s *pagesState, i int, guess string) {
	before, r := s.disks, &s.runners[i]
	results, written, added, err := m.round(s, 0, guess, stepsOf(m.runners[i]))
	if err != nil || results[0].Outcome != keyset.Done { // the key is locked, or a page of an old state is gone
		s.disks = before
		return
	}
	*r = runner{rounds: r.rounds + 1, written: written, creates: guess == "", isStale: guess != "" && guess != s.keysets[0]}
	if m.bug == rootFirst {
		r.unstored = added
	} else {
		s.stored |= added
	}
}

// transactionID is no writer of a runner.
const transactionID = 100

var theTransaction = replica.Transaction{ID: transactionID, Primary: keysetIDs[0].Key()}

// A transaction goes on until it learns that the settler has aborted it. The settler also finishes it.
type transaction struct {
	next int // in its plan
	// entries has a batch for each keyset: at first with the locked keys, and then with the writes.
	entries [2]string
	// verdict is the step with which the settler removes the intents, or 0 before it has asked the primary.
	verdict keyset.StepKind
}

func (t *transaction) keep(at int, entries []keyset.Entry) {
	t.entries[at] = string((&keyset.Batch{Steps: []keyset.Step{{Kind: keyset.StepStage, Entries: entries}}}).Encode())
}

func (t *transaction) kept(at int) []keyset.Entry {
	if t.entries[at] == "" {
		return nil
	}
	return must(keyset.DecodeBatch([]byte(t.entries[at]))).Steps[0].Entries
}

// An act is a part of the plan of a transaction. It reports whether the transaction goes on.
type act struct {
	name string
	do   func(*pagesState) bool
}

func (m *pages) plan() []act {
	if m.transaction == nil {
		return nil
	}
	plan := []act{
		{"locks its primary", func(s *pagesState) bool { return m.lock(s, 0) }},
		{"locks the other keyset", func(s *pagesState) bool { return m.lock(s, 1) }},
		{"stores its pages", m.storeWrites},
		{"stages", func(s *pagesState) bool { return m.tell(s, 1, keyset.StepStage) }},
		{"commits", m.commit},
	}
	if len(m.lockedIn(1)) == 0 {
		return []act{plan[0], plan[2], plan[4]}
	}
	return plan
}

func (m *pages) lockedIn(at int) []string {
	return slices.DeleteFunc(keysOf(m.transaction), func(key string) bool { return keysetOf(key) != at })
}

func (m *pages) transactionSteps(s *pagesState, step stepper) {
	t, plan := s.transaction, m.plan()
	if t.next < len(plan) {
		step(true, "the transaction", plan[t.next].name, func(s *pagesState) {
			if s.transaction.next++; !plan[t.next].do(s) {
				s.transaction = transaction{next: len(plan), verdict: t.verdict}
			}
		})
	}
	if t.next == 0 {
		return
	}
	step(t.verdict == 0, "the settler", "asks the primary", func(s *pagesState) {
		if s.transaction.verdict = keyset.StepRelease; m.tell(s, 0, keyset.StepDecide) {
			s.transaction.verdict = keyset.StepFinish
		}
	})
	hasIntent := m.open(s, 1, s.keysets[1]).Ledger.IntentOf(transactionID) != nil
	step(t.verdict != 0 && hasIntent, "the settler", "removes the intent", func(s *pagesState) { m.tell(s, 1, t.verdict) })
	hasCommit := m.open(s, 0, s.keysets[0]).Ledger.CommitOf(transactionID) != nil
	step(t.verdict != 0 && !hasIntent && hasCommit, "the settler", "removes the commit", func(s *pagesState) { m.tell(s, 0, keyset.StepForget) })
}

// tell has a keyset take a step of the transaction, and reports whether it is done.
func (m *pages) tell(s *pagesState, at int, kind keyset.StepKind) bool {
	step := keyset.Step{Kind: kind, Transaction: theTransaction, Entries: s.transaction.kept(at)}
	if len(m.lockedIn(1)) > 0 {
		step.Others = []replica.Lock{{Key: keysetIDs[1].Key()}}
	}
	return m.take(s, at, step).Outcome == keyset.Done
}

func (m *pages) lock(s *pagesState, at int) bool {
	steps := []keyset.Step{{Kind: keyset.StepLock, Transaction: theTransaction, Names: m.lockedIn(at)}}
	if m.beforeLock != "" && at == 0 {
		steps = slices.Insert(steps, 0, stepsOf(m.beforeLock))
		s.truth.apply(m.beforeLock)
	}
	result := m.take(s, at, steps...)
	if result.Outcome == keyset.Unread {
		result.Entries = m.open(s, at, s.keysets[at]).EntriesOf(m.lockedIn(at))
	}
	s.transaction.keep(at, result.Entries)
	return true
}

// storeWrites executes the commands, and stores the pages of their writes. It fails if a lock is lost, and a page is gone.
func (m *pages) storeWrites(s *pagesState) bool {
	var locked copies
	for at := range locked {
		locked[at] = m.open(s, at, "")
		locked[at].Pages.(*pageStore).last.Writer = transactionID
		locked[at].Put(s.transaction.kept(at)...)
	}
	draft := keyset.Draft{Environment: s.world(), Keysets: locked}
	if draft.Try(0, new(stepsOf(m.transaction...)), 1<<10).Outcome != keyset.Done {
		return false
	}
	for at, g := range locked {
		writes := draft.Writes()[keysetIDs[at]]
		if m.bug == noCopies {
			g = locked[1-at]
		}
		writes, err := g.SettleWrites(writes)
		if s.stored |= g.Pages.(*pageStore).added; err != nil {
			return false
		}
		s.transaction.keep(at, writes)
	}
	return true
}

func (m *pages) commit(s *pagesState) bool {
	if m.tell(s, 0, keyset.StepCommit) {
		s.truth.apply(m.transaction...)
	}
	return false
}

// A collector works on one keyset at a time. It comes only to keysets that have pages.
type collector struct {
	next, keyset   int
	listed, spared pageSet
}

func (m *pages) collectorSteps(s *pagesState, step stepper) {
	order := []string{"lists", "fences", "reads", "deletes"}
	switch m.bug {
	case noFence:
		order = slices.Delete(order, 1, 2)
	case fenceFirst:
		slices.Reverse(order[0:2])
	case readFirst:
		slices.Reverse(order[1:3])
	}
	for i, c := range s.collectors[:m.collectors] {
		for at := range s.keysets {
			present := s.pagesWhere(s.stored, func(p page) bool { return p.keyset == at })
			step(c.next == 0 && present != 0 || c.next > 0 && c.keyset == at, "a collector", order[c.next], func(s *pagesState) {
				c := &s.collectors[i]
				action := order[c.next]
				switch c.next, c.keyset = c.next+1, at; action {
				case "lists":
					c.listed = present
				case "fences":
					m.take(s, at, keyset.Step{Kind: keyset.StepKeep})
				case "reads":
					c.spared = m.spare(s, at, c.listed)
				case "deletes":
					s.stored, *c = s.stored&^(c.listed&^c.spared), collector{}
				}
			})
		}
	}
}

// spare returns those of the listed pages that are no garbage, and has the expired keys removed.
func (m *pages) spare(s *pagesState, at int, listed pageSet) pageSet {
	g := m.open(s, at, s.keysets[at])
	if g.KeptUntil != 0 && m.bug != noKeeping || m.bug == noCollection {
		return listed
	}
	if in := g.Ledger.IntentOf(transactionID); m.bug == noSparing && in != nil && len(in.Claim.Writes) == 0 {
		g.Ledger.Intents = nil
	}
	var counted []paged.PageID
	s.pagesWhere(listed, func(p page) bool {
		counted = append(counted, p.id)
		return true
	})
	census := must(g.PageUsage(s.world().Earliest.UnixMilli(), counted))
	if len(census.Expired) > 0 {
		m.take(s, at, keyset.Step{Kind: keyset.StepKeep, Names: census.Expired})
	}
	return s.pagesWhere(listed, func(p page) bool { return census.Needs(p.id) })
}

// keepFor outlasts the first minute, and with it a keyset that has lost its keys.
const keepFor = 90 * time.Second

// A reader that has read a root may load its pages at any later time.
type reader struct {
	hasKept, hasRead bool
	root             string
	truth            contents
}

func (m *pages) readerSteps(s *pagesState, step stepper) {
	r, mayBegin := s.reader, m.hasReader && s.minute == 0
	step(mayBegin && m.isBackup && !r.hasKept, "the backup", "has the pages kept", func(s *pagesState) {
		s.reader.hasKept = true
		m.take(s, 0, keyset.Step{Kind: keyset.StepKeep, KeepFor: keepFor})
	})
	step(mayBegin && !r.hasRead && (r.hasKept || !m.isBackup || m.bug == keepLast), "the reader", "reads the root", func(s *pagesState) {
		s.reader = reader{r.hasKept, true, s.keysets[0], s.truth.elements()}
	})
}
