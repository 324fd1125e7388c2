package http

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
)

// This file reads request bodies and writes responses. The client controls how long that takes, so
// both time and memory are limited here.

const (
	// Timeouts apply to each piece of pieceBytes: sendWithin for a request body, and takeWithin for a
	// response. So a large value can cross a slow link, but a stalled client is dropped. takeWithin is
	// longer because a client may pause to process what it has received.
	pieceBytes = 64 << 10
	sendWithin = 10 * time.Second
	takeWithin = 30 * time.Second
	// smallBytes is the size up to which a request body or response is not charged to a memory limit.
	// The connection limit bounds that memory, and slow clients with large bodies can't lock out small
	// requests.
	smallBytes = 16 << 10
	// discardBytesMax is how much of a refused body is read and dropped.
	discardBytesMax = 64 << 20
)

var errNoMemoryForBody, errNoMemoryForAnswer = noMemoryFor("requests"), noMemoryFor("answers")

func noMemoryFor(what string) error {
	return &replica.Error{
		Kind: replica.KindOverloaded, RetryAfter: time.Second,
		Message: fmt.Sprintf("the member has no memory left for large HTTP %s in flight (--memory)", what),
	}
}

// grow raises the memory reservation s to total bytes, and reports whether the request may
// continue.
func grow(s *memory.Reservation, total int) bool {
	more := int64(total) - s.Held()
	if total <= smallBytes || more <= 0 {
		return true
	}
	held := s.Add(more)
	return s.Of.Admits(held) || s.Of.ShareOf(s.For).Guarantees(0)
}

// readBody reads the request body into x.body. The buffer grows as bytes arrive, instead of being
// sized by Content-Length up front.
func (x *requestState) readBody() error {
	packed, err := x.isGzipped()
	announced := x.r.ContentLength // -1 if the body comes in chunks
	if err != nil || announced == 0 {
		return err
	}
	from := io.Reader(x.r.Body)
	overhead := 0
	if packed { // All limits count the unpacked bytes.
		from = &gzipBodyReader{packed: from}
		overhead = gzipReaderBytes
		announced = -1
	}
	most, limit := 0, ""
	if x.route.body.limit != nil {
		limits, err := x.session.Limits()
		if err != nil {
			return err
		}
		most, limit = x.route.body.limit(limits)
	}
	if announced > int64(most) {
		return bodyTooLarge(strconv.FormatInt(announced, 10), most, limit)
	}
	readMax := int(announced)
	if announced < 0 {
		readMax = most + 1 // read one extra byte to detect an oversized body
	}
	var body []byte
	for due := 0; len(body) < readMax; {
		if len(body) == cap(body) {
			size := min(max(2*len(body), smallBytes), readMax)
			if !grow(&x.bodyShare, size+overhead) {
				return errNoMemoryForBody
			}
			body = append(make([]byte, 0, size), body...)
		}
		if len(body) >= due {
			due = len(body) + pieceBytes
			_ = x.control.SetReadDeadline(clock.Now().Add(sendWithin)) // if this fails, the read fails too
		}
		n, err := from.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			// After invalid gzip data, the rest of the body can still be read.
			x.bodyBroke = !packed || errors.Is(err, os.ErrDeadlineExceeded)
			return brokenBody(err, len(body))
		}
	}
	if len(body) > most {
		return bodyTooLarge(fmt.Sprint("more than ", most), most, limit)
	}
	if announced < 0 { // Drop spare capacity: a cache may keep the value, and accounts only for its length.
		body = append([]byte(nil), body...)
	}
	x.body = body
	x.bodyRead = true
	return nil
}

func bodyTooLarge(size string, most int, limit string) error {
	if limit == "" {
		return replica.Invalid("body", "this route accepts no body: its options are query parameters")
	}
	return withStatus(http.StatusRequestEntityTooLarge,
		replica.Invalid("body", "has %s bytes, above the limit of %d (%s)", size, most, limit))
}

