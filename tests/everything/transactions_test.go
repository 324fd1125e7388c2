package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

// transactions checks transfers, refusals and retries.
type transactions struct{ values }

func useTransactions(p *place) usage { return transactions{values{p}} }

// The balances of payer and payee add up to 0.
const payer, payee = "payer", "payee"

func (x transactions) store(ctx context.Context) error {
	return errors.Join(x.put(ctx, kept, "open"), x.put(ctx, payer, "0"), x.put(ctx, payee, "0"))
}

func (x transactions) look(ctx context.Context) error {
	_, err := x.w.app.Transact(ctx, client.Transaction{Then: []client.Operation{x.bucket().GetOp(kept), x.bucket().GetOp(payer)}})
	return err
}

func (x transactions) check(ctx context.Context) error {
	if _, err := x.has(ctx, kept, "open"); err != nil {
		return err
	}
	// Members learn only after a moment that the last of them is upgraded.
	if err := wait.Poll(ctx, askEvery, func() error { return x.look(ctx) }); err != nil {
		return err
	}
	return errors.Join(x.checkTransfer(ctx), x.checkConditions(ctx), x.checkRetry(ctx))
}

func (x transactions) checkTransfer(ctx context.Context) error {
	var balance int
	err := x.w.app.RunTransaction(ctx, func(tx *client.Tx) error {
		from, errFrom := tx.Get(x.bucket(), payer)
		to, errTo := tx.Get(x.bucket(), payee)
		if err := errors.Join(errFrom, errTo); err != nil {
			return err
		}
		balance, _ = strconv.Atoi(string(to.Siblings[0].Value))
		tx.Put(x.bucket(), payer, fmt.Append(nil, -balance-1))
		tx.Put(x.bucket(), payee, fmt.Append(nil, balance+1))
		return same("the payer's balance", string(from.Siblings[0].Value), -balance)
	})
	if err != nil {
		return err
	}
	_, unpaid := x.has(ctx, payer, fmt.Sprint(-balance-1))
	_, lost := x.has(ctx, payee, fmt.Sprint(balance+1))
	return errors.Join(unpaid, lost)
}

// checkConditions requires a value that the key lacks. The client has to learn the refusal even after a lost answer.
func (x transactions) checkConditions(ctx context.Context) error {
	b := x.bucket()
	conditions := []client.Condition{b.Exists(payer), b.HasValue(kept, []byte("closed"))}
	failing := []int{1}
	if x.w.beganBefore(released.BlobFiles) {
		// Such a release stores no refusal. It can only tell the outcome by a version, here one that no value has had yet.
		conditions = append(conditions, b.HasVersion(kept, math.MaxInt64))
		failing = append(failing, 2)
	}
	_, err := x.w.app.Transact(ctx, client.Transaction{
		If:   conditions,
		Then: []client.Operation{b.DeleteOp(kept), b.DeleteOp(payer)},
	}, client.Deliver(client.ExactlyOnce))
	refusal, ok := errors.AsType[*client.ConditionsError](err)
	if !ok {
		return refused(err, client.ErrPrecondition)
	}
	_, lost := x.has(ctx, kept, "open")
	return errors.Join(same("the failed conditions", refusal.Failed, failing), lost)
}

// checkRetry sends a transaction again after one of its keys has changed.
func (x transactions) checkRetry(ctx context.Context) error {
	b, order, item := x.bucket(), rand.Text(), rand.Text()
	t := client.Transaction{Then: []client.Operation{b.PutOp(order, []byte("placed")), b.PutOp(item, []byte("reserved"))}}
	id := client.WithRequestID(client.NewRequestID())
	_, errFirst := x.w.app.Transact(ctx, t, once, id)
	errLater := x.put(ctx, order, "shipped")
	again, errAgain := x.w.app.Transact(ctx, t, once, id)
	_, undone := x.has(ctx, order, "shipped")
	_, lost := x.has(ctx, item, "reserved")
	return errors.Join(errFirst, errLater, errAgain, undone, lost, same("the retry is a replay", again.Replayed, true))
}
