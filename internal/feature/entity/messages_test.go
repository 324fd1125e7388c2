package entity

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
)

// withMessages runs a test with two members, in which the service "s" has messages but no timers. The step
// "send KEY NOTE:SCRIPT" sends a message, whose handler works like that of a timer.
func withMessages(t *testing.T, test func(*world)) {
	t.Helper()
	inWorld(t, func(w *world) {
		def := w.services[0]
		handle := def.OnTimer
		def.OnTimer = nil
		def.SendsMessages = true
		def.Messages = map[string]func(context.Context, any, Envelope, []byte) error{
			"m": func(ctx context.Context, e any, _ Envelope, body []byte) error {
				var script string
				_ = json.Unmarshal(body, &script)
				return handle(ctx, e, script)
			},
		}
		w.hasLargeValues = true
		w.start(0)
		w.start(1)
		w.pass(2 * time.Second)
		w.forgetOps()
		test(w)
	})
}

func (w *world) recordOf(key string) entityRecord {
	r, _ := decodeRecord(w.stored(at(key)).value)
	return r
}

// hasDrained checks that messages leave nothing behind.
func (w *world) hasDrained(keys ...string) {
	w.t.Helper()
	w.pass(3 * reviewEvery)
	for _, key := range keys {
		if r := w.recordOf(key); r.HasMessages() || r.Version > recordVersion {
			w.t.Errorf("entity %s has stored %s", key, w.stored(at(key)).value)
		}
	}
	w.hasWakes(0)
}

// deliverAgain makes a duplicate delivery at a member.
func (w *world) deliverAgain(member int, from, to string) string {
	call := w.newCall(to, fmt.Sprintf(`{"bucket_type":%q,"from":"s/%s"}`, StrictType, from))
	call.Target = replica.TargetMessages
	call.Method = "m"
	return w.send(member, call)
}

// failPutsAfterFirst lets the entities with a prefix store a message, but not remove it.
func (w *world) failPutsAfterFirst(prefix string) {
	w.setFaults(func(o op) (f fault) {
		if o.name == "put" && strings.HasPrefix(o.key, prefix) && w.values[o.place].isLive() {
			f.end = refused
		}
		return f
	})
}

func TestMessagesArriveAtOnceAndInOrder(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1, send b 2:send_a_answer, send b 3, send \xff/ binary", "")
		w.do("self", "send self 1:send_self_3, send self 2", "")
		w.pass(time.Millisecond)
		w.hasNotes("b", "1 2 3")
		w.hasNotes("a", "answer")
		w.hasNotes("self", "1 2 3")
		w.hasNotes("\xff/", "binary")
		w.hasDrained("a", "b", "self")
		w.hasMetrics(`messages_total{outcome="ok"} 8`, `messages_total{outcome="failed"} 0`)
	})
}

func TestMessageIsStoredWithTheChangeOrNotAtAll(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "note x", "x")
		w.hasCounts("get 1, put 1, add 0")
		w.do("a", "once, send b failed, fail", "failed:")
		w.do("a", "send b panicked, panic", kind(replica.KindInternal))
		w.failNext("put", fault{end: dropped})
		w.do("a", "send b dropped", kind(replica.KindUnknown))
		w.failNext("put", fault{end: unanswered})
		w.do("a", "send b stored", kind(replica.KindUnknown))
		w.stop(0)
		w.first.Store(1)
		w.hasDrained("a", "b")
		w.hasNotes("b", "stored")
	})
}

func TestDeletedReceiverRecognisesADuplicateAfterALongOutage(t *testing.T) {
	withMessages(t, func(w *world) {
		w.failPutsAfterFirst("a")
		w.do("a", "send b 1", "")
		w.pass(time.Second)
		w.do("b", "delete", "1")
		w.pass(3 * testLimits.OnceWindow)
		w.stop(0) // the sender's member forgets the answer
		w.start(0)
		w.setFaults(nil)
		w.hasDrained("a", "b")
		w.is(w.deliverAgain(1, "a", "b"), "{}") // after the receiver has forgotten the message
		w.hasNotes("b", "")
	})
}

