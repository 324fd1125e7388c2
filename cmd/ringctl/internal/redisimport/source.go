package redisimport

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
)

// sourceDatabasesMax bounds the search for non-empty databases, in case the server accepts SELECT
// with any number.
const sourceDatabasesMax = 1 << 14

// A Source is a connection to the Redis server whose keys are imported.
type Source struct {
	// Notes holds warnings for the user, for example that some databases could not be selected.
	Notes []string

	address   Address
	conn      net.Conn
	replies   *resp.Reader
	selected  int
	databases []int // the databases that have keys
	total     int64
	scanned   atomic.Int64
	// hasFieldExpiry is true if fields of the server's hashes can expire.
	hasFieldExpiry bool
}

// Open connects, logs in, and counts the keys. The timeout is an idle timeout for the connection.
// The caller closes the source.
func Open(ctx context.Context, address Address, timeout time.Duration) (*Source, error) {
	s := &Source{address: address}
	conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", address.HostPort)
	if err != nil {
		return nil, s.wrapError(err)
	}
	conn = idleTimeoutConn{conn, timeout}
	if address.TLS != nil {
		conn = tls.Client(conn, address.TLS)
	}
	s.conn = conn
	s.replies = resp.NewReader(conn)
	if err = s.logIn(ctx); err == nil {
		err = s.findDatabases(ctx)
	}
	if err == nil {
		err = s.findFieldExpiry(ctx)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// idleTimeoutConn is a connection with an idle timeout, so that a large key may take longer than the
// timeout on a slow link.
type idleTimeoutConn struct {
	net.Conn
	timeout time.Duration
}

func (c idleTimeoutConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

func (c idleTimeoutConn) Write(p []byte) (int, error) {
	c.extend()
	return c.Conn.Write(p)
}

// extend pushes back the connection's deadline. It ignores errors, because the following read or
// write would fail too.
func (c idleTimeoutConn) extend() { _ = c.SetDeadline(time.Now().Add(c.timeout)) }

// Close ends the connection.
func (s *Source) Close() { _ = s.conn.Close() } // ignore the error: the import only reads from Redis

// Position returns how many keys have been looked at, and how many there were at the start.
func (s *Source) Position() (now, total int64) { return min(s.scanned.Load(), s.total), s.total }

func (s *Source) wrapError(err error) error {
	return fmt.Errorf("reading from the Redis at %s: %w", s.address.HostPort, err)
}

func (s *Source) pipeline(ctx context.Context, commands [][]string) ([]resp.Reply, error) {
	defer context.AfterFunc(ctx, s.Close)()
	replies, err := resp.Exchange(s.conn, s.replies, commands)
	if err != nil {
		return nil, s.wrapError(err)
	}
	return replies, nil
}

// do sends one command. If Redis refuses it, do returns both the reply and an error.
func (s *Source) do(ctx context.Context, args ...string) (resp.Reply, error) {
	replies, err := s.pipeline(ctx, [][]string{args})
	if err != nil {
		return resp.Reply{}, err
	}
	if replies[0].IsError() {
		err = s.wrapError(fmt.Errorf("%s: %s", args[0], strings.TrimSuffix(replies[0].Text, ".")))
	}
	return replies[0], err
}

func (s *Source) logIn(ctx context.Context) (err error) {
	switch a := s.address; {
	case a.User != "":
		_, err = s.do(ctx, "AUTH", a.User, a.Password)
	case a.Password != "":
		_, err = s.do(ctx, "AUTH", a.Password)
	}
	return err
}

// choose selects a database. It does not send SELECT 0 needlessly, because some servers have no SELECT.
func (s *Source) choose(ctx context.Context, db int) (reply resp.Reply, err error) {
	if db != s.selected {
		if reply, err = s.do(ctx, "SELECT", strconv.Itoa(db)); err == nil {
			s.selected = db
		}
	}
	return reply, err
}

// findDatabases finds the non-empty databases by selecting each number in turn, because hosted
// servers often forbid INFO and CONFIG.
func (s *Source) findDatabases(ctx context.Context) error {
	first, last := s.address.Database, s.address.Database
	if first == AllDatabases {
		first, last = 0, sourceDatabasesMax-1
	}
	for db := first; db <= last; db++ {
		reply, err := s.choose(ctx, db)
		if reply.IsError() && db > first {
			s.noteEnd(db, reply.Text)
			return nil
		}
		if err == nil {
			reply, err = s.do(ctx, "DBSIZE")
		}
		if err != nil {
			return err
		}
		if reply.Integer > 0 {
			s.databases = append(s.databases, db)
			s.total += reply.Integer
		}
	}
	return nil
}

func (s *Source) noteEnd(db int, refusal string) {
	switch {
	case strings.Contains(refusal, "cluster mode"):
		s.Notes = append(s.Notes, "this is one node of a Redis Cluster: import each of its masters")
	case !strings.Contains(refusal, "out of range"):
		s.Notes = append(s.Notes, fmt.Sprintf("databases from %d on are left out: %s", db, refusal))
	}
}
