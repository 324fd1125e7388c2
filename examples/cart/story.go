package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

func startCluster(ctx context.Context, dir string) (*devcluster.Cluster, error) {
	return devcluster.Start(ctx, devcluster.Config{Dir: dir, Members: devcluster.Alike(4, carts, orders)})
}

// The keys of the story's two entities.
const customer, checkout = "ada", "ada/checkout-1"

// device is the customer's phone or laptop. Each talks to a member of its own.
type device struct {
	name string
	c    *client.Client
	// itemToAdd is what the device adds to the cart during the network partition, and items is the cart as the device has seen it last.
	itemToAdd string
	items     []string
	// request names one press of the button "Buy", however often the call is sent.
	request client.RequestID
}

// buy tries to place the order.
func (d *device) buy(ctx context.Context) (orderResult, error) {
	return placeOrder.Call(ctx, d.c, checkout, d.items, client.WithRequestID(d.request))
}

// play runs the demonstration, and describes each step on out.
func play(ctx context.Context, cluster *devcluster.Cluster, out io.Writer) (err error) {
	phone := &device{name: "phone", c: cluster.Member("m1").Client(), itemToAdd: "tea"}
	laptop := &device{name: "laptop", c: cluster.Member("m3").Client(), itemToAdd: "bread"}
	devices := []*device{phone, laptop}

	fmt.Fprintln(out, "\nAda fills her cart.")
	for _, item := range []string{"apples", "milk"} {
		phone.items, err = addItem.Call(ctx, phone.c, customer, item)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "  the phone adds %s: %v\n", item, phone.items)
	}
	// A device can only remove what its side of the network partition knows of, so all owners of the cart need the milk.
	if err := cluster.Repair(ctx); err != nil {
		return err
	}

	fmt.Fprintln(out, "\nThe network is cut. Her phone reaches m1 and m2, her laptop m3 and m4. The cart works on both sides.")
	cluster.Cut("m1", "m2")
	for _, d := range devices {
		err = d.change(ctx, addItem, d.itemToAdd)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "  the %s adds %s: %v\n", d.name, d.itemToAdd, d.items)
	}
	err = laptop.change(ctx, removeItem, "milk")
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "  the laptop removes milk: %v\n", laptop.items)

	fmt.Fprintln(out, "\nShe presses Buy on both devices. The order has three owners, so only one side has a majority.")
	winner, loser, placed, err := buyOnBothSides(ctx, phone, laptop, out)
	if err != nil {
		return err
	}

	fmt.Fprintln(out, "\nThe network heals, and the carts merge.")
	if err := cluster.Heal(ctx); err != nil {
		return err
	}
	if err := cluster.Repair(ctx); err != nil { // the members would do that by themselves within a minute
		return err
	}
	for _, d := range devices {
		if err := awaitItems(ctx, d, "apples", "bread", "tea"); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "  both devices see %v\n", phone.items)

	fmt.Fprintln(out, "\nShe tries again and again. It stays one order.")
	pressedAgain := *winner
	pressedAgain.request = client.NewRequestID()
	for _, try := range []struct {
		*device
		how string
	}{{winner, "repeats its request"}, {&pressedAgain, "sends a new request"}, {loser, "repeats its refused request"}} {
		r, err := try.buy(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "  the %s %s: %s\n", try.name, try.how, describe(r))
		if r.Order.Code != placed.Code {
			return errors.New("the order was placed twice")
		}
	}
	return nil
}

// buyOnBothSides has both devices try at the same time, until one of them has placed the order.
func buyOnBothSides(ctx context.Context, a, b *device, out io.Writer) (winner, loser *device, placed order, err error) {
	a.request, b.request = client.NewRequestID(), client.NewRequestID()
	devices := [2]*device{a, b}
	for timeout := time.Second; ctx.Err() == nil; timeout *= 2 {
		var results [2]orderResult
		var errs [2]error
		var both sync.WaitGroup
		for i, d := range devices {
			both.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, timeout)
				defer cancel()
				results[i], errs[i] = d.buy(ctx)
			})
		}
		both.Wait()
		switch won := slices.Index(errs[:], nil); {
		case won < 0:
			time.Sleep(100 * time.Millisecond)
		case errs[1-won] == nil:
			return nil, nil, placed, errors.New("both sides have accepted the order")
		default:
			fmt.Fprintf(out, "  the %s: %s\n", devices[won].name, describe(results[won]))
			fmt.Fprintf(out, "  the %s gets an error: %v\n", devices[1-won].name, errs[1-won])
			return devices[won], devices[1-won], results[won].Order, nil
		}
	}
	return nil, nil, placed, context.Cause(ctx)
}

// change adds an item to the cart, or removes one. The client does not resend a call of a merging
// entity whose answer is lost. The device does, because a set does not count its additions.
func (d *device) change(ctx context.Context, how service.Method[string, []string], item string) (err error) {
	for {
		d.items, err = how.Call(ctx, d.c, customer, item)
		if !errors.Is(err, client.ErrUnknown) || ctx.Err() != nil {
			return err
		}
	}
}

// awaitItems waits until a device sees the given items in the cart.
func awaitItems(ctx context.Context, d *device, want ...string) error {
	for !slices.Equal(d.items, want) {
		time.Sleep(100 * time.Millisecond)
		items, err := listItems.Call(ctx, d.c, customer, struct{}{})
		if errors.Is(err, client.ErrUnknown) && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return fmt.Errorf("the %s still sees %v: %w", d.name, d.items, err)
		}
		d.items = items
	}
	return nil
}

func describe(r orderResult) string {
	if r.IsNew {
		return fmt.Sprintf("thank you for order %s of %v", r.Order.Code, r.Order.Items)
	}
	return fmt.Sprintf("order %s was placed before", r.Order.Code)
}
