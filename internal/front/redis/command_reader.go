package redis

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
)

const (
	// argumentsMax is the maximum number of arguments in a command. A byte limit is not enough, because
	// tiny arguments use many times their size in memory.
	argumentsMax = 1 << 20
	// gatherWithin is how long to wait for the rest of a partly received command before executing the
	// commands already read.
	gatherWithin = time.Millisecond
	// tailWithin is how long the rest of a broken pipeline may take to arrive.
	tailWithin = 20 * time.Millisecond
)

// preLoginLimits bound a command before the first login. They are large enough for HELLO with all
// its options.
var preLoginLimits = resp.Limits{ArgumentsMax: 10, BytesMax: ownBytes / 2}

// A commandReader reads commands from a connection. Before it blocks for more input, it executes
// and answers the commands already read.
type commandReader struct {
	conn   *conn
	reader *resp.Reader
	// taken is the memory reserved in conn.share for the most recent command.
	taken int
	// These fields detect a client that stalls in the middle of a command. They hold the time spent
	// waiting and the bytes received, and are reset after every chunkBytes.
	waited  time.Duration
	arrived int
	// ahead buffers input that arrived during a blocking command or a pause. It is charged to conn.share.
	ahead []byte
	// readAt is when the last read from the socket returned.
	readAt time.Time
	// backlogOf is the end of the last pause after which readBacklog was called.
	backlogOf time.Time
}

func newCommandReader(c *conn) *commandReader {
	in := &commandReader{conn: c}
	in.reader = resp.NewReader(in)
	in.reader.Reserve = in.reserve
	return in
}

// next returns the next command, and releases the memory of the one before.
func (in *commandReader) next() ([]string, error) {
	c := in.conn
	c.share.release(in.keep())
	if !c.isAdmitted || !c.share.take(0) {
		// Write pending replies first if memory is short or the client has not logged in. Replies
		// to such a client must not use the shared memory budget at all.
		c.flushBatch()
		c.out.drain()
	}
	if err := in.reader.Wait(); err != nil {
		return nil, err
	}
	in.waited, in.arrived = 0, 0
	return in.reader.Command(in.limits())
}

// keep transfers the memory reserved for the most recent command to the caller, and returns its
// size. The caller must release it from conn.share.
func (in *commandReader) keep() (bytes int) {
	bytes, in.taken = in.taken, 0
	return bytes
}

func (in *commandReader) limits() resp.Limits {
	if !in.conn.isAdmitted && in.conn.server.config.NeedsLogin() {
		return preLoginLimits
	}
	limits, err := in.conn.session.Limits()
	if err != nil {
		return preLoginLimits
	}
	return resp.Limits{ArgumentsMax: argumentsMax, BytesMax: limits.ValueBytesMax + limits.BatchBytesMax}
}

// tooLarge returns the error reply for a command that exceeds the size limits.
func (in *commandReader) tooLarge() resp.Reply {
	if refusal, ok := in.conn.logIn(); !ok {
		return refusal
	}
	if _, err := in.conn.session.Limits(); err != nil {
		return request.RedisFailure(err)
	}
	return resp.Errorf("ERR command too large: the limits are %d arguments and %d bytes (the sum of the settings value_bytes_max and batch_bytes_max)",
		argumentsMax, in.limits().BytesMax)
}

// reserve takes memory for a part of a command. If none is free, the connection first completes its
// earlier commands and writes their replies.
func (in *commandReader) reserve(bytes int) error {
	c := in.conn
	if !c.share.take(bytes) {
		c.flushBatch()
		c.out.drain()
		if in.taken+bytes <= ownBytes/2 { // always admit tiny commands, so that EXEC or DISCARD can free a MULTI's memory
			c.share.force(bytes)
		} else if !c.share.takeUrgent(bytes) {
			c.share.release(in.keep()) // release the memory now, because skipping the rest of the command may take long
			return errBuffersFull
		}
	}
	in.taken += bytes
	return nil
}

// Read implements io.Reader.
func (in *commandReader) Read(p []byte) (int, error) {
	c := in.conn
	if len(in.ahead) > 0 {
		return in.takeAhead(p), nil
	}
	if in.reader.IsInCommand() && in.gainsByGathering() {
		if n, err := in.readUntil(p, clock.Now().Add(gatherWithin)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
	}
	c.flushBatch()
	if c.batch.isBroken() && !in.reader.IsInCommand() {
		if n, err := in.readTail(p); !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		c.endPipeline()
	}
	c.out.flush()
	if !in.reader.IsInCommand() {
		return in.readUntil(p, time.Time{})
	}
	began := clock.Now()
	n, err := in.readUntil(p, began.Add(stallWithin-in.waited))
	in.waited += time.Since(began)
	in.arrived += n
	if in.arrived >= chunkBytes {
		in.waited, in.arrived = 0, 0
	}
	return n, err
}

// readTail reads more of a broken pipeline, and times out at its end.
func (in *commandReader) readTail(p []byte) (int, error) {
	c := in.conn
	n, err := in.readUntil(p, c.batch.brokenAt.Add(tailWithin))
	if errors.Is(err, os.ErrDeadlineExceeded) && isReadable(c.raw) { // a read fails after its deadline even if bytes wait
		return in.readUntil(p, clock.Now().Add(stallWithin))
	}
	return n, err
}

// gainsByGathering reports whether further commands would share work with those already read: a batch, or
// the wait for published messages and the write of their replies.
func (in *commandReader) gainsByGathering() bool {
	return len(in.conn.batch.slots) > 0 || in.conn.out.awaitsMessages()
}

func (in *commandReader) readUntil(p []byte, deadline time.Time) (int, error) {
	_ = in.conn.raw.SetReadDeadline(deadline)
	if in.conn.isEnding.Load() {
		// The line above may have overwritten the deadline that conn.end set to interrupt reads.
		return 0, io.EOF
	}
	n, err := in.conn.stream.Read(p)
	in.readAt = clock.Now()
	return n, err
}
