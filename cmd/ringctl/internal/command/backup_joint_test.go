package command

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// The bank's accounts are in the bucket "bank" of the type "twins". Their balances add up to 0.
const bankAccounts = 24

// keepTransferring moves money between random accounts, until stop is called.
func (w *twins) keepTransferring() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	b := w.client.BucketType("twins").Bucket("bank")
	add := func(account, amount int) client.Operation {
		return b.JSONPatchOp(strconv.Itoa(account), fmt.Appendf(nil, `[{"op":"increment","path":"","value":%d}]`, amount))
	}
	var tellers sync.WaitGroup
	for range 3 {
		tellers.Go(func() {
			for ctx.Err() == nil {
				accounts, amount := rand.Perm(bankAccounts), 1+rand.IntN(1000)
				transfer := client.Transaction{Then: []client.Operation{add(accounts[0], -amount), add(accounts[1], amount)}}
				_, _ = w.client.Transact(context.WithoutCancel(ctx), transfer) // any outcome keeps the sum
			}
		})
	}
	return func() {
		cancel()
		tellers.Wait()
	}
}

// wantSum restores the bank from a backup, and adds up its balances.
func (w *twins) wantSum(what string, place []string) {
	w.t.Helper()
	into := fmt.Sprint("bank", w.restores)
	w.ok(append([]string{"restore", "--bucket-type", "twins", "--bucket", "bank", "--into", into}, place...)...)
	sum := 0
	for account := range bankAccounts {
		balance, err := strconv.Atoi(strings.TrimSpace(w.ok("get", "--bucket-type", "twins", into, strconv.Itoa(account))))
		must(err)
		sum += balance
	}
	if sum != 0 {
		w.t.Errorf("the balances in %s add up to %d", what, sum)
	}
}

// The test is not parallel, because transactions have to end within a hold.
func TestBackupsKeepJointWritesWhole(t *testing.T) {
	w := startTwins(t, 3)
	metric := func(name string) int { return clustertest.Metric(t, w.members, name, "m1", "m2", "m3") }
	awaitJoints := func() {
		before := metric("ringd_transaction_joint_total")
		wait.Until(t, "joint writes commit", func() bool { return metric("ringd_transaction_joint_total") > before+10 })
	}
	for account := range bankAccounts {
		w.ok("put", "--bucket-type", "twins", "bank", strconv.Itoa(account), "0")
	}
	check := func(what string, backUp func() (place []string)) []string {
		place := w.wantWhole(what, func() []string {
			defer w.keepTransferring()()
			awaitJoints()
			return backUp()
		})
		w.wantSum(what, place)
		return place
	}

	dir := check("a backup with joint writes between its pages", func() []string {
		return []string{w.backUp(func(string) {
			w.writeBoth()
			awaitJoints()
		})}
	})[0]
	check("a manual backup of changes", func() []string {
		defer w.keepWriting()()
		w.ok("backup", dir)
		return []string{dir}
	})
	check("a streamed backup", func() []string {
		defer w.keepWriting()()
		code, said, backup := w.backUpToPipe(awaitJoints)
		if code != exit.OK {
			t.Fatal(said)
		}
		return []string{w.dirWith("000001-full.ringbackup", backup)}
	})
	for _, kind := range []string{"a scheduled full backup", "a scheduled backup of changes"} {
		check(kind, func() []string {
			defer w.keepWriting()()
			w.ok("backup", "now")
			return w.vault
		})
	}
	wait.Until(t, "no key is held", func() bool { return metric("ringd_vnode_holds") == 0 })
}

// A backup does not pause transactions on a single key, so they must not keep it from ending.
func TestBackupEndsBesideTransactionsOnOneKey(t *testing.T) {
	w := startTwins(t, 3)
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i := range 4 {
		put := client.Transaction{Then: []client.Operation{w.client.BucketType("twins").Bucket("single").PutOp(strconv.Itoa(i), nil)}}
		writers.Go(func() {
			for ctx.Err() == nil {
				_, _ = w.client.Transact(context.WithoutCancel(ctx), put)
			}
		})
	}
	wait.Until(t, "joint writes commit", func() bool {
		return clustertest.Metric(t, w.members, "ringd_transaction_joint_total", "m1", "m2", "m3") > 10
	})
	w.ok("backup", t.TempDir())
}
