package workload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// errNoEffect marks the failure of commands that were certainly not applied.
var errNoEffect = errors.New("no effect")

// errNullArray is the reply of an EXEC after a watched key has changed, and of a blocking command
// that has found nothing.
var errNullArray = fmt.Errorf("%w: the reply is null", errNoEffect)

// unexpectedReply begins the error for a reply that no fault explains.
const unexpectedReply = "unexpected reply: "

const (
	// redisTimeout is longer than a member retries, so that the member's verdict on a command is checked.
	redisTimeout = 6 * time.Second
	// redisIdleMax is how long a connection may be unused. After that, its member may have restarted unnoticed.
	redisIdleMax = time.Second
	// visitOps is how many consecutive operations a client sends to one member, unless one fails.
	visitOps = 30
)

// redisClient sends commands to the members' Redis ports. It knows only what the manual says,
// and sends nothing twice.
type redisClient struct {
	*Session
	conns map[string]*redisConn // by address
	// visited is the member that gets all operations. It is nil outside a visit.
	visited *Member
}

func newRedisClient(s *Session) *redisClient {
	s = s.fork()
	s.Timeout = max(s.Timeout, redisTimeout)
	return &redisClient{Session: s, conns: make(map[string]*redisConn)}
}

// visit makes several operations at one random member. A command that hits a fault takes seconds,
// so clients that picked a new member and key for each command would hardly use the healthy ones.
func (c *redisClient) visit(ctx context.Context, operate func() history.Op) {
	c.visited = new(c.anyOrCrowded())
	defer func() { c.visited = nil }()
	for range visitOps {
		if ctx.Err() != nil || operate().Outcome != history.OK {
			return
		}
	}
}

func (c *redisClient) close() {
	for _, conn := range c.conns {
		_ = conn.Close()
	}
}

func (c *redisClient) closeIfIdle(addr string) {
	if conn := c.conns[addr]; conn != nil && time.Since(conn.usedAt) > redisIdleMax {
		_ = conn.Close()
		delete(c.conns, addr)
	}
}

// do makes and records one operation. After an error, the next operation at that member gets a new connection.
func (c *redisClient) do(ctx context.Context, op history.Op, call func(*redisConn, *history.Op) error) history.Op {
	m := c.any()
	if c.visited != nil {
		m = *c.visited
	}
	return c.Do(ctx, m, op, func(ctx context.Context, op *history.Op) error {
		c.closeIfIdle(m.RedisAddr)
		conn := c.conns[m.RedisAddr]
		if conn == nil {
			raw, err := new(net.Dialer).DialContext(ctx, "tcp", m.RedisAddr)
			if err != nil {
				return fmt.Errorf("%w: %w", errNoEffect, err)
			}
			conn = &redisConn{Conn: raw, in: bufio.NewReader(raw)}
			c.conns[m.RedisAddr] = conn
		}
		deadline, _ := ctx.Deadline()
		_ = conn.SetDeadline(deadline)
		err := call(conn, op)
		conn.usedAt = time.Now()
		if err != nil {
			_ = conn.Close()
			delete(c.conns, m.RedisAddr)
		}
		return err
	})
}

// untilAnswered repeats an operation until it succeeds or ctx ends.
func untilAnswered(ctx context.Context, attempt func() history.Op) error {
	for {
		switch op := attempt(); {
		case op.Outcome == history.OK:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("%s %s: %s", op.Kind, op.Key, op.Error)
		}
	}
}

// redisConn speaks RESP2.
type redisConn struct {
	net.Conn
	in     *bufio.Reader
	usedAt time.Time
}

// send sends commands, one on each line, and returns the strings and numbers in the last reply. A null string is empty.
func (c *redisConn) send(format string, args ...any) (last []string, err error) {
	lines := fmt.Sprintf(format, args...) + "\n"
	_, err = io.WriteString(c, lines)
	for left := strings.Count(lines, "\n"); left > 0 && err == nil; left-- {
		last, err = c.appendReply(nil)
	}
	return last, err
}

func (c *redisConn) appendReply(to []string) ([]string, error) {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	text := strings.TrimSpace(line[1:])
	n, _ := strconv.Atoi(text)
	switch kind := line[0]; {
	case kind == '+', kind == ':':
		return append(to, text), nil
	case kind == '$' && n < 0:
		return append(to, ""), nil
	case kind == '$':
		line, err = c.in.ReadString('\n') // no value of a workload has several lines
		return append(to, strings.TrimSpace(line)), err
	case kind == '*' && n < 0:
		return nil, errNullArray
	case kind == '*':
		for ; n > 0 && err == nil; n-- {
			to, err = c.appendReply(to)
		}
		return to, err
	case strings.HasPrefix(line, "-UNAVAILABLE "), strings.HasPrefix(line, "-OOM "):
		return nil, fmt.Errorf("%w: %s", errNoEffect, text)
	case strings.HasPrefix(line, "-UNKNOWN "):
		return nil, errors.New(text)
	}
	return nil, errors.New(unexpectedReply + line)
}
