package integration

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

// A salvage brings back entities as a restore does: their timers fire, and the record of a refused
// call does not keep an entity's state out.
func TestSalvageBringsBackEntities(t *testing.T) {
	t.Parallel()
	const entities, balance = 24, 100
	var isSalvaged atomic.Bool
	accounts := service.Strict[int]("accounts", service.Options{})
	book := service.Handle(accounts, "book", func(_ context.Context, e *service.Entity[int], amount int) (int, error) {
		if e.State+amount < 0 {
			return 0, errors.New("the balance is too low")
		}
		e.State += amount
		return e.State, nil
	})
	bookLater := service.Handle(accounts, "bookLater", func(_ context.Context, e *service.Entity[int], _ int) (int, error) {
		e.SetTimer("book", e.Now())
		return 0, nil
	})
	accounts.OnTimer(func(_ context.Context, e *service.Entity[int], timer string) error {
		if isSalvaged.Load() {
			e.State += balance
		} else {
			e.SetTimer(timer, e.Now().Add(time.Second))
		}
		return nil
	})
	dir := t.TempDir()
	cluster, err := devcluster.Start(t.Context(), devcluster.Config{
		Dir: dir, Members: devcluster.Alike(3, accounts), Configure: func(c *ringd.Config) { c.Replicas = 1 },
	})
	must(t, err)
	defer cluster.Close()
	c := cluster.Member("m1").Client()
	call := func(m service.Method[int, int], prefix string, amount int, isRight func(int, error) bool) {
		for i := range entities {
			key := fmt.Sprint(prefix, i)
			wait.For(t, "the right answer from "+key, func(ctx context.Context) error {
				if got, err := m.Call(ctx, c, key, amount, client.Deliver(client.ExactlyOnce)); !isRight(got, err) {
					return fmt.Errorf("the answer is %d, %v", got, err)
				}
				return nil
			})
		}
	}
	hasBalance := func(got int, err error) bool { return err == nil && got >= balance }
	call(book, "refused", balance, hasBalance)
	call(bookLater, "timed", 0, func(_ int, err error) bool { return err == nil })

	must(t, cluster.Stop("m3"))
	removeWithLoss(t, c.Admin(), "m3")
	call(book, "refused", -1000*balance, func(_ int, err error) bool {
		_, isRefused := errors.AsType[*client.CallError](err)
		return isRefused
	})
	// The cluster forgets the wake-ups of missing entities after a while.
	wait.For(t, "the timer index to be dropped", c.BucketType("service-timers").Bucket("accounts").Drop)
	stream, err := c.Admin().Salvage(t.Context(), &ringdv1.SalvageRequest{Directory: filepath.Join(dir, "m3"), StrictKeys: true})
	must(t, err)
	for progress := new(ringdv1.SalvageProgress); !progress.Done; {
		progress, err = stream.Recv()
		must(t, err)
	}
	isSalvaged.Store(true)
	call(book, "timed", 0, hasBalance)
	call(book, "refused", 0, hasBalance)
}

// removeWithLoss removes a stopped member whatever is lost, and waits until its slots have new owners.
func removeWithLoss(t *testing.T, admin ringdv1.AdminClient, name string) {
	removal := []*ringdv1.MemberChange{{Member: name, Action: ringdv1.MemberChange_REMOVE}}
	wait.For(t, "the removal to be staged", func(ctx context.Context) error {
		_, err := admin.StageChange(ctx, &ringdv1.StageChangeRequest{Changes: removal})
		return err
	})
	wait.For(t, "the removal to end", func(ctx context.Context) error {
		status, err := admin.Status(ctx, &ringdv1.StatusRequest{})
		if err != nil || len(status.Members) == 2 {
			return err
		}
		_, err = admin.Commit(ctx, &ringdv1.CommitRequest{Epoch: status.Epoch, AcceptDataLoss: true})
		return errors.Join(err, errors.New("the member is still listed"))
	})
}
