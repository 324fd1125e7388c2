package command

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

// payments is a cluster of one member, on which each payer sends amounts to the payee with the same key.
type payments struct {
	embedded
	// refused is the amount that payees refuse.
	refused atomic.Int64
	// A payer's timer receives twice from gate, whatever its context says.
	gate chan struct{}
}

func startPayments(t *testing.T) *payments {
	p := &payments{gate: make(chan struct{})}
	payees := service.Strict[int64]("payees", service.Options{})
	credit := service.Receive(payees, "credit", func(_ context.Context, e *service.Entity[int64], _ service.Envelope, n int64) error {
		if n == p.refused.Load() {
			return errors.New("not that amount")
		}
		e.State += n
		return nil
	})
	payers := service.Strict[int64]("payers", service.Options{SendsMessages: true})
	service.Handle(payers, "pay", func(_ context.Context, e *service.Entity[int64], n int64) (int64, error) {
		e.State -= n
		return e.State, credit.Send(e, e.Key(), n)
	})
	service.Handle(payers, "hang", func(_ context.Context, e *service.Entity[int64], _ struct{}) (int64, error) {
		e.SetTimer("hung", e.Now())
		return e.State, nil
	})
	payers.OnTimer(func(_ context.Context, e *service.Entity[int64], _ string) error {
		<-p.gate
		<-p.gate
		e.State = 0
		return nil
	})
	for _, s := range []*service.Service[int64]{payers, payees} {
		service.Handle(s, "balance", func(_ context.Context, e *service.Entity[int64], _ struct{}) (int64, error) { return e.State, nil })
	}
	p.embedded = startEmbedded(t, devcluster.Alike(1, payers, payees))
	return p
}

func (p *payments) pay(amount string) {
	p.ok(words("call --delivery exactly-once payers k pay", amount)...)
}

// awaitOutput repeats a command until it prints the given text.
func (p *payments) awaitOutput(text, line string) {
	p.t.Helper()
	limits := wait.Limits{Within: patient + time.Minute, Every: 200 * time.Millisecond}
	limits.For(p.t, line, func(context.Context) error {
		if out := p.ok(words(line)...); !strings.Contains(out, text) {
			return fmt.Errorf("it does not print %q:\n%s", text, out)
		}
		return nil
	})
}

// endsWith checks the balances once all messages are delivered.
func (p *payments) endsWith(payer, payee string) {
	p.t.Helper()
	p.awaitOutput("no unsent messages", "entity show payers k")
	p.prints(payer+"\n", "call payers k balance")
	p.prints(payee+"\n", "call payees k balance")
}

func TestTimerAndMessageAreRemovedWhileTheHandlerIsStuck(t *testing.T) {
	t.Parallel()
	p := startPayments(t)
	p.refused.Store(5)
	p.pay("5")
	p.pay("20")
	p.awaitOutput("not that amount", "entity show payers k")
	p.ok(words("call payers k hang")...)
	p.gate <- struct{}{}

	shown := parse(t, p.ok(words("entity show payers k -o json")...))
	timer, message := shown["timers"].([]any)[0].(map[string]any), shown["messages"].([]any)[0].(map[string]any)
	if timer["name"] != "hung" || message["to"] != "payees/k" || message["argument"] != 5.0 {
		t.Errorf("show prints %v", shown)
	}
	id := message["id"].(string)
	p.prints("removed timer hung\n", "entity remove-timer payers k hung")
	p.prints("removed message credit to payees/k: 5\n", "entity remove-message payers k", id)
	p.fails(exit.NotFound, "no timer hung", words("entity remove-timer payers k hung")...)
	p.fails(exit.NotFound, "no message", words("entity remove-message payers k", id)...)
	p.fails(exit.NotFound, "nothing is stored", words("entity show payers other")...)
	p.ok(words("put payers plain {} --bucket-type services")...)
	p.fails(exit.Failed, "holds no entity", words("entity show payers plain")...)
	if code, _, errOut := p.run(words("call payees k credit 1000")...); code == exit.OK || !strings.Contains(errOut, "no method") {
		t.Errorf("a client calls the handler of a message: exit code %d, %s", code, errOut)
	}
	close(p.gate)
	p.endsWith("-25", "20")
}

// The cases are those of "Backups and restores" in docs/messages.md.
func TestWhatARestoreDoesToMessages(t *testing.T) {
	t.Parallel()
	// backUpUndelivered makes a backup in which a payment of 1 has arrived, and one of 10 has not. That one arrives afterwards.
	backUpUndelivered := func(t *testing.T) (*payments, string) {
		t.Parallel()
		p, dir := startPayments(t), t.TempDir()
		p.refused.Store(10)
		p.pay("1")
		p.pay("10")
		p.awaitOutput("not that amount", "entity show payers k")
		p.ok(words("backup", dir)...)
		p.refused.Store(0)
		p.endsWith("-11", "11")
		return p, dir
	}
	t.Run("with both entities, the message takes effect once", func(t *testing.T) {
		_, dir := backUpUndelivered(t)
		empty := startPayments(t)
		empty.ok(words("restore", dir)...)
		empty.endsWith("-11", "11")
	})
	t.Run("with only the sender, it takes effect again", func(t *testing.T) {
		p, dir := backUpUndelivered(t)
		p.pay("100") // with that, the payee forgets the earlier message
		p.endsWith("-111", "111")
		p.ok(words("restore --overwrite --bucket-type services --bucket payers", dir)...)
		p.pay("1000")
		p.endsWith("-1011", "1121")
	})
	t.Run("with only the receiver, its effect is undone", func(t *testing.T) {
		p, dir := backUpUndelivered(t)
		p.ok(words("restore --overwrite --bucket-type services --bucket payees", dir)...)
		p.pay("1000")
		p.endsWith("-1011", "1001")
	})
}
