package messages

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/testing/model/explore"
)

// A bug is a rule that is taken out.
type bug string

const (
	pushes       bug = "a delivery carries the messages, so the outbox is read before the receiver's record"
	noRecord     bug = "a receiver without a record handles messages"
	forgetsByAge bug = "the receiver forgets ids without reading the outbox"
	forgetsAll   bug = "pruning also forgets the ids that came after its read"
	answersEarly bug = "the receiver answers before its write"
	reusesIDs    bug = "a sender whose record has expired numbers its messages anew"
	neverPrunes  bug = "only a delivery forgets ids"
)

const messages = "abc"

var (
	sender   = mailbox.Sender{From: mailbox.Address{Service: "s", Key: "sender"}}
	receiver = mailbox.Address{Service: "s", Key: "receiver"}
)

// ids is a list of ids, each of one letter.
type ids string

func idsOf(list []string) ids { return ids(strings.Join(list, "")) }

func (l ids) list() []string { return strings.Split(string(l), "") }

func (l ids) outbox() (o mailbox.Outbox) {
	for _, id := range l.list() {
		o = append(o, mailbox.Message{ID: id, To: receiver})
	}
	return o
}

// delivery is what a copy of the receiver has read.
type delivery struct {
	hasRecord, hasOutbox bool
	inbox, outbox        ids
	// wasAbsent says that the receiver had no record. IsStale says that its key has changed since.
	wasAbsent, isStale bool
}

type state struct {
	// sent counts the messages, and nextID is the position of the next id.
	sent, nextID  int8
	outbox, inbox ids
	// exists says that the receiver has a record.
	exists     bool
	deliveries [2]delivery
	// answer is on its way to the sender, and prunable to the receiver.
	answer, prunable ids
	// removed is the message that the operator has removed, and effects lists those that took effect.
	removed, effects ids
}

// writeReceiver gives the receiver's key a new version.
func (s *state) writeReceiver(exists bool) {
	s.exists = exists
	for i := range s.deliveries {
		s.deliveries[i].isStale = s.deliveries[i].hasRecord
	}
}

// matches is the condition of a delivery's write. An absent key has no version.
func (s *state) matches(d delivery) bool {
	if d.wasAbsent {
		return !s.exists
	}
	return !d.isStale
}

type model struct {
	// isSelf says that the sender is the receiver, so that one key has both mailboxes.
	isSelf bool
	bug    bug
}

func (m model) writeSender(s *state, outbox ids) {
	s.outbox = outbox
	if m.isSelf {
		s.writeReceiver(true)
	}
}

func (m model) remove(s *state, gone ids) {
	m.writeSender(s, idsOf(s.outbox.outbox().Without(gone.list()).IDs()))
}

type label struct {
	name       string
	isOptional bool
}

func (l label) String() string { return l.name }

