package service_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

// startMember starts a cluster of one member in a temporary directory, and returns its client.
func startMember(ctx context.Context, services ...ringd.Service) (c *client.Client, stop func()) {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	one, err := devcluster.Start(ctx, devcluster.Config{Dir: dir, Members: devcluster.Alike(1, services...)})
	if err != nil {
		log.Fatal(err)
	}
	return one.Member("m1").Client(), func() {
		if err := errors.Join(one.Close(), os.RemoveAll(dir)); err != nil {
			log.Fatal(err)
		}
	}
}

// Each wallet is an entity. A payment is sent twice and counts once, a payment that fails changes nothing, and a coverage
// call adds up all wallets.
func Example() {
	type wallet struct{ Cents int }
	errTooLittle := &client.CallError{Code: "too-little", Message: "the wallet has too little money"}

	wallets := service.Strict[wallet]("wallets", service.Options{})
	book := service.Handle(wallets, "book", func(_ context.Context, e *service.Entity[wallet], cents int) (int, error) {
		if e.State.Cents += cents; e.State.Cents < 0 {
			return 0, errTooLittle
		}
		return e.State.Cents, nil
	})
	total := service.HandleAll(wallets, "total", func(ctx context.Context, p *service.Partition[wallet], _ struct{}) (sum int, err error) {
		err = p.Each(ctx, func(_ string, w *wallet) error {
			sum += w.Cents
			return nil
		})
		return sum, err
	}, func(a, b int) int { return a + b })

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c, stop := startMember(ctx, wallets)
	defer stop()

	payment := client.WithRequestID(client.NewRequestID())
	fmt.Println(book.Call(ctx, c, "ada", 500, payment))
	fmt.Println(book.Call(ctx, c, "ada", 500, payment))
	fmt.Println(book.Call(ctx, c, "bob", 70))
	_, err := book.Call(ctx, c, "bob", -100)
	fmt.Println(errors.Is(err, errTooLittle))
	fmt.Println(total.Call(ctx, c, struct{}{}))
	// Output:
	// 500 <nil>
	// 500 <nil>
	// 70 <nil>
	// true
	// 570 <nil>
}

// A shopping list can be edited on both sides of a cut network. The additions of both sides stay.
func ExampleMerging() {
	lists := service.Merging("lists", service.Options{})
	add := service.Handle(lists, "add", func(_ context.Context, e *service.Entity[service.Map], item string) ([]string, error) {
		e.State.Add("items", item)
		return e.State.Set("items"), nil
	})

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c, stop := startMember(ctx, lists)
	defer stop()

	fmt.Println(add.Call(ctx, c, "ada", "tea"))
	fmt.Println(add.Call(ctx, c, "ada", "jam"))
	// Output:
	// [tea] <nil>
	// [jam tea] <nil>
}

// A seat is reserved for a short time. Its timer frees it.
func ExampleService_OnTimer() {
	type seat struct{ Holder string }
	seats := service.Strict[seat]("seats", service.Options{})
	reserve := service.Handle(seats, "reserve", func(_ context.Context, e *service.Entity[seat], name string) (holder string, _ error) {
		if e.State.Holder == "" {
			e.State.Holder = name
			e.SetTimer("free", e.Now().Add(100*time.Millisecond))
		}
		return e.State.Holder, nil
	})
	seats.OnTimer(func(_ context.Context, e *service.Entity[seat], _ string) error {
		e.Delete()
		return nil
	})

	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c, stop := startMember(ctx, seats)
	defer stop()

	holder, err := reserve.Call(ctx, c, "12A", "ada")
	fmt.Println(holder, err)
	for ; holder == "ada" && err == nil; time.Sleep(20 * time.Millisecond) {
		holder, err = reserve.Call(ctx, c, "12A", "bob")
	}
	fmt.Println(holder, err)
	// Output:
	// ada <nil>
	// bob <nil>
}
