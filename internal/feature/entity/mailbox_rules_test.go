package entity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
)

// changeRecord writes the record of an entity as another copy of it would.
func (w *world) changeRecord(key string, change func(*entityRecord)) {
	r := w.recordOf(key)
	change(&r)
	value, err := r.encode()
	if err != nil {
		w.t.Fatal(err)
	}
	w.write(at(key), value)
}

func senderNamed(key string) mailbox.Sender {
	return mailbox.Sender{BucketType: StrictType, From: mailbox.Address{Service: "s", Key: key}}
}

// refuseAllOf makes the store refuse every request for one entity.
func (w *world) refuseAllOf(key string) {
	w.setFaults(func(o op) (f fault) {
		if o.key == key {
			f.end = refused
		}
		return f
	})
}

func TestDeliveryFailsIfItsSenderCannotBeRead(t *testing.T) {
	withMessages(t, func(w *world) {
		w.refuseAllOf("a")
		w.is(w.deliverAgain(0, "a", "b"), kind(replica.KindUnavailable))
	})
}

func TestFullInboxOnlyConfirmsMessages(t *testing.T) {
	withMessages(t, func(w *world) {
		w.losesDeliveries.Store(true)
		w.refuseAllOf("unreadable") // so its ids stay
		w.do("a", "send b 1, send b 2", "")
		w.do("c", "send b 3", "")
		w.do("b", "note 1", "1")
		first := w.recordOf("a").Outbox[0].ID
		w.changeRecord("b", func(r *entityRecord) {
			r.Inbox = mailbox.Inbox{
				{Sender: senderNamed("a"), IDs: []string{first}},
				{Sender: senderNamed("unreadable"), IDs: slices.Repeat([]string{first}, mailbox.InboxBytesMax/len(first))},
			}
		})
		w.do("b", "look", "1")
		w.is(w.deliverAgain(0, "a", "b"), fmt.Sprintf(`{"handled":[%q]`, first))
		w.is(w.deliverAgain(0, "c", "b"), kind(replica.KindOverloaded))
		w.hasNotes("b", "1")
	})
}

func TestGrowingInboxIsPrunedBeforeItsReview(t *testing.T) {
	withMessages(t, func(w *world) {
		for i := range 12 {
			w.do(fmt.Sprint("a", i), strings.Repeat("send b x, ", mailbox.BatchMax), "")
			w.pass(time.Millisecond)
		}
		if size := w.recordOf("b").Inbox.Size(); size >= 2*pruneEveryBytes {
			t.Errorf("the inbox has %d bytes", size)
		}
	})
}

// Neither the sweep resumes the message, nor the delivery to c, which makes the sender look at its other messages.
func TestWaitingMessageIsNotResumedDuringARestore(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1:needs_open", "")
		w.pass(2 * retryAfter)
		r := w.newRestorer()
		r.goOn("s")
		restoreFor := func(d time.Duration) {
			for range d / markEvery {
				r.goOn()
				w.pass(markEvery)
			}
		}
		restoreFor(2 * failedRetryMax)
		reads := 0
		w.setFaults(func(o op) fault {
			if o.key == "a" {
				reads++
			}
			return fault{}
		})
		restoreFor(2 * pollEvery)
		w.setFaults(nil)
		if reads > 0 {
			t.Errorf("the sweep has made %d requests for the sender", reads)
		}
		w.do("b", "note open", "open")
		w.do("a", "send c 2", "")
		w.pass(time.Millisecond)
		w.hasNotes("c", "2")
		w.hasNotes("b", "open")
	})
}

// The store takes no further record of the sender that has the large message.
func TestMessageLeavesAFullRecord(t *testing.T) {
	large := "send b 1:sleep_" + strings.Repeat("0", storeValueMax) + "s"
	for _, c := range []struct {
		put    fault
		answer string
	}{
		{fault{}, ""}, // the loss of the first delivery can't be stored
		{fault{end: unanswered}, kind(replica.KindUnknown)}, // only the wake-up can begin a delivery
	} {
		withMessages(t, func(w *world) {
			w.locked(func() { w.onPut = func(place, []byte, []byte) { w.hasLargeValues = false } })
			w.failNext("put", c.put)
			w.losesDeliveries.Store(true)
			w.do("a", large, c.answer)
			w.pass(time.Minute)
			w.losesDeliveries.Store(false)
			w.pass(time.Minute)
			w.hasNotes("b", "1")
		})
	}
}

func TestUpdateOfAMailboxRestoresAMissingWakeUp(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1", "")
		w.pass(time.Millisecond)
		w.changeRecord("b", func(r *entityRecord) { r.Wake = wakeUpEntry{} })
		w.members[0].Load().runners["s"].updateMailbox(partitionOf("b"), "b", mailboxUpdate{apply: func(*mailbox.Mailbox) {}})
		w.pass(time.Millisecond)
		if !w.recordOf("b").isArmed() {
			t.Error("the record has no wake-up")
		}
	})
}

func TestHandlerOfAMessageKeepsToTheLimitsOfTheOutbox(t *testing.T) {
	withMessages(t, func(w *world) {
		w.refuseAllOf("c")
		w.do("b", strings.Repeat("send c x, ", mailbox.PerReceiverMax), "")
		w.do("a", "send b 1:send_c_more", "")
		w.pass(time.Millisecond)
		if o := w.recordOf("a").Outbox; len(o) != 1 || !strings.Contains(o[0].Error, "no room") {
			t.Errorf("the sender has %+v", o)
		}
	})
}

// The record could be stored, but never be decoded again.
func TestMessageThatIsNestedTooDeeplyIsRefused(t *testing.T) {
	const decodableMax = 10_000 // by package json
	withMessages(t, func(w *world) {
		for depth, isSendable := range map[int]bool{decodableMax - 3: true, decodableMax - 2: false} {
			body := strings.Repeat("[", depth) + strings.Repeat("]", depth)
			m := mailbox.Message{To: senderNamed("b").From, Name: "m", Body: []byte(body)}
			if err := w.members[0].Load().runners["s"].checkSendable(m); (err == nil) != isSendable {
				t.Errorf("depth %d: got %v", depth, err)
			}
		}
	})
}

// The other copy's handler may crash its member, and its attempt is the only trace of that.
func TestTimeoutOfAHandlerKeepsTheAttemptOfAnotherCopy(t *testing.T) {
	withMessages(t, func(w *world) {
		w.losesDeliveries.Store(true)
		w.do("a", "send b 1:sleep_1h", "")
		w.pass(time.Minute)
		go w.deliverAgain(0, "a", "b")
		w.pass(time.Second)
		w.changeRecord("b", func(r *entityRecord) { r.Inbox[0].Attempt.Host++ })
		others := w.recordOf("b").Inbox[0].Attempt
		w.pass(2 * testLimits.Timeout)
		if got := w.recordOf("b").Inbox.From(senderNamed("a")).Attempt; got != others {
			t.Errorf("the attempt is %+v, want %+v", got, others)
		}
	})
}

// A backup without timers or messages repeats nothing. It must not make the entity forget its earlier restores.
func TestBackupThatSendsNothingRevivesAnEntityWithItsCount(t *testing.T) {
	var rules Restores
	present, saved := []byte(`{"ringd_entity":1,"restores":2}`), []byte(`{"ringd_entity":1,"state":{}}`)
	if rules.IsRepeated(present, saved) {
		t.Error("the backup counts as restored already")
	}
	value, _ := rules.Revived(present, saved)
	if r, err := decodeRecord(value); err != nil || r.Restores != 2 {
		t.Errorf("the revived record is %s", value)
	}
}