func TestLateWriteOfAReceiverFailsAfterItsRecordHasExpired(t *testing.T) {
	for nth := range 2 {
		withMessages(t, func(w *world) {
			puts := 0
			w.setFaults(func(o op) (f fault) {
				if o.name == "put" && o.key == "b" {
					if puts++; puts == nth+1 {
						f = fault{end: late, delay: 3 * testLimits.OnceWindow}
					}
				}
				return f
			})
			w.do("a", "send b 1", "")
			w.pass(time.Minute)
			w.do("b", "delete", "1")
			w.pass(3 * testLimits.OnceWindow)
			w.hasNotes("b", "")
		})
	}
}

func TestMessagesOutliveTheirSender(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1:needs_open, delete", "")
		w.pass(3 * testLimits.OnceWindow)
		w.do("b", "note open", "open")
		w.pass(failedRetryMax + pollEvery)
		w.write(at("a"), nil)
		w.do("a", "send b 2", "")
		w.hasDrained("a", "b")
		w.hasNotes("b", "open 1 2")
	})
}

func TestRefusedMessageBlocksOnlyItsReceiver(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1, send b 2:send_c_discarded,_fail, send b 3", "")
		w.pass(time.Minute)
		w.do("a", strings.Repeat("send b x, ", mailbox.PerReceiverMax-1), "failed: the outbox has no room")
		w.do("a", strings.Repeat("send b x, ", mailbox.PerReceiverMax-2), "")
		w.do("a", "send c 4", "")
		w.do("other", "send b 5", "")
		w.pass(time.Millisecond)
		w.hasNotes("b", "1 5")
		w.hasNotes("c", "4")
		r := w.recordOf("a")
		if len(r.Outbox) == 0 {
			w.t.Fatal("the refused message has left the outbox")
		}
		if m := r.Outbox[0]; m.Error != "failed at [1 2]" || w.events(event.MessageUndelivered, m.ID) == 0 {
			t.Errorf("the refusal is not reported: %+v", m)
		}
		if problems := fmt.Sprint(w.members[0].Load().Problems()); !strings.Contains(problems, "a its message is refused") {
			t.Errorf("the problems are %s", problems)
		}

		_ = json.Unmarshal(mailbox.RemovalPatch(r.Outbox[0].ID), &r)
		value, _ := r.encode()
		w.write(at("a"), value)
		w.pass(reviewEvery)
		w.hasNotes("b", "1 5 3"+strings.Repeat(" x", mailbox.PerReceiverMax-2))
	})
}

func TestRefusalKeepsTheChangesOfEarlierMessagesInItsBatch(t *testing.T) {
	withMessages(t, func(w *world) {
		w.failPutsAfterFirst("a") // so that no retry makes the receiver load its state again
		w.do("a", "send b 1, send b 2:fail", "")
		w.pass(time.Millisecond)
		w.do("b", "note later", "1 later")
	})
}

// The read for c begins while the message for b is still in the outbox, and is answered late.
func TestReceiverSharesNoReadThatHasBegun(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1:needs_open", "")
		w.pass(time.Millisecond)
		w.setFaults(func(o op) (f fault) {
			if o.member == 1 && o.name == "get" && o.key == "a" {
				f = fault{end: answeredLate, delay: 2 * time.Second}
			}
			return f
		})
		go w.deliverAgain(1, "a", "c")
		w.pass(time.Millisecond)
		w.do("b", "note open", "open")
		w.pass(failedRetryMin)
		w.do("a", "send b 2", "") // this delivery makes b forget the first message
		w.pass(time.Millisecond)
		w.is(w.deliverAgain(1, "a", "b"), "{}")
		w.hasNotes("b", "open 1 2")
	})
}