func (m model) steps(from *state, yield func(label, *state)) {
	stepsThatAre := func(isOptional bool) func(bool, string, func(*state)) {
		return func(isPossible bool, name string, change func(*state)) {
			if isPossible {
				next := *from
				change(&next)
				yield(label{name, isOptional}, &next)
			}
		}
	}
	step, fault := stepsThatAre(false), stepsThatAre(true)

	step(int(from.sent) < len(messages), "the sender sends", func(s *state) {
		m.writeSender(s, s.outbox+ids(messages[s.nextID]))
		s.sent++
		s.nextID++
	})
	step(from.answer != "", "the sender gets an answer", func(s *state) {
		m.remove(s, s.answer)
		s.answer = ""
	})
	fault(from.answer != "", "the answer is lost", func(s *state) { s.answer = "" })
	for _, id := range from.outbox.list() {
		fault(from.removed == "", "an operator removes "+id, func(s *state) {
			s.removed = ids(id)
			m.remove(s, s.removed)
		})
	}
	// Without the bug, an empty outbox is the same as none.
	fault(from.outbox == "" && m.bug == reusesIDs, "the sender's record expires", func(s *state) { s.nextID = 0 })
	isEmpty := from.inbox == "" && (!m.isSelf || from.outbox == "")
	fault(from.exists && isEmpty, "the receiver's record expires", func(s *state) { s.writeReceiver(false) })
	step(!from.exists, "the receiver stores an empty record", func(s *state) { s.writeReceiver(true) })

	for i, d := range from.deliveries {
		who := fmt.Sprint("copy ", i)
		// A late delivery may come at any time, but nothing may depend on it.
		stepsThatAre(from.outbox == "")(!d.hasRecord && (from.exists || m.bug == noRecord), who+" reads its record", func(s *state) {
			s.deliveries[i].hasRecord = true
			s.deliveries[i].inbox = s.inbox
			s.deliveries[i].wasAbsent = !s.exists
		})
		step(!d.hasOutbox && (d.hasRecord || m.bug == pushes), who+" reads the outbox", func(s *state) {
			s.deliveries[i].hasOutbox = true
			s.deliveries[i].outbox = s.outbox
		})
		fault(d != delivery{}, who+" crashes", func(s *state) { s.deliveries[i] = delivery{} })
		needed, batch := d.outbox.outbox().Next(receiver, d.inbox.list())
		for n := range len(batch) + 1 { // a handler may refuse any message
			step(d.hasRecord && d.hasOutbox, fmt.Sprint(who, " writes after handling ", n), func(s *state) {
				s.deliveries[i] = delivery{}
				handled := idsOf(batch[:n].IDs())
				if s.matches(d) || m.bug == answersEarly {
					s.answer = idsOf(needed) + handled
				}
				if s.matches(d) && n > 0 {
					s.inbox = s.answer
					s.effects += handled
					s.writeReceiver(true)
				}
			})
		}
	}

	step(m.bug != neverPrunes, "pruning reads the outbox", func(s *state) {
		s.prunable = idsOf(s.outbox.outbox().Lacks(s.inbox.list()))
		if m.bug == forgetsByAge {
			s.prunable = s.inbox
		}
	})
	step(from.prunable != "", "pruning writes", func(s *state) {
		inbox := mailbox.Inbox{{Sender: sender, IDs: s.inbox.list()}}
		s.inbox = idsOf(inbox.Without(sender, s.prunable.list()).From(sender).IDs)
		if m.bug == forgetsAll {
			s.inbox = ""
		}
		s.prunable = ""
		s.writeReceiver(true)
	})
}

func (m model) check(s *state) error {
	if m.bug == reusesIDs { // ids don't tell the messages apart, so count them
		if len(s.effects+s.outbox+s.removed) < int(s.sent) {
			return fmt.Errorf("of %d messages, one is lost", s.sent)
		}
		return nil
	}
	for i := 1; i < len(s.effects); i++ {
		if s.effects[i-1] >= s.effects[i] {
			return fmt.Errorf("the messages take effect as %s", s.effects)
		}
	}
	for _, id := range messages[:s.sent] {
		if !strings.ContainsRune(string(s.effects+s.outbox+s.removed), id) {
			return fmt.Errorf("message %c is lost", id)
		}
	}
	return nil
}

func TestMessages(t *testing.T) {
	for _, b := range []bug{"", pushes, noRecord, forgetsByAge, forgetsAll, answersEarly, reusesIDs, neverPrunes} {
		for _, m := range []model{{false, b}, {true, b}} {
			r := explore.Model[state, label]{
				Steps: m.steps, Check: m.check,
				IsDone:     func(s *state) bool { return int(s.sent) == len(messages) && s.outbox+s.inbox == "" },
				IsOptional: func(l label) bool { return l.isOptional },
			}.Explore(0)
			t.Logf("%+v: %d states: %.60q", m, r.States, fmt.Sprint(r.Violation))
			if (r.Violation == nil) != (b == "") {
				t.Errorf("%+v: the violation is %v", m, r.Violation)
			}
		}
	}
}
