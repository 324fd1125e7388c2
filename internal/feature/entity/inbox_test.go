package entity

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/format/mailbox"
)

func TestReceiverForgetsNothingWhileItsSenderCannotBeRead(t *testing.T) {
	withMessages(t, func(w *world) {
		w.failPutsAfterFirst("a")
		w.do("a", "send b 1", "")
		w.pass(time.Second)
		w.setFaults(func(o op) (f fault) {
			if o.key == "a" {
				f.end = refused
			}
			return f
		})
		w.pass(3 * reviewEvery)
		w.setFaults(nil)
		w.is(w.deliverAgain(0, "a", "b"), `{"handled":[`)
		w.hasDrained("a", "b")
		w.hasNotes("b", "1")
	})
}

// The restore may yet bring back a sender that has the message.
func TestReceiverForgetsNothingDuringARestore(t *testing.T) {
	withMessages(t, func(w *world) {
		w.newRestorer().goOn("s")
		w.pass(2 * markEvery)
		for i := 0; w.recordOf("b").Inbox.Size() < pruneEveryBytes && i < 100; i++ {
			w.do(fmt.Sprint("a", i), strings.Repeat("send b x, ", mailbox.BatchMax), "")
			w.pass(time.Millisecond)
		}
		w.pass(time.Second)
		if w.recordOf("b").Inbox.Size() < pruneEveryBytes {
			t.Error("the receiver has forgotten messages")
		}
	})
}

// A mirror may be behind, and have a message that the receiver has handled and forgotten.
func TestOutboxIsNotReadFromAMirror(t *testing.T) {
	withMessages(t, func(w *world) {
		w.isMirror.Store(true)
		sender := mailbox.Sender{BucketType: StrictType, From: mailbox.Address{Service: "s", Key: "a"}}
		if _, err := w.members[0].Load().Host.readOutbox(context.Background(), sender); !errors.Is(err, errMirror) {
			t.Errorf("the read ends with %v", err)
		}
	})
}

func TestDeliveryInAQueueStoresAnEmptyRecordFirst(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("b", "look", "")
		slow := w.begin(0, "b", "sleep 100ms")
		w.do("a", "send b 1", "")
		w.pass(time.Millisecond)
		behind := w.begin(0, "b", "look")
		puts := 0
		w.setFaults(func(o op) fault {
			if o.name == "put" && o.key == "b" {
				puts++
			}
			return fault{}
		})
		slow("")
		behind("1")
		w.setFaults(nil)
		if puts != 2 {
			t.Errorf("the receiver has written %d times, want the empty record and then the message", puts)
		}
	})
}

func TestOutboxIsBoundedInBytes(t *testing.T) {
	withMessages(t, func(w *world) {
		var script strings.Builder
		for i := range 5 {
			fmt.Fprintf(&script, "send %d %s, ", i, strings.Repeat("x", mailbox.OutboxBytesMax/5))
		}
		w.do("a", script.String(), `failed: the outbox has no room for message "m" to key "4" of service "s": the limit for all`)
	})
}
