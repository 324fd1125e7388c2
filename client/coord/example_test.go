package coord_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
)

func ExampleLock() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	locks := c.BucketType("locks")
	if err := locks.CreateStrict(ctx); err != nil { // or: ringctl bucket-type create locks --strict
		log.Fatal(err)
	}

	lock, err := coord.NewLock(ctx, locks.Bucket("locks"), "migrate", coord.DefaultTTL)
	if err != nil {
		log.Fatal(err)
	}
	lease, err := lock.Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	// Do the work under lease.Context(), and send lease.Token() with each request to the protected resource.
	_, err = lock.TryLock(lease.Context())
	fmt.Println("others are locked out:", errors.Is(err, coord.ErrLocked))

	if err := lease.Unlock(ctx); err != nil {
		log.Fatal(err) // with ErrLost, the work may have overlapped with that of the next holder
	}
	// Output: others are locked out: true
}

func ExampleElection() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	election, err := coord.NewElection(ctx, c.BucketType("locks").Bucket("elections"), "scheduler", coord.DefaultTTL)
	if err != nil {
		log.Fatal(err)
	}
	leadership, err := election.Campaign(ctx, "10.0.0.7:8080")
	if err != nil {
		log.Fatal(err)
	}
	defer leadership.Resign(ctx)
	// Lead until leadership.Done() is closed. Meanwhile, any process can follow who leads:
	for leader, err := range election.Observe(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		if leader.Token != 0 {
			fmt.Println("the leader is at", leader.Value)
			break
		}
	}
	// Output: the leader is at 10.0.0.7:8080
}

func ExampleNames() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	names, err := coord.NewNames(ctx, c.BucketType("locks").Bucket("user-names"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(names.Claim(ctx, "alice", "account 17"))
	fmt.Println(names.Claim(ctx, "alice", "account 42"))
	fmt.Println(names.Owner(ctx, "alice"))
	// Output:
	// <nil>
	// "alice": the name is taken
	// account 17 <nil>
}

func ExampleCounter() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	invoices, err := coord.NewCounter(ctx, c.BucketType("locks").Bucket("counters"), "invoices")
	if err != nil {
		log.Fatal(err)
	}
	for range 2 {
		number, err := invoices.Next(ctx)
		if err != nil {
			log.Fatal(err) // or call Next again: it returns the number that this call may have taken
		}
		fmt.Println("invoice", number)
	}
	// Output:
	// invoice 1
	// invoice 2
}
