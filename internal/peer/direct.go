package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/ringd/ringd/internal/base/rawsock"
	"github.com/ringd/ringd/internal/peer/wire"
)

// A direct connection carries frames without gRPC. It uses the member's gRPC port, where these two
// markers distinguish it from gRPC.
const (
	// DirectProtocol is the name of the application protocol in a TLS handshake.
	DirectProtocol = "ringd-peer"
	// DirectFirstByte is the first byte that the dialer sends, inside TLS if there is TLS. Neither
	// TLS nor HTTP begins with it.
	DirectFirstByte = 0xd7
)

const (
	// headerBytes is the size of the big-endian length prefix of each frame.
	headerBytes = 4
	// frameBytesMax limits the size of a received frame. The largest frame that a member sends holds
	// wire.PieceBytes of requests plus the same amount of answers.
	frameBytesMax = 4 * wire.PieceBytes
	// unsentBytes limits the unsent bytes in the kernel's socket buffer, because a small message can't
	// overtake them.
	unsentBytes = 256 << 10
	// ackEveryBytes is how many bytes a member reads before it sends a heartbeat, to show the sender
	// that it is still reading.
	ackEveryBytes = windowBytes / 2
)

// directStream carries length-prefixed frames over a TCP or TLS connection, without gRPC.
type directStream struct {
	conn  net.Conn
	in    *bufio.Reader
	begun bool   // the hello has been received
	piece []byte // reused buffer for pieces of large messages; see bufferFor
}

func newDirectStream(conn net.Conn) *directStream {
	// If the OS rejects these options, heartbeats and stall detection still find a dead peer.
	_ = rawsock.Bound(conn, unsentBytes, keepaliveTimeout)
	return &directStream{conn: conn, in: bufio.NewReaderSize(conn, socketBytes)}
}

// dialDirect opens a direct connection to the member that o is connected to. It uses TLS if o does.
func (o *clientConn) dialDirect(ctx context.Context, addr string) (stream, error) {
	conn, err := o.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	conn = rawsock.Wrap(conn)
	if !o.plain.Load() {
		config := o.tlsConfig(o.config.TLS.Source.Current())
		config.NextProtos = []string{DirectProtocol}
		conn = tls.Client(conn, config)
	}
	s := newDirectStream(conn)
	defer context.AfterFunc(ctx, s.close)()
	// The first write carries out the TLS handshake.
	if _, err := conn.Write([]byte{DirectFirstByte}); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *directStream) send(b []byte) error {
	binary.BigEndian.PutUint32(b, uint32(len(b)-headerBytes))
	_, err := s.conn.Write(b)
	return err
}

func (s *directStream) receive() ([]byte, error) {
	header, err := s.read(headerBytes)
	if err != nil {
		return nil, err
	}
	size, most := binary.BigEndian.Uint32(header), uint32(frameBytesMax)
	if !s.begun {
		most = socketBytes // until its hello arrives, a peer's frames must fit into the existing buffer
	}
	if size > most {
		return nil, fmt.Errorf("%w: the frame has %d bytes, and the limit is %d", wire.ErrMalformed, size, most)
	}
	s.begun = true
	if size <= socketBytes {
		s.piece = nil // an idle connection keeps no large buffer
	}
	return s.read(int(size))
}

// read returns the next n bytes. If they fit into the buffer, they are not copied.
func (s *directStream) read(n int) (b []byte, err error) {
	if n > socketBytes {
		b = s.bufferFor(n)
		_, err = io.ReadFull(s.in, b)
	} else if b, err = s.in.Peek(n); err == nil {
		_, err = s.in.Discard(n)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errHungUp
	}
	return b, err
}

// bufferFor returns a buffer of n bytes for the next frame. Frames that hold a piece of a large
// message reuse one buffer, because the parser copies them.
func (s *directStream) bufferFor(n int) []byte {
	if tag, err := s.in.Peek(1); err != nil || !wire.BeginsPiece(tag[0]) {
		return make([]byte, n)
	}
	s.piece = slices.Grow(s.piece[:0], n)[:n]
	return s.piece
}

var errHungUp = errors.New("the member closed the connection")

// close closes the socket without sending TLS close_notify, which could block if the peer does not
// read. The length prefixes of frames already reveal a truncated stream.
func (s *directStream) close() { _ = s.socket().Close() }

// socket returns the connection below TLS.
func (s *directStream) socket() net.Conn {
	if secure, ok := s.conn.(*tls.Conn); ok {
		return secure.NetConn()
	}
	return s.conn
}
