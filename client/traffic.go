package client

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/base/rawsock"
)

// trafficCounter counts the bytes that go over the connections to one member. It lets the client
// tell a request that is still on its way over a slow link from a request that gets no answer. It
// may be shared by goroutines.
type trafficCounter struct {
	written, read atomic.Int64
	// answered is the part of t.read that belongs to complete responses.
	answered atomic.Int64
	newest   atomic.Pointer[countingConn]
}

const (
	// bulkBytes is the threshold above which the data in flight to a member takes noticeable time to
	// transfer.
	bulkBytes = 64 << 10
	// partBytes is the threshold for detecting that a large response is still arriving: this many
	// bytes were read since the last complete response. Small responses arrive in one piece.
	partBytes = 16 << 10
	// answersBytes is roughly how many bytes of other answers may arrive ahead of the answer to a request.
	answersBytes = 64 << 20
)

// arrived returns how many of the written bytes the other end has acknowledged.
func (t *trafficCounter) arrived() int64 {
	written := t.written.Load()
	if c := t.newest.Load(); c != nil {
		return written - unacknowledged(c.Conn)
	}
	return written
}

// sendProgress tracks the progress of an unanswered request on the connection.
type sendProgress struct {
	// begin and beginRead are the values of trafficCounter.written and trafficCounter.read when the request began.
	begin, beginRead int64
	// ahead is the peak number of bytes in flight to the member since the request began, including the
	// request itself. All requests share the connection, so the request has arrived once this many
	// bytes have been transferred.
	ahead int64
	// These fields are the bytes delivered to and read from the member, as of the last call of
	// isProgressing.
	arrived, read int64
}

// begin starts tracking the progress of a new request. inFlight is how many bytes are in flight to
// the member, the request included.
func (t *trafficCounter) begin(inFlight int) sendProgress {
	j := sendProgress{begin: t.written.Load(), beginRead: t.read.Load(), ahead: int64(inFlight)}
	j.arrived, j.read = j.begin, j.beginRead
	if inFlight >= bulkBytes {
		j.arrived = t.arrived()
	}
	return j
}

// isProgressing reports whether the request has made progress since the last call. Progress means
// that bytes of the request, of its answer, or of data ahead of them were transferred.
func (t *trafficCounter) isProgressing(j *sendProgress, inFlight int) bool {
	arrived, read := t.arrived(), t.read.Load()
	j.ahead = max(j.ahead, int64(inFlight))
	// Decide whether the request is still in transit from j.arrived, the bytes delivered as of the
	// previous call. A request that was fully delivered only since then still counts as
	// progressing, which gives the member time to answer.
	out := j.ahead >= bulkBytes && arrived > j.arrived && j.arrived-j.begin < j.ahead
	in := read > j.read && read-t.answered.Load() >= partBytes && read-j.beginRead < answersBytes
	j.arrived, j.read = arrived, read
	return out || in
}

// isReceiving reports whether a large response has begun to arrive.
func (t *trafficCounter) isReceiving() bool { return t.read.Load()-t.answered.Load() >= partBytes }

// isSending reports whether many written bytes have yet to arrive.
func (t *trafficCounter) isSending() bool { return t.written.Load()-t.arrived() >= partBytes }

// complete records that an answer was read completely.
func (t *trafficCounter) complete() { t.answered.Store(t.read.Load()) }

// framingBytes is more than HTTP/2 and TLS add to a small answer.
const framingBytes = 512

// discount records that the answer m, of any call, was read completely. Unlike complete, it still counts
// the bytes of a large response that is arriving beside m.
func (t *trafficCounter) discount(m any) {
	message, ok := m.(proto.Message)
	if !ok {
		return
	}
	size := int64(proto.Size(message))
	size += size/64 + framingBytes
	answered := t.answered.Load()
	t.answered.CompareAndSwap(answered, min(answered+size, t.read.Load())) // the next complete makes up for a lost update
}

// countingConn is a connection whose bytes are counted.
type countingConn struct {
	net.Conn
	traffic *trafficCounter
}

// Read implements net.Conn.
func (c *countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.traffic.read.Add(int64(n))
	return n, err
}

// Write implements net.Conn.
func (c *countingConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.traffic.written.Add(int64(n))
	return n, err
}

// countingCredentials are credentials that also count the bytes of the connections that they
// secure. Counting here, and not in the dialer, also works with a custom dialer.
type countingCredentials struct {
	credentials.TransportCredentials
	traffic *trafficCounter
}

// ClientHandshake implements credentials.TransportCredentials.
func (w countingCredentials) ClientHandshake(
	ctx context.Context, authority string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	c := &countingConn{rawsock.Wrap(conn), w.traffic}
	w.traffic.newest.Store(c)
	return w.TransportCredentials.ClientHandshake(ctx, authority, c)
}

// Clone implements credentials.TransportCredentials.
func (w countingCredentials) Clone() credentials.TransportCredentials {
	return countingCredentials{w.TransportCredentials.Clone(), w.traffic}
}
