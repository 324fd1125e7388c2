package tlsport

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/rawsock"
	"github.com/ringd/ringd/internal/base/wrongport"
)

// Config describes an Acceptor.
type Config struct {
	// Source has the member's certificate and CAs. It is nil if the member has no TLS.
	Source *certs.Source
	// AllowPlain makes a member with TLS accept plain connections too.
	AllowPlain bool
	Logger     *slog.Logger
	// Audit, if set, is called for each refused or closed connection that is logged.
	Audit func(from net.Addr, reason string)
	// CheckMember, if set, returns an error if the certificate of a member is revoked.
	CheckMember func(certs.Identity) error
}

// Acceptor carries out the handshakes of accepted connections. It is safe for concurrent use.
type Acceptor struct {
	config   Config
	warnings warningLimiter
	verified verifiedConns
	expiring expiringClients
}

// New returns an Acceptor.
func New(config Config) *Acceptor { return &Acceptor{config: config} }

var (
	errPlain   = errors.New("this member requires TLS, and the connection is not encrypted: connect with the cluster's CA (--tls-dir), and use https:// for HTTP")
	errNoTLS   = errors.New("the connection uses TLS, and this member does not: connect without TLS, or start the member with --tls-dir")
	errTooSlow = errors.New("the TLS handshake was not completed in time")
)

// handshakeRecord is the first byte of TLS. No version of HTTP begins with it.
const handshakeRecord = 0x16

// accept returns a *tls.Conn after its handshake, or a plain connection if the other side does not
// use TLS. It also returns the bytes that peek has seen. Protocols are the names of the application
// protocols. The caller sets a deadline on raw, and closes it after an error.
func (a *Acceptor) accept(raw net.Conn, protocols ...string) (_ net.Conn, beginning []byte, err error) {
	if beginning, err = peek(raw); err != nil {
		return nil, nil, err
	}
	if beginning[0] != handshakeRecord {
		return rawsock.Wrap(raw), beginning, nil
	}
	if a.config.Source == nil {
		a.Refused(raw.RemoteAddr(), errNoTLS)
		answerPlain(raw, errNoTLS)
		return nil, nil, errNoTLS
	}
	config := a.config.Source.Current().ServerConfig()
	config.NextProtos = protocols
	tracked := &verifiedConn{Conn: rawsock.Wrap(raw), set: &a.verified}
	conn := tls.Server(tracked, config)
	if err := conn.Handshake(); err != nil {
		a.handshakeFailed(raw, err)
		return nil, nil, err
	}
	if chain := conn.ConnectionState().PeerCertificates; len(chain) > 0 {
		a.register(tracked, chain, time.Now())
	}
	return conn, beginning, nil
}

func (a *Acceptor) handshakeFailed(raw net.Conn, err error) {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		a.Refused(raw.RemoteAddr(), errTooSlow)
	case !certs.IsBroken(err):
		a.Refused(raw.RemoteAddr(), certs.Explain(err))
		linger(raw)
	}
}

// checkPlain returns an error if the member does not accept unencrypted connections.
func (a *Acceptor) checkPlain(from net.Addr) error {
	switch {
	case a.config.Source == nil:
		return nil
	case a.config.AllowPlain:
		a.warn(event.PlainConnection, from, nil)
		return nil
	}
	a.Refused(from, errPlain)
	return errPlain
}

// beginningBytes is how many bytes tell the protocols on a port apart.
const beginningBytes = wrongport.BeginningBytes

// peek waits for the first byte of conn, and returns up to beginningBytes, which it leaves in the
// socket. Reading them would need one more wrapper around conn, and gRPC keeps a read buffer for
// each connection that hides its socket.
func peek(conn net.Conn) ([]byte, error) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return nil, fmt.Errorf("tlsport: can't detect TLS: a connection of type %T is not a socket", conn)
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	var first [beginningBytes]byte
	var n int
	waitErr := raw.Read(func(fd uintptr) bool {
		for err = syscall.EINTR; err == syscall.EINTR; {
			n, _, err = syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK)
		}
		return err != syscall.EAGAIN
	})
	if n < 1 {
		return nil, cmp.Or(waitErr, err, io.EOF)
	}
	return first[:n], nil
}

// answerPlain refuses a connection in plain HTTP. A TLS client recognizes the answer as not being TLS.
func answerPlain(raw net.Conn, reason error) {
	text := reason.Error() + "\n"
	fmt.Fprintf(raw, "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s",
		len(text), text)
	linger(raw)
}

// Limits on how long, and how much, the function linger reads from a refused connection. They allow
// for a round trip and a first request.
const (
	lingerWithin   = time.Second
	lingerBytesMax = 64 << 10
)

// linger waits until the other side closes a refused connection. Closing it at once would reset it,
// and the other side might report a broken pipe instead of the reason.
func linger(raw net.Conn) {
	_ = raw.SetReadDeadline(time.Now().Add(lingerWithin))
	_, _ = io.CopyN(io.Discard, raw, lingerBytesMax)
}
