package pipe

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

const (
	// pieceBytes is the maximum size of a message on the stream, unless a Sizer allows more. Sending
	// that much takes two seconds at 64 kbit/s, so even a slow connection delivers messages often
	// enough not to time out.
	pieceBytes = 16 << 10
	// historyBytes is the size of the compression window. Each end needs a few times as much memory per
	// direction.
	historyBytes = 128 << 10
	// waitingMax bounds the send queue. It is several times the number of records in flight while both
	// ends keep reading.
	waitingMax = 1024
)

// Stream is an ordered transport for byte slices. Send may retain its argument.
type Stream interface {
	Send([]byte) error
	Receive() ([]byte, error)
}

// Sizer lets a Pipe send larger messages. Only [Pipe.Write] calls it.
type Sizer interface {
	// Limit returns the maximum size of the next message. A limit below the usual one has no effect.
	Limit() int
	// Sent is called after the stream has taken a message.
	Sent(bytes int)
}

// Record is one message sent through a Pipe.
type Record struct {
	Kind byte
	Body []byte
}

// Pipe is one end of a stream of records.
type Pipe struct {
	// Sizer is optional, and must be set before Write is called.
	Sizer Sizer

	stream  Stream
	waiting chan Record
}

// New returns a pipe over s.
func New(s Stream) *Pipe { return &Pipe{stream: s, waiting: make(chan Record, waitingMax)} }

// Send queues r for [Pipe.Write]. It does not block, and is safe for concurrent use.
func (p *Pipe) Send(r Record) error {
	select {
	case p.waiting <- r:
		return nil
	default:
		return fmt.Errorf("send queue is full: the other site has not read %d messages", waitingMax)
	}
}

// Write writes records until ctx ends or the stream fails.
func (p *Pipe) Write(ctx context.Context) error {
	pieces := &pieceWriter{stream: p.stream, sizer: p.Sizer}
	out, err := zstd.NewWriter(pieces, zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithWindowSize(historyBytes),
		zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false))
	var head []byte
	for err == nil {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case r := <-p.waiting:
			head = binary.AppendUvarint(append(head[:0], r.Kind), uint64(len(r.Body)))
			if _, err = out.Write(head); err == nil {
				_, err = out.Write(r.Body)
			}
		}
		if err == nil && len(p.waiting) == 0 {
			if err = out.Flush(); err == nil {
				err = pieces.flush()
			}
		}
	}
	return err
}

// Read calls the given function for each received record. It returns when that function or the
// stream fails, or when a record's body is larger than bytesMax.
func (p *Pipe) Read(bytesMax int, take func(Record) error) error {
	plain, err := zstd.NewReader(&pieceReader{stream: p.stream}, zstd.WithDecoderConcurrency(1),
		zstd.WithDecoderMaxWindow(historyBytes))
	if err != nil {
		return err
	}
	defer plain.Close()
	for in := bufio.NewReader(plain); err == nil; {
		var r Record
		if r, err = readRecord(in, bytesMax); err == nil {
			err = take(r)
		}
	}
	return err
}

func readRecord(in *bufio.Reader, bytesMax int) (r Record, err error) {
	r.Kind, err = in.ReadByte()
	if err != nil {
		return r, err
	}
	size, err := binary.ReadUvarint(in)
	if err == nil && size > uint64(bytesMax) {
		err = fmt.Errorf("reading from the other site: a message has %d bytes, and the limit is %d", size, bytesMax)
	}
	// The body grows as it arrives, so that a wrong length costs no memory.
	for have := 0; err == nil && have < int(size); have = len(r.Body) {
		more := min(int(size)-have, max(have, 4*historyBytes))
		r.Body = slices.Grow(r.Body, more)[:have+more]
		_, err = io.ReadFull(in, r.Body[have:])
	}
	return r, err
}

// pieceWriter cuts its input into messages. It holds back an incomplete message until flush.
type pieceWriter struct {
	stream Stream
	sizer  Sizer
	rest   []byte
}

func (w *pieceWriter) Write(b []byte) (_ int, err error) {
	w.rest = append(w.rest, b...)
	for err == nil && len(w.rest) >= w.limit() {
		err = w.sendPiece()
	}
	return len(b), err
}

func (w *pieceWriter) flush() (err error) {
	for err == nil && len(w.rest) > 0 {
		err = w.sendPiece()
	}
	w.rest = nil
	return err
}

func (w *pieceWriter) limit() int {
	if w.sizer == nil {
		return pieceBytes
	}
	return max(pieceBytes, w.sizer.Limit())
}

func (w *pieceWriter) sendPiece() error {
	n := min(len(w.rest), w.limit())
	err := w.stream.Send(w.rest[:n:n])
	w.rest = w.rest[n:]
	if w.sizer != nil {
		w.sizer.Sent(n)
	}
	return err
}

type pieceReader struct {
	stream Stream
	rest   []byte
}

func (r *pieceReader) Read(b []byte) (n int, err error) {
	for len(r.rest) == 0 && err == nil {
		r.rest, err = r.stream.Receive()
	}
	n = copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, err
}
