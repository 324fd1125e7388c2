package integration

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
)

// testManual runs the transfers of docs/transactions.md.
func (b bank) testManual(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the page's commands are for bash")
	}
	page := need(os.ReadFile("../../docs/transactions.md"))(t)
	firstBlock := func(language string) string {
		return string(regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(page)[1])
	}
	script := strings.ReplaceAll(firstBlock("sh"), "127.0.0.1:7602", b.cluster.Member("m1").Endpoints().HTTP)
	shell := exec.CommandContext(t.Context(), "bash", "-ec", script)
	shell.Env = []string{"PATH=" + os.Getenv("PATH")} // without a proxy
	out, err := shell.CombinedOutput()
	t.Logf("%s", out)
	wantError(t, err, nil, "")
	accounts := b.BucketType("bank").Bucket("accounts")
	wantValue(t, accounts, "alice", "70")
	wantValue(t, accounts, "bob", "30")

	if !strings.Contains(string(need(os.ReadFile("transactions_manual_test.go"))(t)), firstBlock("go")) {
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
