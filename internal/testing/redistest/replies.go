package redistest

import (
	"time"

	"github.com/ringd/ringd/internal/format/resp"
)

// Call sends a command, and returns its exact reply.
func (c *Conn) Call(args ...string) resp.Reply {
	c.t.Helper()
	return c.Pipeline([][]string{args})[0]
}

// Pipeline sends commands at once, and returns their exact replies.
func (c *Conn) Pipeline(commands [][]string) []resp.Reply {
	c.t.Helper()
	must(c.t, c.SetDeadline(time.Now().Add(within)))
	replies, err := resp.Exchange(c, c.in, commands)
	must(c.t, err)
	return replies
}
