package workload

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// kindAudit reads all accounts of a bank at once. Its Values are their balances.
const kindAudit = "audit"

// Money moves only within a bank. Each account is a key without a tag, and begins at 0.
const banks, accountsPerBank = 6, 4

// transferScript writes balances that it has computed, so a lost update changes the sum.
const transferScript = `local from, to = redis.call('GET', KEYS[1]) or 0, redis.call('GET', KEYS[2]) or 0 ` +
	`redis.call('SET', KEYS[1], from - ARGV[1]) redis.call('SET', KEYS[2], to + ARGV[1]) return redis.call('INCR', KEYS[3])`

// redisBank has clients move money between accounts. Each transfer also increments a counter of its
// client, which shows whether a whole transfer was lost or repeated.
type redisBank struct{ redisWorkloadBase }

func (redisBank) Name() string { return "redis-bank" }

func (redisBank) Property() string {
	return "through the Redis port: transfers by MULTI, WATCH and Lua keep the sum of the accounts, and each acknowledged one happens once"
}

func (redisBank) Run(ctx context.Context, s *Session) {
	c := newRedisClient(s)
	defer c.close()
	for ctx.Err() == nil {
		bank := s.Rand.IntN(banks)
		if number, isCrowded := s.crowd(); isCrowded {
			bank = number % banks
		}
		c.visit(ctx, func() history.Op {
			if s.Rand.IntN(4) == 0 {
				return c.audit(ctx, bank, false)
			}
			return c.transfer(ctx, bank)
		})
	}
}

func (w redisBank) Final(ctx context.Context, s *Session) error {
	c := newRedisClient(s)
	defer c.close()
	for bank := range banks {
		if err := untilAnswered(ctx, func() history.Op { return c.audit(ctx, bank, true) }); err != nil {
			return err
		}
	}
	return w.redisWorkloadBase.Final(ctx, s)
}

// accountsOf returns the accounts of a bank in a random order.
func (c *redisClient) accountsOf(bank int) (keys []string) {
	for _, i := range c.Rand.Perm(accountsPerBank) {
		keys = append(keys, fmt.Sprintf("account-%d-%d", bank, i))
	}
	return keys
}

func (c *redisClient) audit(ctx context.Context, bank int, isFinal bool) history.Op {
	return c.do(ctx, history.Op{Kind: kindAudit, Key: fmt.Sprint("bank-", bank), Final: isFinal},
		func(conn *redisConn, op *history.Op) (err error) {
			op.Values, err = conn.send("MULTI\nMGET %s\nEXEC", strings.Join(c.accountsOf(bank), " "))
			return err
		})
}

func (c *redisClient) transfer(ctx context.Context, bank int) history.Op {
	accounts := c.accountsOf(bank)
	t := transfer{accounts[0], accounts[1], 1 + c.Rand.IntN(100), fmt.Sprint("transfers-", c.Client)}
	way := transferWays[c.Rand.IntN(len(transferWays))]
	op := history.Op{
		Kind:  kindIncrement,
		Key:   t.counter,
		Write: true,
		Level: way.name,
		Value: fmt.Sprintf("%d from %s to %s", t.amount, t.from, t.to),
	}
	return c.do(ctx, op, func(conn *redisConn, op *history.Op) (err error) {
		op.Version, err = lastNumber(way.send(t, conn))
		return err
	})
}

// transfer moves an amount, and increments a counter.
type transfer struct {
	from, to string
	amount   int
	counter  string
}

var transferWays = []struct {
	name string
	send func(transfer, *redisConn) ([]string, error)
}{{"MULTI", transfer.byMulti}, {"WATCH", transfer.byWatch}, {"Lua", transfer.byScript}}

func (t transfer) byMulti(conn *redisConn) ([]string, error) {
	return conn.send("MULTI\nDECRBY %s %d\nINCRBY %s %d\nINCR %s\nEXEC", t.from, t.amount, t.to, t.amount, t.counter)
}

func (t transfer) byScript(conn *redisConn) ([]string, error) {
	return conn.send("EVAL %q 3 %s %s %s %d", transferScript, t.from, t.to, t.counter, t.amount)
}

func (t transfer) byWatch(conn *redisConn) ([]string, error) {
	balances, err := conn.send("WATCH %s %s\nMGET %[1]s %[2]s", t.from, t.to)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoEffect, err)
	}
	return conn.send("MULTI\nSET %s %d\nSET %s %d\nINCR %s\nEXEC",
		t.from, balanceOf(balances[0])-t.amount, t.to, balanceOf(balances[1])+t.amount, t.counter)
}

// balanceOf returns 0 for an account that was never written.
func balanceOf(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
