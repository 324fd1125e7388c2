package gossipwire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/internal/base/wrongport"
)

// gossipConn is a TCP connection as memberlist sees it. The dialer sends the label, and then each
// side sends one compressed message. Memberlist sets the deadlines.
type gossipConn struct {
	net.Conn
	config   *Config
	accepted bool // true for an incoming connection

	once     sync.Once // sets the fields below
	received bytes.Reader
	err      error
}

// Read implements net.Conn. It blocks until the whole message has been received and checked.
func (s *gossipConn) Read(p []byte) (int, error) {
	s.once.Do(func() {
		var message []byte
		message, s.err = s.receive()
		if s.err != nil {
			s.config.Refused(s.RemoteAddr(), s.err)
		}
		s.received.Reset(message)
	})
	if s.err != nil {
		return 0, s.err
	}
	return s.received.Read(p)
}

func (s *gossipConn) receive() ([]byte, error) {
	conn := s.Conn
	if s.accepted {
		rest, label, err := memberlist.RemoveLabelHeaderFromStream(conn)
		if err != nil {
			return nil, err
		}
		if label != s.config.Label {
			wrongport.AnswerIfHTTP1(rest, "gossip")
			return nil, errOtherLabel
		}
		conn = rest
	}
	plain, err := s.decrypt(bufio.NewReader(io.LimitReader(conn, streamBytesMax)))
	if err != nil {
		return nil, err
	}
	message, err := decompress(plain, streamBytesMax)
	if err != nil {
		return nil, err
	}
	return message, checkMessage(message)
}

// decrypt returns a reader of the decrypted message in r.
func (s *gossipConn) decrypt(r *bufio.Reader) (io.Reader, error) {
	kind, err := r.ReadByte()
	if err != nil {
		return nil, err
	}
	keys := s.config.Keys()
	if kind != kindEncrypted {
		if !keys.acceptsPlain() {
			return nil, errNotEncrypted
		}
		return r, r.UnreadByte()
	}
	sealed, err := readSized(r, 4)
	if err != nil {
		return nil, err
	}
	plain, err := keys.open(sealed, append(encryptedHeader(len(sealed)), s.config.Label...))
	return bytes.NewReader(plain), err
}

// Write implements net.Conn. Memberlist writes a whole message with one call.
func (s *gossipConn) Write(message []byte) (int, error) {
	out := compress(message)
	if keys := s.config.Keys(); !keys.sendsPlain() {
		header := encryptedHeader(len(out) + sealBytes)
		sealed, err := keys.seal(out, slices.Concat(header, []byte(s.config.Label)))
		if err != nil {
			return 0, err
		}
		out = append(header, sealed...)
	}
	if _, err := s.Conn.Write(out); err != nil {
		return 0, err
	}
	return len(message), nil
}

// encryptedHeader returns what precedes n encrypted bytes on a stream.
func encryptedHeader(n int) []byte {
	return binary.BigEndian.AppendUint32([]byte{kindEncrypted}, uint32(n))
}
