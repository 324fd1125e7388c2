package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/service"
)

// accounts checks that strict entities keep their states, and that their timers fire when they are due, and only then.
type accounts struct{ *place }

// account is the state of an entity of the program shop.
type account struct {
	Balance int
	Fired   map[string]int
}

const openingBalance = 100

// keptAccounts has enough keys that each member runs some.
var keptAccounts = []string{kept, "a", "b", "c", "d", "e"}

func useAccounts(p *place) usage { return accounts{p} }

func (a accounts) call(ctx context.Context, key, method string, amount int) (int, error) {
	return service.NewMethod[int, int](a.name(), method).Call(ctx, a.w.app, key, amount)
}

// stored reads an entity's state without calling the entity, because a call might mend its timers.
func (a accounts) stored(ctx context.Context, key string) (account, error) {
	o, err := a.bucketAs(a.w.admin).Get(ctx, key)
	if err != nil {
		return account{}, err
	}
	state, _, err := service.DecodeState[account](o.Siblings[0].Value)
	return state, err
}

func (a accounts) store(ctx context.Context) error {
	for _, key := range append(slices.Clone(keptAccounts), used) {
		if _, err := a.call(ctx, key, "open", openingBalance); err != nil {
			return err
		}
	}
	return nil
}

func (a accounts) check(ctx context.Context) error {
	fired := map[string]int{}
	for _, key := range keptAccounts {
		state, err := a.stored(ctx, key)
		if err = errors.Join(err, same("the balance", state.Balance, openingBalance)); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		fired[key] = state.Fired["often"]
	}
	for _, key := range keptAccounts {
		var state account
		err := wait.Poll(ctx, askEvery, func() (err error) {
			// The second firing shows that the first one has set the timer again.
			if state, err = a.stored(ctx, key); err == nil && state.Fired["often"] < fired[key]+2 {
				err = errors.New("the repeating timer does not fire")
			}
			return err
		})
		if err = errors.Join(err, same("firings of a timer that is not due", state.Fired["later"], 0)); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	before, err := a.stored(ctx, used)
	if err != nil {
		return err
	}
	after, err := a.call(ctx, used, "book", 5)
	return errors.Join(err, same("the balance after a booking", after, before.Balance+5))
}

func (a accounts) look(ctx context.Context) (err error) {
	for _, key := range keptAccounts {
		_, failure := service.NewMethod[int, int](a.name(), "book").Call(ctx, a.w.app, key, 0)
		err = errors.Join(err, failure)
	}
	return err
}

func (a accounts) spoil(ctx context.Context) error {
	_, booking := a.call(ctx, keptAccounts[0], "book", -30)
	_, closing := a.call(ctx, keptAccounts[1], "close", 0)
	return errors.Join(booking, closing)
}

// carts checks that merging entities keep their states.
type carts struct{ *place }

func useCarts(p *place) usage { return carts{p} }

// add repeats a call whose outcome is unknown, which the client does not do for a merging entity.
func (c carts) add(ctx context.Context, key string, items ...string) ([]string, error) {
	for {
		all, err := service.NewMethod[[]string, []string](c.name(), "add").Call(ctx, c.w.app, key, items)
		if !errors.Is(err, client.ErrUnknown) || ctx.Err() != nil {
			return all, err
		}
	}
}

func (c carts) store(ctx context.Context) error {
	_, err := c.add(ctx, kept, "eggs", "milk")
	return err
}

// check is patient, because a merging entity may answer from a copy that is a second old.
func (c carts) check(ctx context.Context) error {
	item := rand.Text()
	if _, err := c.add(ctx, used, item); err != nil {
		return err
	}
	return wait.Poll(ctx, askEvery, func() error {
		stored, err := c.bucketAs(c.w.admin).Map(used).Value(ctx)
		if err != nil {
			return err
		}
		items, err := c.add(ctx, kept)
		return errors.Join(err, same("the items", items, []string{"eggs", "milk"}), same("the new item is stored", slices.Contains(stored.Sets["items"], item), true))
	})
}

func (c carts) look(ctx context.Context) error {
	_, err := c.add(ctx, kept)
	return err
}

func (c carts) spoil(ctx context.Context) error {
	_, err := c.add(ctx, kept, "mistake")
	return err
}
