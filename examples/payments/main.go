// Payments is an example of durable messages: accounts pay each other, and no money is lost while
// their members fail. See README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() (err error) {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(interrupted, 5*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "ringd-payments-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	fmt.Println("Starting three members.")
	cluster, err := startCluster(ctx, dir)
	if err == nil {
		err = errors.Join(play(ctx, cluster, os.Stdout), cluster.Close())
	}
	if interrupted.Err() != nil {
		return context.Cause(interrupted)
	}
	return err
}
