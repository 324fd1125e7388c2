package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
)

// deposit is what each of the two accounts begins with.
const deposit = 100

func startCluster(ctx context.Context, dir string) (*devcluster.Cluster, error) {
	return devcluster.Start(ctx, devcluster.Config{Dir: dir, Members: devcluster.Alike(3, accounts)})
}

// play runs the demonstration, and describes each step on out.
func play(ctx context.Context, cluster *devcluster.Cluster, out io.Writer) error {
	c := cluster.Member("m1").Client()
	steps := []struct {
		text string
		do   func() error
	}{
		{"Alice and Bob open accounts.", func() error {
			_, errAlice := open.Call(ctx, c, "alice", deposit)
			_, errBob := open.Call(ctx, c, "bob", deposit)
			return errors.Join(errAlice, errBob)
		}},
		{"Alice pays Bob 10 times 3, while Bob pays her 10 times 1.", func() error { return payEachOther(ctx, c) }},
		{"They do that again, while a member stops.", func() error {
			stopped := make(chan error)
			go func() { stopped <- cluster.Stop("m2") }()
			err := payEachOther(ctx, c)
			return errors.Join(err, <-stopped)
		}},
		{"Alice pays 50 to Carol, who has no account. The money comes back.", func() error {
			_, err := pay.Call(ctx, c, "alice", payment{"carol", 50})
			return err
		}},
	}
	for _, step := range steps {
		fmt.Fprintln(out, step.text)
		if err := step.do(); err != nil {
			return err
		}
		if err := showBalances(ctx, c, out); err != nil {
			return err
		}
	}
	return nil
}

// payEachOther makes twenty payments at once. If the accounts called each other, they would deadlock.
func payEachOther(ctx context.Context, c *client.Client) (err error) {
	const rounds = 10
	outcomes := make(chan error)
	send := func(from string, p payment) {
		_, err := pay.Call(ctx, c, from, p)
		outcomes <- err
	}
	for range rounds {
		go send("alice", payment{"bob", 3})
		go send("bob", payment{"alice", 1})
	}
	for range 2 * rounds {
		err = errors.Join(err, <-outcomes)
	}
	return err
}

// showBalances waits until no money is in flight, and prints the balances.
func showBalances(ctx context.Context, c *client.Client, out io.Writer) error {
	for ; ; time.Sleep(20 * time.Millisecond) {
		alice, errAlice := balance.Call(ctx, c, "alice", struct{}{})
		bob, errBob := balance.Call(ctx, c, "bob", struct{}{})
		if err := errors.Join(errAlice, errBob); err != nil {
			return err
		}
		if alice+bob >= 2*deposit {
			fmt.Fprintf(out, "  alice %d, bob %d\n", alice, bob)
			return nil
		}
	}
}