func TestSendRefusesWhatCannotBeDelivered(t *testing.T) {
	const unsendable = `failed: message "m" can't be sent: `
	withMessages(t, func(w *world) {
		var toMany strings.Builder
		for i := range mailbox.OutboxMax + 1 {
			fmt.Fprintf(&toMany, "send %d x, ", i)
		}
		w.do("a", toMany.String(), `failed: the outbox has no room for message "m" to key "1000" of service "s": the limit for all`)
		w.do("a", "send b "+strings.Repeat("x", mailbox.PerReceiverBytesMax), "failed: the outbox has no room")
		w.do("a", "send "+strings.Repeat("k", storeKeyMax-wakeBytes+1)+" x", unsendable+"the receiver's key")
	})
	withMember(t, func(w *world) { w.do("a", "send b x", unsendable+`service "s" needs Options.SendsMessages`) })
}

func TestMessagesWaitAtAMirrorAndDuringADowngrade(t *testing.T) {
	withMessages(t, func(w *world) {
		w.failNext("put", fault{end: unanswered})
		w.is(w.send(0, w.newCall("a", "send b 1")), kind(replica.KindUnknown))
		w.isMirror.Store(true)
		w.pass(time.Minute)
		w.is(w.deliverAgain(0, "a", "b"), kind(replica.KindUnavailable))
		if w.stored(at("b")).isLive() || w.recordOf("a").Version == recordVersion {
			t.Error("the receiver has a record, or that of the sender has the format without messages")
		}
		w.isMirror.Store(false)
		w.hasDrained("a", "b")
		w.hasNotes("b", "1")
	})
}

func TestInboxIsBoundedWithManySenders(t *testing.T) {
	const senders = 90
	withMessages(t, func(w *world) {
		w.failPutsAfterFirst("a")
		for i := range senders {
			w.do(fmt.Sprint("a", i), strings.Repeat("send b x, ", mailbox.BatchMax), "")
		}
		w.pass(time.Second)
		if inbox, _ := json.Marshal(w.recordOf("b").Inbox); len(inbox) > mailbox.InboxBytesMax+2<<10 {
			t.Errorf("the inbox has %d bytes", len(inbox))
		}
		w.setFaults(nil)
		w.hasDrained("b")
		if got := len(notesIn(w.stored(at("b")).value)); got != senders*mailbox.BatchMax {
			t.Errorf("%d messages have arrived", got)
		}
	})
}

func TestSlowReceiverHoldsUpNoOther(t *testing.T) {
	withMessages(t, func(w *world) {
		for i := range testLimits.CallsMax / 3 {
			w.do(fmt.Sprint("a", i), "send slow x:sleep_4s", "")
		}
		w.do("a0", "send b 1:sleep_3s, send b 2:sleep_3s", "") // together, they exceed the timeout
		w.pass(6*time.Second + time.Millisecond)
		w.hasNotes("b", "1 2")
	})
}

func TestMessageThatCrashesMembersIsDelayedMoreEachTime(t *testing.T) {
	withMessages(t, func(w *world) {
		running := make(chan struct{}, 1)
		harmless := w.services[0].Messages["m"]
		w.services[0].Messages["m"] = func(ctx context.Context, e any, m Envelope, body []byte) error {
			if string(body) == `"crash"` {
				running <- struct{}{}
				<-ctx.Done()
			}
			return harmless(ctx, e, m, body)
		}
		w.do("a", "send b 1, send b crash", "")
		crashes := 0
		for range 600 {
			w.pass(time.Second)
			if len(running) > 0 {
				<-running
				crashes++
				w.stop(0)
				w.start(0)
				w.do("a", "send b later", "")
			}
		}
		r := w.recordOf("a")
		if crashes != 5 || !strings.Contains(r.Outbox[0].Error, "crashed its member (4 times)") {
			t.Errorf("%d crashes in ten minutes, want the first and four retries: %+v", crashes, r.Outbox[0])
		}
		w.hasNotes("b", "1")
		w.write(at("a"), nil)
		w.hasDrained("b")
	})
}

