package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
)

const (
	// kindPay is a payment from the account in its key to the one in its value. Its version is its
	// number among the payments between the two.
	kindPay = "pay"
	// kindAccount reads an account in the end. Its value is the state, in JSON.
	kindAccount = "account"

	payingAccounts = 100
	// One in popularEvery payments goes to the first account, which therefore has many senders at once.
	popularEvery = 3
	// paymentsInRow is the most payments that a client makes in a row between two accounts, so that
	// several are in flight.
	paymentsInRow = 4
	// paymentAttempts is how often a client sends a payment before it turns to other accounts.
	paymentAttempts = 3
)

// paymentsWorkload has accounts pay each other by durable messages.
type paymentsWorkload struct{ client *client.Client }

func (*paymentsWorkload) Name() string { return "payments" }

func (*paymentsWorkload) Property() string {
	return "each payment that an entity sends as a message arrives once and in order, and the total of all accounts is exact"
}

func (*paymentsWorkload) needsServices() {}

// writesInFinal marks that messages are delivered during the final reads.
func (*paymentsWorkload) writesInFinal() {}

func payingAccount(i int) string { return fmt.Sprint("a", i) }

// Setup waits until the service answers.
func (w *paymentsWorkload) Setup(ctx context.Context, s *Session) (err error) {
	w.client, err = client.Dial(ctx, s.addresses()...)
	if err != nil {
		return err
	}
	for {
		if _, err = w.client.Service("accounts").Call(ctx, payingAccount(0), "state", nil); err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the members have to run jepsen/servicemember: %w", err)
		}
		wait(ctx, untilPause)
	}
}

// Close closes the Go client.
func (w *paymentsWorkload) Close() error {
	if w.client == nil {
		return nil
	}
	return w.client.Close()
}

func (w *paymentsWorkload) Run(ctx context.Context, s *Session) {
	for ctx.Err() == nil {
		from := payingAccount(s.Rand.IntN(payingAccounts))
		to := payingAccount(s.Rand.IntN(payingAccounts)) // sometimes the same
		if s.Rand.IntN(popularEvery) == 0 {
			to = payingAccount(0)
		}
		for range 1 + s.Rand.IntN(paymentsInRow) {
			if w.pay(ctx, s, from, to).Outcome != history.OK {
				break
			}
		}
	}
}

// pay makes one exactly-once call, and records all its attempts as one operation.
func (w *paymentsWorkload) pay(ctx context.Context, s *Session, from, to string) history.Op {
	id := client.NewRequestID()
	body := fmt.Appendf(nil, `{"To":%q,"Amount":%d}`, to, 1+s.Rand.IntN(1000))
	op := s.Record.Begin(history.Op{
		Kind: kindPay, Write: true, Key: from, Value: to, Request: id.String(), Client: s.Client, Member: goClient.Name,
	})
	var unsettled error
	for op.Attempts < paymentAttempts {
		op.Attempts++
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.Timeout)
		number, err := w.client.Service("accounts").Call(one, from, "pay", body, client.WithRequestID(id))
		cancel()
		s.recordFailure(&op, err)
		if err == nil {
			return s.end(op, json.Unmarshal(number, &op.Version))
		}
		unsettled = worst(unsettled, err)
		wait(ctx, untilPause)
	}
	return s.end(op, unsettled)
}

// Final waits until all outboxes and inboxes are empty, and then reads the accounts. It calls no
// entity before that, so the messages have to arrive by themselves.
func (w *paymentsWorkload) Final(ctx context.Context, s *Session) error {
	for range 2 { // the first pass empties the outboxes, which fills inboxes again
		for i := range payingAccounts {
			if err := w.awaitEmptyMailbox(ctx, payingAccount(i)); err != nil {
				return fmt.Errorf("account %s: %w", payingAccount(i), err)
			}
		}
	}
	for i := range payingAccounts {
		op := s.Record.Begin(history.Op{
			Kind: kindAccount, Key: payingAccount(i), Final: true, Client: s.Client, Member: goClient.Name,
		})
		state, err := w.client.Service("accounts").Call(ctx, op.Key, "state", nil)
		op.Value = string(state)
		s.end(op, err)
		if err != nil {
			return fmt.Errorf("reading %s in the end: %w", op.Key, err)
		}
	}
	return nil
}

func (w *paymentsWorkload) awaitEmptyMailbox(ctx context.Context, key string) error {
	for {
		var record struct{ Outbox, Inbox json.RawMessage }
		found, err := w.client.BucketType("services").Bucket("accounts").Get(ctx, key)
		if err == nil {
			err = json.Unmarshal(found.Siblings[0].Value, &record)
		}
		if record.Outbox != nil || record.Inbox != nil {
			err = fmt.Errorf("it still has the outbox %.500s and the inbox %.500s", record.Outbox, record.Inbox)
		}
		if err == nil || errors.Is(err, client.ErrNotFound) {
			return nil
		}
		wait(ctx, time.Second)
		if ctx.Err() != nil {
			return err
		}
	}
}
