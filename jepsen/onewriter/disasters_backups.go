package onewriter

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

const (
	// bankType is the strict bucket type in which transactions move money between accounts.
	bankType       = "bank"
	bankAccounts   = 64
	openingBalance = 100
	// papersBytes pads each account, so that a backup of the bank is much larger than a pipe's buffer.
	papersBytes = 32 << 10
	// tellers is the number of concurrent transfers, and tellerPause the time between those of one teller.
	tellers     = 2
	tellerPause = 10 * time.Millisecond
	// stallAfterBytes is how much of a backup the operator's pipe takes before it stalls.
	stallAfterBytes = bankAccounts * papersBytes / 4
)

// backUpDuringMoves makes a backup into a pipe that stalls, which stands for a large cluster. Meanwhile clients
// transfer money, and a member hands its partitions to a new one. The backup may fail. But if it exits with 0,
// its balances have to add up.
func (r *disasterRun) backUpDuringMoves(ctx context.Context) error {
	if err := r.ensureType(ctx, bankType, "--strict"); err != nil {
		return err
	}
	// The other actions may lose transfers in part, so each backup gets a new bank.
	r.serial++
	bank := fmt.Sprint("bank-", r.serial)
	members := r.shuffled()
	teller, err := client.Dial(ctx, members[0].Addr(), members[1].Addr())
	if err != nil {
		return err
	}
	defer teller.Close()
	accounts := teller.BucketType(bankType).Bucket(bank)
	if err := openAccounts(ctx, accounts); err != nil {
		return err
	}
	meanwhile := []func(context.Context) error{
		func(ctx context.Context) error { return r.handOver(ctx, members[2]) },
		r.sometimes(40, func(ctx context.Context) error { return r.restart(ctx, r.shuffled()[:1+r.rng.IntN(2)]) }),
	}
	stop := r.keepTransferring(ctx, teller, accounts)
	file, err := r.backUpSlowly(ctx, members[0].Addr(), meanwhile)
	stop()
	if err != nil {
		return err
	}
	if file != "" {
		if err := r.checkBank(ctx, file, bank); err != nil {
			return err
		}
	}
	_, err = r.insist(ctx, "bucket-type", "delete", bankType, "--yes")
	return err
}

func accountName(i int) string { return fmt.Sprint("account-", i) }

// accountValue returns the balance, followed by papers that can't be compressed.
func accountValue(balance int) []byte {
	papers := make([]byte, papersBytes)
	_, _ = rand.Read(papers) // this never returns an error
	return append(fmt.Appendf(nil, "%d ", balance), papers...)
}

func openAccounts(ctx context.Context, accounts *client.Bucket) error {
	for i := range bankAccounts {
		err := await(ctx, "a new account", func(ctx context.Context) error {
			_, err := accounts.Put(ctx, accountName(i), accountValue(openingBalance))
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// readAccount returns an account's balance and version.
func readAccount(ctx context.Context, accounts *client.Bucket, i int) (balance int, version uint64, _ error) {
	found, err := accounts.Get(ctx, accountName(i))
	if err != nil {
		return 0, 0, err
	}
	if len(found.Siblings) != 1 {
		return 0, 0, fmt.Errorf("%s has %d values", accountName(i), len(found.Siblings))
	}
	digits, _, _ := bytes.Cut(found.Siblings[0].Value, []byte(" "))
	balance, err = strconv.Atoi(string(digits))
	return balance, found.Version, err
}

// keepTransferring moves money between random accounts, until stop is called.
func (r *disasterRun) keepTransferring(ctx context.Context, c *client.Client, accounts *client.Bucket) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	for range tellers {
		rng := mathrand.New(mathrand.NewPCG(r.rng.Uint64(), 0))
		all.Go(func() {
			for ; ctx.Err() == nil; sleep(ctx, tellerPause) {
				order := rng.Perm(bankAccounts)
				_ = transfer(ctx, c, accounts, order[0], order[1], 1+rng.IntN(50)) // any outcome keeps the total
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
	}
}

func transfer(ctx context.Context, c *client.Client, accounts *client.Bucket, from, to, amount int) error {
	var t client.Transaction
	for i, change := range map[int]int{from: -amount, to: amount} {
		balance, version, err := readAccount(ctx, accounts, i)
		if err != nil {
			return err
		}
		t.If = append(t.If, accounts.HasVersion(accountName(i), version))
		t.Then = append(t.Then, accounts.PutOp(accountName(i), accountValue(balance+change)))
	}
	_, err := c.Transact(ctx, t)
	return err
}

// backUpSlowly takes the given steps in the middle of a backup. It returns the backup's file, or "" if ringctl
// has not exited with 0.
func (r *disasterRun) backUpSlowly(
	ctx context.Context, addr string, meanwhile []func(context.Context) error,
) (file string, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var said, backup bytes.Buffer
	cmd := r.production.CtlAt(addr).Command(ctx, "backup", "-", "-q", "--workers", "1")
	cmd.Stderr = &said
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	_, _ = io.CopyN(&backup, pipe, stallAfterBytes) // a backup that has failed is shorter
	if err = inOrder(ctx, meanwhile...); err == nil {
		_, err = io.Copy(&backup, pipe)
	}
	if err != nil {
		cancel()
	}
	outcome := cmd.Wait()
	r.recordEvent(nil, "a backup during moves: %s: %s", outcomeText("ok", outcome), strings.TrimSpace(said.String()))
	if err != nil || outcome != nil {
		r.report.increment(r.report.Actions, "a backup during moves fails")
		return "", err
	}
	file = r.newDir("backup")
	return file, os.WriteFile(file, backup.Bytes(), 0o600)
}

// handOver replaces a running member, which moves its partitions to the new one.
func (r *disasterRun) handOver(ctx context.Context, old *cluster.Member) error {
	added, err := r.production.Add(ctx)
	if err != nil {
		return err
	}
	if _, err := r.insist(ctx, "replace", old.Name, added.Name); err != nil {
		return err
	}
	old.Gone()
	if _, err := r.insist(ctx, "commit", "--yes", "--wait", "--every", "300ms"); err != nil {
		return err
	}
	old.Kill()
	return r.awaitMembers(ctx)
}

// checkBank restores a bank from a backup that has exited with 0, and adds up its balances.
func (r *disasterRun) checkBank(ctx context.Context, file, bank string) error {
	r.report.increment(r.report.Promises, "a backup that exits with 0 has whole transactions")
	into := bank + "-restored"
	if _, err := r.insist(ctx, "restore", "-q", file, "--bucket-type", bankType, "--bucket", bank, "--into", into); err != nil {
		return err
	}
	restored := r.production.Client.BucketType(bankType).Bucket(into)
	total := 0
	for i := range bankAccounts {
		err := await(ctx, "a restored account", func(ctx context.Context) error {
			balance, _, err := readAccount(ctx, restored, i)
			total += balance
			return err
		})
		if err != nil {
			return err
		}
	}
	if want := bankAccounts * openingBalance; total != want {
		r.fail(nil, "a backup exits with 0, and has a part of a transaction",
			fmt.Sprintf("the restored balances add up to %d instead of %d", total, want))
	}
	return nil
}
