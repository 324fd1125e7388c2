package peer

import (
	"runtime"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/peer/wire"
)

// stallRate is the lowest supported network speed, in bytes per second. A frame counts as stalled
// after its transmission time at this rate plus Config.StallAfter.
const stallRate = 1 << 20

// timeOrigin is the reference point for times that are stored as integers. Durations since
// timeOrigin use the monotonic clock, so setting the wall clock can't make a frame look stalled.
var timeOrigin = clock.Now().Add(-time.Nanosecond)

// frameWriter writes the frames of one session. After the hello, nothing else writes to its stream.
type frameWriter struct {
	s    *session
	wake wakeSignal // signaled when a message is queued, a heartbeat is due, or the session ends
	// heartbeat is set to make the writer send a frame even if no message is queued.
	heartbeat atomic.Bool
	stalls    watchdog
	// goAway, if not 0, is the id of the first request that this member ignores because it is shutting
	// down. It is sent in a final frame once the queues are empty.
	goAway atomic.Uint64

	// These fields describe the latest frame write: its start time in nanoseconds since timeOrigin, its
	// size, and whether it is still in progress.
	began, bytes atomic.Int64
	writing      atomic.Bool
	// The field before is the size of the messages sent just before the current frame. The peer may
	// still be processing them, so the stall check allows time for them too.
	before int
	// These fields detect a frozen peer on a direct connection. The field unheard counts the bytes
	// sent since the peer's last frame arrived. Once it exceeds windowBytes, the stall timeout
	// counts from inWindow: the start time of the last write that began within that limit.
	unheard, inWindow atomic.Int64

	items []queuedMessage
	frame []byte         // reused; the first headerBytes are reserved for the length prefix
	large []largeMessage // up to one request and one answer; large[0] is being sent
}

// largeMessage is an encoded envelope that is sent in pieces.
type largeMessage struct {
	rest  []byte  // not sent yet
	bytes int     // the message's size; see wire.Item.Bytes
	buf   *[]byte // the buffer with the whole envelope, from getBuffer
}

// run writes the waiting messages whenever it is woken, until the session ends or the stream breaks.
func (p *frameWriter) run() error {
	p.frame = make([]byte, headerBytes)
	for p.s.ctx.Err() == nil {
		if !p.s.direct {
			// Other goroutines that are about to queue a message get the chance to do so. For gRPC,
			// a frame with sixteen messages costs hardly more than a frame with one.
			runtime.Gosched()
		}
		goAway := p.goAway.Load() // load before dequeuing, so that all earlier answers are sent first
		p.items = p.s.take(p.items[:0], len(p.large) == 0)
		var err error
		switch {
		case len(p.items) > 0 || len(p.large) > 0:
			err = p.write()
		case goAway != 0:
			return p.sendGoAway(goAway)
		case p.heartbeat.Swap(false):
			err = p.send(p.s.positions.appendNews(p.frame[:headerBytes]), clock.Now())
		default:
			if cap(p.frame) > 2*socketBytes {
				p.frame = make([]byte, headerBytes)
			}
			<-p.wake
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sendGoAway sends the last frame, and waits for the end of the session.
func (p *frameWriter) sendGoAway(firstIgnored uint64) error {
	frame := wire.AppendGoAway(p.frame[:headerBytes], firstIgnored)
	err := p.send(p.s.positions.appendNews(frame), clock.Now())
	if err == nil {
		<-p.s.ctx.Done()
	}
	return err
}

// write sends the small messages of p.items in one frame, followed by the next piece of a large
// message. If the session can't interleave other frames between pieces, it sends all pieces.
func (p *frameWriter) write() error {
	now := clock.Now()
	p.frame = p.frame[:headerBytes]
	messages, bytes := 0, 0
	for i := range p.items {
		it := &p.items[i]
		if err := p.encode(it, now); err != nil {
			p.s.reject(*it, err)
		} else if !it.isLarge() {
			messages++
			bytes += it.Bytes
		}
	}
	clear(p.items)
	if messages > 0 {
		p.frame = p.s.positions.appendNews(p.frame)
		if err := p.send(p.frame, now); err != nil {
			return err
		}
		p.sent(messages, bytes)
	}
	for len(p.large) > 0 {
		if err := p.writePiece(); err != nil || p.s.interleaves() {
			return err
		}
	}
	return nil
}

// encode appends a small message to the current frame, or queues a large one to be sent in pieces.
func (p *frameWriter) encode(it *queuedMessage, now time.Time) (err error) {
	if !it.isLarge() {
		p.frame, err = wire.AppendToFrame(p.frame, &it.Item, now)
		return err
	}
	buf := getBuffer(it.Bytes)
	encoded, err := wire.AppendItem(*buf, &it.Item, now)
	if err == nil {
		p.large = append(p.large, largeMessage{encoded, it.Bytes, buf})
	}
	return err
}

func (p *frameWriter) writePiece() error {
	m := &p.large[0]
	n := min(len(m.rest), wire.PieceBytes)
	p.frame = wire.AppendPiece(p.frame[:headerBytes], m.rest[:n], len(m.rest)-n)
	m.rest = m.rest[n:]
	if err := p.send(p.frame, clock.Now()); err != nil || len(m.rest) > 0 {
		return err
	}
	p.sent(1, m.bytes)
	putBuffer(m.buf)
	p.large[0] = largeMessage{}
	p.large = p.large[1:]
	return nil
}

// send writes a frame to the stream, and arms the stall watchdog.
func (p *frameWriter) send(frame []byte, now time.Time) error {
	p.bytes.Store(int64(p.before + len(frame)))
	p.began.Store(int64(now.Sub(timeOrigin)))
	if p.s.direct {
		if p.unheard.Load() <= windowBytes {
			p.inWindow.Store(p.began.Load())
		}
		p.unheard.Add(int64(len(frame)))
	}
	p.writing.Store(true)
	p.stalls.arm()
	err := p.s.stream.send(frame)
	p.writing.Store(false)
	p.before = 0
	if err == nil && len(frame) > headerBytes {
		p.s.link.counters.framesSent.Add(1)
	}
	return err
}

// sent updates the traffic counters for messages that were sent completely.
func (p *frameWriter) sent(messages, bytes int) {
	p.before = bytes
	p.s.link.counters.messagesSent.Add(uint64(messages))
	p.s.link.counters.bytesSent.Add(uint64(bytes))
}

// beat makes the writer send a frame, even if no message is queued.
func (p *frameWriter) beat() {
	p.heartbeat.Store(true)
	p.wake.notify()
}

// stalled reports whether the peer has stopped reading. Call it when the timer of p.stalls fires.
// Either of these is a stall if it lasts too long:
//   - A write is blocked.
//   - More than windowBytes remain unacknowledged (see ackEveryBytes). Writes may still
//     succeed then, because the kernel of a frozen peer accepts many megabytes.
func (p *frameWriter) stalled(now time.Time, after time.Duration) bool {
	p.stalls.disarm()
	isPastWindow := p.unheard.Load() > windowBytes
	if !isPastWindow && !p.writing.Load() {
		return false
	}
	p.stalls.arm()
	since, bytes := p.began.Load(), p.bytes.Load()
	if isPastWindow {
		since, bytes = p.inWindow.Load(), bytes+windowBytes
	}
	return now.Sub(timeOrigin)-time.Duration(since) > after+time.Duration(bytes)*(time.Second/stallRate)
}