// A failover between an attempt and its handler would count as a crash.
func TestHandlerOfARetryWaitsBehindNoOtherCall(t *testing.T) {
	withMessages(t, func(w *world) {
		w.losesDeliveries.Store(true)
		w.do("a", "send b 1", "")
		w.pass(time.Minute)
		attempts := 0
		w.locked(func() {
			w.onPut = func(_ place, _, after []byte) {
				if strings.Contains(string(after), `"begun"`) {
					attempts++
				}
			}
		})
		w.losesDeliveries.Store(false)
		for range 40 {
			go w.send(0, w.newCall("b", "sleep 1s, note x"))
			w.pass(time.Second / 2)
		}
		w.pass(time.Minute)
		w.locked(func() {
			if attempts != 1 {
				t.Errorf("%d records of the receiver had the attempt, want 1", attempts)
			}
		})
		if notes := notesIn(w.stored(at("b")).value); len(notes) != 41 || !slices.Contains(notes, "1") {
			t.Errorf("the receiver has %q, want the message and 40 calls", notes)
		}
	})
}

func TestLostDeliveriesDoNotLengthenTheDelay(t *testing.T) {
	withMessages(t, func(w *world) {
		w.losesDeliveries.Store(true)
		w.do("a", "send b 1", "")
		w.pass(10 * time.Minute)
		w.losesDeliveries.Store(false)
		w.pass(failedRetryMax + pollEvery)
		w.hasNotes("b", "1")
	})
}

func TestOutageDoesNotLengthenTheDelay(t *testing.T) {
	for _, how := range []fault{{end: refused}, {end: dropped}, {delay: time.Hour}} {
		withMessages(t, func(w *world) {
			w.setFaults(func(o op) (none fault) {
				if o.name == "put" && o.key == "b" {
					return how
				}
				return none
			})
			w.do("a", "send b 1", "")
			w.pass(10 * time.Minute)
			w.setFaults(nil)
			w.pass(testLimits.Timeout + failedRetryMax + pollEvery)
			w.hasNotes("b", "1")
		})
	}
}

func TestRevivedEntityKeepsTheMessagesOfBothRecords(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "note saved, send b 1:needs_open", "saved")
		backup := w.stored(at("a")).value
		w.failPutsAfterFirst("c")
		w.do("c", "send a handled", "")
		w.pass(time.Second)
		w.do("a", "send b 2, delete", "saved handled")
		value, _ := new(Restores).Revived(w.stored(at("a")).value, backup)
		w.write(at("a"), value)
		w.setFaults(nil)
		w.do("b", "note open", "open")
		w.hasDrained("a", "b", "c")
		w.hasNotes("a", "saved")
		w.hasNotes("b", "open 1 2")
	})
}

func TestRestoredMessagesAreNotRestoredAgainMuchLater(t *testing.T) {
	withMessages(t, func(w *world) {
		var rules Restores
		w.do("a", "note saved, send b 1:needs_open, send b 2", "saved")
		backup, _ := rules.Stamped(w.stored(at("a")).value)
		w.write(at("a"), backup)
		laterBackup, _ := rules.Stamped(backup)
		w.do("b", "note open", "open")
		w.do("a", "delete", "saved")
		w.pass(3 * testLimits.OnceWindow)
		w.hasNotes("b", "open 1 2")
		present := w.stored(at("a")).value
		if !rules.IsRepeated(present, backup) {
			t.Errorf("the same backup revives %s", present)
		}
		if rules.IsRepeated(present, laterBackup) {
			t.Errorf("a backup from after the restore does not revive %s", present)
		}
	})
}

