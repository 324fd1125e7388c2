package redis

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/workers"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
)

const (
	// A client must read each chunkBytes of its replies within stallWithin, or it is disconnected. The
	// same rate applies to sending a request once it has begun.
	stallWithin = 30 * time.Second
	chunkBytes  = 32 << 10
)

// A replyChunk is a buffer of complete replies. It has about chunkBytes, unless a single reply is
// larger.
type replyChunk struct {
	bytes []byte
	// published has the messages that these replies confirm. Only the writer waits for it, so the
	// connection goes on with its pipeline.
	published request.PendingAcks
}

var spareChunks = sync.Pool{New: func() any { return new(replyChunk) }}

// outbox holds the replies of a connection that are not written yet. Another goroutine writes them,
// because many clients send a whole pipeline before they read. An empty outbox has no goroutine and
// no buffer. It is safe for concurrent use.
type outbox struct {
	conn    net.Conn
	share   *memoryShare
	writers *workers.Pool[*outbox]
	written sync.Cond // signaled when isWriting becomes false

	mu struct {
		sync.Mutex
		version   resp.Version
		chunks    []*replyChunk
		isWriting bool
		// held is how many of the newest chunks the writer leaves unwritten: 0 or 1.
		held int
	}
}

func newOutbox(conn net.Conn, share *memoryShare, writers *workers.Pool[*outbox]) *outbox {
	o := &outbox{conn: conn, share: share, writers: writers}
	o.written.L = &o.mu
	return o
}

// setVersion sets the RESP version in which later replies are encoded.
func (o *outbox) setVersion(v resp.Version) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.version = v
}

// add buffers r without blocking. The reply might stay in the buffer until o.flush is called.
func (o *outbox) add(r resp.Reply) { o.addAfter(r, new(request.PendingAcks)) }

// addAfter is like add, for the reply to a command that has published messages. The reply is held back
// until the subscribers' members have acknowledged those messages, or that wait has timed out. addAfter
// takes the messages over, and leaves published empty.
func (o *outbox) addAfter(r resp.Reply, published *request.PendingAcks) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.mu.chunks); n == 0 || len(o.mu.chunks[n-1].bytes) >= chunkBytes {
		o.flushLocked()
		o.mu.chunks = append(o.mu.chunks, spareChunks.Get().(*replyChunk))
	}
	last := o.mu.chunks[len(o.mu.chunks)-1]
	last.published.Take(published)
	before := len(last.bytes)
	last.bytes = r.Append(last.bytes, o.mu.version)
	o.share.force(len(last.bytes) - before)
}

// awaitsMessages reports whether the newest chunk of replies is held back by addAfter.
func (o *outbox) awaitsMessages() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := len(o.mu.chunks)
	return n > 0 && !o.mu.chunks[n-1].published.IsEmpty()
}

// holdNewest keeps the newest chunk of replies from the client, also in flush and drain, until
// releaseNewest is called.
func (o *outbox) holdNewest() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.held = 1
}

func (o *outbox) releaseNewest() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.held = 0
}

// flush starts writing the replies. It does not block.
func (o *outbox) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.flushLocked()
}

func (o *outbox) flushLocked() {
	if !o.mu.isWriting && len(o.mu.chunks) > o.mu.held {
		o.mu.isWriting = true
		o.writers.Do(o)
	}
}

// drain returns when the replies are written, or the connection is broken.
func (o *outbox) drain() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.flushLocked(); o.mu.isWriting; {
		o.written.Wait()
	}
}

// write sends all buffered replies. After a write error it closes the connection, so that the
// reading goroutine stops too.
func (o *outbox) write() {
	for c := o.next(); c != nil; c = o.next() {
		c.published.Wait()
		for part := range slices.Chunk(c.bytes, 2*chunkBytes) {
			_ = o.conn.SetWriteDeadline(clock.Now().Add(stallWithin))
			if _, err := o.conn.Write(part); err != nil {
				_ = o.conn.Close()
				break
			}
		}
		o.share.release(len(c.bytes))
		c.bytes = c.bytes[:0]
		if cap(c.bytes) <= 2*chunkBytes {
			spareChunks.Put(c)
		}
	}
}

// next removes and returns the first buffered chunk. If there is none, it marks the writer as idle
// and returns nil.
func (o *outbox) next() *replyChunk {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.mu.chunks) <= o.mu.held {
		o.mu.isWriting = false
		o.written.Broadcast()
		return nil
	}
	first := o.mu.chunks[0]
	o.mu.chunks = slices.Delete(o.mu.chunks, 0, 1)
	return first
}
