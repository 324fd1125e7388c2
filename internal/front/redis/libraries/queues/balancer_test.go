package queues

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/internal/format/resp"
)

// A balancer is a TCP load balancer that stays with one server for as long as that serves. It shows the traffic to a record of pops.
type balancer struct {
	listener net.Listener
	pops     *pops
	// chosen is the server that got the latest connection.
	chosen atomic.Value
}

func startBalancer(t *testing.T, servers func() []string, p *pops) *balancer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &balancer{listener: listener, pops: p}
	b.chosen.Store("")
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if all := servers(); len(all) > 0 && !slices.Contains(all, b.server()) {
				b.chosen.Store(all[rand.N(len(all))])
			}
			server := b.server()
			running.Go(func() {
				defer client.Close()
				b.connect(t.Context(), client, server)
			})
		}
	})
	t.Cleanup(func() { _ = listener.Close(); running.Wait() })
	return b
}

func (b *balancer) port() string { return fmt.Sprint(b.listener.Addr().(*net.TCPAddr).Port) }

// server returns the server of the clients, or "" before the first one has connected.
func (b *balancer) server() string { return b.chosen.Load().(string) }

// connect passes commands and replies on until either side hangs up. A command is recorded before the server can have it, and a
// reply before the client can.
func (b *balancer) connect(ctx context.Context, client net.Conn, address string) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	ctx, hangUp := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _, _ = client.Close(), server.Close() })
	watched := b.pops.watch(address)
	var directions sync.WaitGroup
	directions.Go(func() {
		defer hangUp()
		relay(server, client, watched.sent)
	})
	directions.Go(func() {
		defer hangUp()
		relay(client, server, watched.answered)
	})
	directions.Wait()
	watched.closed()
}

// relay copies bytes, and calls see with each whole message before it passes on the message's last byte. Libraries send commands as
// arrays, so they can be parsed like replies.
func relay(to io.Writer, from io.Reader, see func(resp.Reply)) {
	h := &holder{from: from, to: to}
	for messages := resp.NewReader(h); ; {
		message, err := messages.Reply()
		if err != nil {
			return
		}
		see(message)
	}
}

// A holder is a reader that passes on what it has read when it is asked for more.
type holder struct {
	from io.Reader
	to   io.Writer
	held []byte
}

func (h *holder) Read(p []byte) (int, error) {
	if _, err := h.to.Write(h.held); err != nil {
		return 0, err
	}
	n, err := h.from.Read(p)
	h.held = append(h.held[:0], p[:n]...)
	return n, err
}