func TestBackupFromBeforeTwoRestoresRevivesNoSender(t *testing.T) {
	var rules Restores
	oldest, _ := rules.Stamped([]byte(`{"ringd_entity":1,"timers":{"t":1}}`))
	present, _ := rules.Stamped(oldest)
	if !rules.IsRepeated(present, oldest) {
		t.Errorf("%s revives %s", oldest, present)
	}
}

// Each entity notes what it sends, as "TO>N", and what it receives, as "FROM<N".
func TestMessagesArriveOnceBetweenTwoCopiesOnAFailingStore(t *testing.T) {
	keys := []string{"a", "b", "c"}
	for seed := range uint64(5) {
		withMessages(t, func(w *world) {
			calls, faults := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
			w.route.Store(new(func(from int, _ string) int { return from }))
			w.setFaults(func(op) fault {
				f := fault{delay: time.Duration(faults.IntN(20)) * time.Millisecond}
				if faults.IntN(8) == 0 {
					f.end = []end{refused, dropped, unanswered, late}[faults.IntN(4)]
					f.delay *= 100
				}
				return f
			})
			for n := range 150 {
				from, to := keys[calls.IntN(3)], keys[calls.IntN(3)]
				go w.send(calls.IntN(2), w.newCall(from, fmt.Sprintf("note %s>%d, send %[1]s %[3]s<%[2]d", to, n, from)))
				w.pass(time.Duration(calls.IntN(2)*calls.IntN(1000)) * time.Millisecond)
			}
			w.setFaults(nil)
			w.pass(5 * time.Minute)
			w.hasDrained(keys...)
			noted := func(key, prefix string) (numbers []string) {
				for _, note := range notesIn(w.stored(at(key)).value) {
					if n, ok := strings.CutPrefix(note, prefix); ok {
						numbers = append(numbers, n)
					}
				}
				return numbers
			}
			for i := range 9 {
				from, to := keys[i/3], keys[i%3]
				if sent, got := noted(from, to+">"), noted(to, from+"<"); len(sent) == 0 || !slices.Equal(sent, got) {
					t.Errorf("seed %d: %s has sent %v to %s, which has got %v", seed, from, sent, to, got)
				}
			}
		})
	}
}

func TestStoredFormOfMessages(t *testing.T) {
	const stored = `{"ringd_entity":2,"waiting":{"due":-1,"nonce":2},` +
		`"outbox":[{"id":"01","to":"s/k%FF","name":"m","body":7,"sent_at":1,"retry_at":2,` +
		`"waiting":true,"retries":3,"alone":true,"error":"no"}],"inbox":[{"bucket_type":"t","from":"s/a+b","ids":["02"],` +
		`"begun":"03","attempt":{"count":1,"host":2,"began":3,"retry_at":4}}],"review_at":4}`
	r, err := decodeRecord([]byte(stored))
	again, _ := r.encode()
	if err != nil || string(again) != stored || r.Outbox[0].To.Key != "k\xff" || r.Inbox[0].From.Key != "a b" {
		t.Errorf("decoded as %+v, %v, and encoded as %s", r, err, again)
	}
}

func TestAttemptThatCannotBeStoredIsNotRepeatedAtOnce(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("b", "note 0", "0")
		w.losesDeliveries.Store(true)
		w.do("a", "send b 1", "")
		w.pass(time.Minute)
		// Another copy changes the receiver, so the write of the attempt conflicts.
		w.write(at("b"), w.stored(at("b")).value)
		puts := 0
		w.setFaults(func(o op) (f fault) {
			if o.name == "put" && o.key == "b" {
				puts++
				f.delay = 10 * time.Millisecond
			}
			return f
		})
		w.losesDeliveries.Store(false)
		w.pass(time.Minute)
		w.hasNotes("b", "0 1")
		w.locked(func() {
			if puts > 10 {
				t.Errorf("the receiver has tried %d writes, want about 4", puts)
			}
		})
	})
}
