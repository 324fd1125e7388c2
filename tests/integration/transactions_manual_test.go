package integration

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
)

// testManual runs the Go function of docs/transactions.md. tests/e2e runs the page's commands.
func (b bank) testManual(t *testing.T) {
	page := need(os.ReadFile("../../docs/transactions.md"))(t)
	function := string(regexp.MustCompile("(?s)```go\n(.*?)```").FindSubmatch(page)[1])
	accounts := b.BucketType("bank").Bucket("accounts")
	need(accounts.Put(t.Context(), "alice", []byte("70")))(t)
	need(accounts.Put(t.Context(), "bob", []byte("30")))(t)

	if !strings.Contains(string(need(os.ReadFile("transactions_manual_test.go"))(t)), function) {
		t.Error("the page has another function than this file")
	}
	wantError(t, transfer(t.Context(), b.Client, accounts, "alice", "bob", 70), nil, "")
	if transfer(t.Context(), b.Client, accounts, "alice", "bob", 1) == nil {
		t.Error("an empty account has paid")
	}
	wantValue(t, accounts, "alice", "0")
	wantValue(t, accounts, "bob", "100")
}

func transfer(ctx context.Context, c *client.Client, accounts *client.Bucket, from, to string, amount int) error {
	return c.RunTransaction(ctx, func(tx *client.Tx) error {
		found, err := tx.GetAll(accounts, from, to)
		if err != nil {
			return err
		}
		var balances [2]int
		for i, account := range found {
			value, err := account.Value()
			if err != nil {
				return err
			}
			if balances[i], err = strconv.Atoi(string(value)); err != nil {
				return err
			}
		}
		if from == to || amount <= 0 || balances[0] < amount {
			return errors.New("the transfer is not possible")
		}
		tx.Put(accounts, from, []byte(strconv.Itoa(balances[0]-amount)))
		tx.Put(accounts, to, []byte(strconv.Itoa(balances[1]+amount)))
		return nil
	})
}
