package redis

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/rawsock"
	"github.com/ringd/ringd/internal/base/wrongport"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// lingerWithin is how long a closing connection discards incoming bytes. Closing a socket with
// unread bytes resets it, and the client might lose its last replies.
const lingerWithin = 250 * time.Millisecond

// conn is a client's connection. Unless a field says otherwise, only the goroutine that runs conn.serve uses it.
type conn struct {
	// These fields never change.
	server *Server
	id     int64
	mode   Mode
	began  time.Time
	raw    net.Conn

	isEnding   atomic.Bool
	blockState blockState

	// profile holds the client's settings, which other connections read for CLIENT LIST. The
	// connection's own goroutine needs the lock only for writing.
	profile struct {
		sync.Mutex
		clientProfile
	}

	stream net.Conn // c.raw, wrapped in TLS if TLS is in use
	share  memoryShare
	in     *commandReader
	out    *outbox
	// published has the messages of a PUBLISH whose reply is not in the outbox yet.
	published request.PendingAcks
	// hasHungUp is the HasHungUp of all calls. It is created once, to avoid an allocation for each.
	hasHungUp func() bool

	session  request.Session
	pipeline *request.Pipeline
	// isAdmitted is set once the connection counts toward the limit on clients, which happens at its
	// first login.
	isAdmitted bool

	batch         pipelineBatch
	transaction   transaction
	subscriptions *subscriptions // nil while there are none
	masterQuery   masterQuery
}

// open executes the handshake, and reports whether the connection may continue.
func (c *conn) open() bool {
	config := &c.server.config
	// If no login is required, count the connection as a client right away. Otherwise it could be
	// evicted while idle, and client pools open connections long before they use them.
	c.isAdmitted = !config.NeedsLogin() && config.Admit(c.raw, c.mode, config.Open(c.raw, ""))
	stream, err := config.Handshake(c.raw, func(reason error) {
		_, _ = c.raw.Write(resp.Error("ERR "+reason.Error()).Append(nil, resp.Version2))
	})
	if err != nil {
		return false
	}
	c.stream = stream
	c.hasHungUp = func() bool { return rawsock.HasHungUp(c.raw) }
	c.share.budget = c.server.config.Budget
	c.in = newCommandReader(c)
	c.out = newOutbox(stream, &c.share, c.server.writers)
	c.setVersion(resp.Version2)
	c.setSession(config.Open(stream, ""))
	secure, isTLS := stream.(*tls.Conn)
	hasCertificate := isTLS && len(secure.ConnectionState().PeerCertificates) > 0
	if hasCertificate && c.session.LogIn(c.server.ctx, loginAction) == nil {
		// Admit it now, because its first command may exceed preLoginLimits.
		c.isAdmitted = config.Admit(c.raw, c.mode, c.session)
	}
	return true
}

// serve reads and answers commands until the connection ends.
func (c *conn) serve() {
	defer c.close()
	for isFirst := true; !c.isEnding.Load(); isFirst = false {
		args, err := c.in.next()
		malformed, isMalformed := errors.AsType[resp.ProtocolError](err)
		switch {
		case err == nil && isFirst && isRequestLine(args):
			wrongport.Answer(c.stream, "Redis", []byte(args[0]))
			return
		case err == nil && isHTTP(args):
			return
		case err == nil && c.isAbandoned():
			c.reply(request.RedisFailure(errAbandoned))
			return
		case err == nil:
			c.dispatch(args)
		case errors.Is(err, resp.ErrTooLarge):
			c.refuse(c.in.tooLarge())
		case errors.Is(err, errBuffersFull):
			c.refuse(request.RedisFailure(err))
		case isMalformed:
			c.reply(malformed.Reply())
			return
		default:
			return
		}
	}
}

var errAbandoned = replica.Errorf(replica.KindUnavailable,
	"the client hung up while the member was paused, so no further command of this connection runs")

// isAbandoned reports whether the client has hung up during a pause of the member. At other times,
// commands run although the client has closed its sending side, as nc does.
func (c *conn) isAbandoned() bool {
	p, isDelayed := c.session.Pauses().Delayed(c.in.readAt)
	if !isDelayed {
		return false
	}
	if c.isAdmitted && !c.in.backlogOf.Equal(p.Ended) {
		c.in.backlogOf = p.Ended
		c.in.readBacklog()
	}
	return rawsock.HasHungUp(c.raw)
}

// isHTTP reports whether args looks like a line of an HTTP request. Such connections are closed,
// because a web page could make a browser send Redis commands in a request body.
func isHTTP(args []string) bool {
	isGet := args[0] == "GET" && isRequestLine(args)
	return isGet || strings.EqualFold(args[0], "POST") || strings.EqualFold(args[0], "Host:")
}

// isRequestLine reports whether args is the first line of an HTTP request. That has two arguments, so
// it never matches a valid Redis GET.
func isRequestLine(args []string) bool {
	return len(args) == 3 && strings.HasPrefix(args[2], "HTTP/") &&
		slices.Contains([]string{"GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS"}, args[0])
}

// end stops the connection from reading further commands. It may be called from any goroutine.
func (c *conn) end() {
	if !c.isEnding.Swap(true) {
		_ = c.raw.SetReadDeadline(clock.Now())
	}
}

// close answers the commands already read, releases the connection's resources, and closes the
// socket.
func (c *conn) close() {
	c.isEnding.Store(true)
	c.flushBatch()
	c.endPipeline()
	c.closeSubscriptions()
	c.endTransaction()
	c.share.release(c.in.keep() + len(c.in.ahead))
	c.out.drain()
	if half, ok := c.stream.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = c.raw.SetReadDeadline(clock.Now().Add(lingerWithin))
		_, _ = io.Copy(io.Discard, c.raw)
	}
	_ = c.stream.Close()
}
