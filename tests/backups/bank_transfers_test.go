//go:build nightly

package backups

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	accounts       = 24
	openingBalance = 1_000_000
	total          = accounts * openingBalance
	// amountMax is so large that the errors of two split transfers don't cancel out. Balances may be negative.
	amountMax = 100_000
	// transferEvery is the pace of each bank at each member.
	transferEvery = 100 * time.Millisecond
	// One transfer in burstEvery is replaced by burstTransfers concurrent ones.
	burstEvery, burstTransfers = 5, 5
)

// bank is a set of accounts whose total no transfer changes, whether it succeeds or fails.
type bank struct {
	name      string
	transfer  func(at proctest.Endpoints, from, to, amount int) error
	balance   func(at proctest.Endpoints, account int) (int, error)
	transfers atomic.Int64 // that were acknowledged; a burst counts once
	// sharedMetric counts the transfers that a member has answered in batches.
	sharedMetric string
}

// accountTypes share the accounts of the bank over HTTP.
var accountTypes = []string{"checking", "savings"}

func openBanks(c *cluster) []*bank {
	for _, name := range accountTypes {
		c.administer("bucket-type", "create", name, "--strict")
		c.awaitType(name)
	}
	at := c.Members[0].At
	for n := range accounts {
		c.must(callHTTP(at, "transactions", object{"operations": []object{putBalance(n, openingBalance)}}, nil))
		open := command{"HSET", redisAccount(n), "balance", fmt.Sprint(openingBalance)}
		if n%8 == 0 { // a large key
			for field := range 5 {
				open = append(open, fmt.Sprint(field), padding(8000))
			}
		}
		_, err := callRedis(at, "0", open)
		c.must(err)
	}
	return []*bank{
		{name: "HTTP", transfer: transferByHTTP, balance: balanceByHTTP, sharedMetric: "ringd_transaction_shared_reads_total"},
		{name: "Redis", transfer: transferByRedis, balance: balanceByRedis, sharedMetric: "ringd_redis_shared_commits_total"},
	}
}

// keepTransferring at times makes a burst of transfers out of one account, which then form a batch.
func (b *bank) keepTransferring(ctx context.Context, at proctest.Endpoints) {
	for ctx.Err() == nil {
		<-time.After(rand.N(2 * transferEvery))
		order := rand.Perm(accounts)
		payees := order[1:2]
		if rand.IntN(burstEvery) == 0 {
			payees = order[1:][:burstTransfers]
		}
		var running sync.WaitGroup
		var isAcknowledged atomic.Bool
		for _, to := range payees {
			running.Go(func() {
				if b.transfer(at, order[0], to, 1+rand.IntN(amountMax)) == nil {
					isAcknowledged.Store(true)
				}
			})
		}
		running.Wait()
		if isAcknowledged.Load() {
			b.transfers.Add(1)
		}
	}
}

// awaitTransfers waits until a transfer is acknowledged that has begun after the call.
func (b *bank) awaitTransfers(t *testing.T) {
	t.Helper()
	begun := b.transfers.Load() + members
	wait.Until(t, b.name+" has made transfers", func() bool { return b.transfers.Load() > begun })
}

// read returns all balances of a cluster in which no transfer runs.
func (b *bank) read(c *cluster) []int {
	balances := make([]int, accounts)
	for n := range balances {
		wait.For(c.t, fmt.Sprint(b.name, " to read account ", n), func(context.Context) (err error) {
			balances[n], err = b.balance(c.Members[0].At, n)
			return err
		})
	}
	return balances
}

func httpAccount(n int) object {
	return object{"type": accountTypes[n%len(accountTypes)], "bucket": "accounts", "key": fmt.Sprint(n)}
}

func withBalance(n, balance int) object {
	account := httpAccount(n)
	account["value"] = fmt.Sprint(balance)
	return account
}

func putBalance(n, balance int) object { return object{"put": withBalance(n, balance)} }

func balanceByHTTP(at proctest.Endpoints, n int) (balance int, _ error) {
	account := httpAccount(n)
	err := callHTTP(at, fmt.Sprintf("types/%s/buckets/%s/keys/%s", account["type"], account["bucket"], account["key"]), nil, &balance)
	return balance, err
}

// transferByHTTP requires the version of one account, and the value of the other.
func transferByHTTP(at proctest.Endpoints, from, to, amount int) error {
	var read struct {
		Results []struct{ Value, Version string }
	}
	gets := []object{{"get": httpAccount(from)}, {"get": httpAccount(to)}}
	if err := callHTTP(at, "transactions", object{"operations": gets}, &read); err != nil {
		return err
	}
	debited, errFrom := strconv.Atoi(read.Results[0].Value)
	credited, errTo := strconv.Atoi(read.Results[1].Value)
	if err := errors.Join(errFrom, errTo); err != nil {
		return err
	}
	unchanged := httpAccount(from)
	unchanged["version"] = read.Results[0].Version
	return callHTTP(at, "transactions", object{
		"conditions": []object{unchanged, withBalance(to, credited)},
		"operations": []object{putBalance(from, debited-amount), putBalance(to, credited+amount)},
	}, nil)
}

// redisAccount returns the name of a hash. The first six share two tags.
func redisAccount(n int) string {
	if n < 6 {
		return fmt.Sprintf("{branch%d}account%d", n/3, n)
	}
	return fmt.Sprint("account", n)
}

func balanceByRedis(at proctest.Endpoints, n int) (int, error) {
	replies, err := callRedis(at, "0", command{"HGET", redisAccount(n), "balance"})
	if err != nil {
		return 0, err
	}
	if len(replies[0]) == 0 {
		return 0, errNotFound
	}
	return strconv.Atoi(replies[0][0])
}

const transferScript = `for i, key in ipairs(KEYS) do redis.call('HINCRBY', key, 'balance', ARGV[i]) end`

// transferByRedis uses MULTI, and at times a script.
func transferByRedis(at proctest.Endpoints, from, to, amount int) error {
	debit, credit := fmt.Sprint(-amount), fmt.Sprint(amount)
	commands := multi(command{"HINCRBY", redisAccount(from), "balance", debit}, command{"HINCRBY", redisAccount(to), "balance", credit})
	if rand.IntN(4) == 0 {
		commands = []command{{"EVAL", transferScript, "2", redisAccount(from), redisAccount(to), debit, credit}}
	}
	_, err := callRedis(at, "0", commands...)
	return err
}
