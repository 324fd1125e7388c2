// Poll is an example of topics: a vote in one browser shows at once in all others. See README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ringd/ringd/devcluster"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "ringd-poll-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	fmt.Println("Starting three members.")
	members := devcluster.Alike(3, polls)
	cluster, err := devcluster.Start(ctx, devcluster.Config{Dir: dir, Members: members})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()

	fmt.Println("Open these side by side, and vote. Ctrl-C stops the program.")
	failed := make(chan error, len(members))
	for _, m := range members {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		server := &http.Server{Handler: newSite(m.Name, cluster.Member(m.Name).Client()), ReadHeaderTimeout: 10 * time.Second}
		defer server.Close()
		go func() { failed <- server.Serve(listener) }()
		fmt.Printf("  http://%s\n", listener.Addr())
	}
	fmt.Printf("To watch the messages: ringctl --addr %s subscribe 'polls.*'\n", cluster.Addresses()[0])
	select {
	case <-ctx.Done():
		return nil
	case err := <-failed:
		return err
	}
}