func brokenBody(err error, got int) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return withStatus(http.StatusRequestTimeout, replica.Invalid("body",
			"came too slowly after %d bytes: send at least %s in %v", got, bytesize.Format(pieceBytes), sendWithin))
	}
	return replica.Invalid("body", "can't be read after %d bytes: %v", got, err)
}

// refuse sends the answer to a request that has failed, perhaps before its body was read.
//
// Many clients read no answer until they have sent the whole body. If the member closed the
// connection immediately, they would see a broken pipe and not the reason. So it answers first, for
// the clients that do read, and then drops the rest of the body.
func (x *requestState) refuse(status int, document []byte) {
	if x.bodyRead || x.r.ContentLength == 0 {
		x.send(status, anyJSON, document)
		return
	}
	x.bodyShare.Release()
	x.w.Header().Set("Connection", "close")
	_ = x.control.EnableFullDuplex() // always supported by HTTP/1.1
	x.send(status, anyJSON, document)
	if x.control.Flush() == nil && !x.bodyBroke {
		_ = x.control.SetReadDeadline(clock.Now().Add(sendWithin))
		_, _ = io.CopyN(io.Discard, x.r.Body, discardBytesMax) // the connection ends in any case
	}
}

// These headers keep browsers from running a stored value as a page in the member's origin, and
// keep other sites from embedding it.
var bodyHeaders = http.Header{
	"Content-Security-Policy":      {"sandbox; default-src 'none'; frame-ancestors 'none'"},
	"X-Content-Type-Options":       {"nosniff"},
	"Cross-Origin-Resource-Policy": {"same-origin"},
	"Cache-Control":                {"no-store"},
}

// begin sends the status and the headers of an answer that has a body.
func (x *requestState) begin(status int, contentType mediaType) {
	h := x.w.Header()
	for name, values := range bodyHeaders {
		h[name] = values
	}
	h["Content-Type"] = []string{string(contentType)}
	x.sendStatus(status)
}

// sendStatus sends the status and the headers.
func (x *requestState) sendStatus(status int) {
	x.fitHeaders()
	x.allowPiece()
	x.w.WriteHeader(status)
}

// allowPiece extends the write deadline for the next piece of the response.
func (x *requestState) allowPiece() {
	_ = x.control.SetWriteDeadline(clock.Now().Add(takeWithin)) // if this fails, the write fails too
}

// reserveAnswer reserves memory for a response of the given size, and returns an error if there is
// none. It never fails for a write, because the error would wrongly imply that the write had no
// effect.
func (x *requestState) reserveAnswer(bytes int) error {
	if !grow(&x.answerShare, bytes) && !x.route.writes {
		return errNoMemoryForAnswer
	}
	return nil
}

// send sends a whole answer.
func (x *requestState) send(status int, contentType mediaType, body []byte) {
	if len(body) > smallBytes {
		body = x.compressWhole(body)
	}
	x.w.Header()["Content-Length"] = []string{strconv.Itoa(len(body))}
	x.begin(status, contentType)
	if len(body) <= pieceBytes {
		_, _ = x.w.Write(body) // the client may be gone
	} else {
		_ = x.write(body)
	}
}

// write sends a part of an answer.
func (x *requestState) write(part []byte) error {
	for len(part) > 0 {
		x.allowPiece()
		n, err := x.w.Write(part[:min(len(part), pieceBytes)])
		if err != nil {
			return err
		}
		part = part[n:]
	}
	return nil
}

// stream writes and flushes one part of a streaming response. The first call also sends the
// headers.
func (x *requestState) stream(contentType mediaType, part []byte) error {
	if !x.streaming {
		x.streaming = true
		x.w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx would buffer the stream
		x.compressStream(contentType, part)
		x.begin(http.StatusOK, contentType)
	}
	if x.compressor != nil {
		x.compressor.add(part)
		part = x.compressor.take()
	}
	if err := x.write(part); err != nil {
		return err
	}
	return x.control.Flush()
}

// endStream writes the gzip trailer, if the response is a compressed stream.
func (x *requestState) endStream() {
	if x.compressor != nil {
		x.compressor.end()
		_ = x.write(x.compressor.take()) // the client may be gone
	}
}
