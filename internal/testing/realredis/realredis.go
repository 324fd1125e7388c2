// Package realredis starts Redis itself for tests, and talks to it or to a member's Redis port.
package realredis

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/redis/resp"
)

// patience bounds each wait, generously enough for a very busy machine.
const patience = 2 * time.Minute

// Start runs the redis-server of the PATH until the end of the test, and returns its address. It skips the test if there
// is none. In args, "PORT" stands for the port, which lets a test serve TLS there.
func Start(t testing.TB, args ...string) string {
	t.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("it needs redis-server")
	}
	// Redis can't choose a port, and another process may take a free one before Redis does.
	var log string
	for range 5 {
		port := freePort(t)
		var ready bool
		if log, ready = launch(t, port, args); ready {
			return net.JoinHostPort("127.0.0.1", port)
		}
	}
	t.Fatalf("redis-server does not start:\n%s", log)
	return ""
}

func freePort(t testing.TB) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	_, port, err := net.SplitHostPort(listener.Addr().String())
	must(t, errors.Join(err, listener.Close()))
	return port
}

func launch(t testing.TB, port string, args []string) (log string, ready bool) {
	t.Helper()
	args = append([]string{"--bind", "127.0.0.1", "--port", "PORT", "--save", "", "--dir", t.TempDir()}, args...)
	for i, arg := range args {
		if arg == "PORT" {
			args[i] = port
		}
	}
	server := exec.CommandContext(t.Context(), "redis-server", args...)
	out, err := server.StdoutPipe()
	must(t, err)
	server.Stderr = server.Stdout
	must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test's context kills it
	for lines := bufio.NewScanner(out); lines.Scan(); log += lines.Text() + "\n" {
		if strings.Contains(lines.Text(), "Ready to accept connections") {
			go func() { _, _ = io.Copy(io.Discard, out) }() // Wait closes the pipe
			return log, true
		}
	}
	return log, false
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A Conn is a client's connection. If it breaks, the test fails.
type Conn struct {
	t       testing.TB
	conn    net.Conn
	replies *resp.Reader
}

// Dial connects to an address until the end of the test.
func Dial(t testing.TB, address string) *Conn {
	t.Helper()
	conn, err := net.DialTimeout("tcp", address, patience)
	must(t, err)
	return Over(t, conn)
}

// Over uses a connection until the end of the test.
func Over(t testing.TB, conn net.Conn) *Conn {
	t.Cleanup(func() { _ = conn.Close() })
	return &Conn{t, conn, resp.NewReader(conn)}
}

// Do sends a command, and returns its reply.
func (c *Conn) Do(args ...string) resp.Reply {
	c.t.Helper()
	return c.Pipeline([][]string{args})[0]
}

// Pipeline sends commands at once, and returns their replies.
func (c *Conn) Pipeline(commands [][]string) []resp.Reply {
	c.t.Helper()
	must(c.t, c.conn.SetDeadline(time.Now().Add(patience)))
	replies, err := resp.Exchange(c.conn, c.replies, commands)
	must(c.t, err)
	return replies
}
