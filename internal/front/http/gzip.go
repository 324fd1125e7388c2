package http

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
)

// This file compresses responses for clients that accept gzip, and decompresses request bodies.
//
// A compressed answer has the same ETag as a plain one, because programs use it as the key's
// context. No cache can mix the two up: responses are marked no-store, and range requests are not
// supported.

const (
	// compressorBytes is the memory that a compressor uses during one write. It holds none between
	// writes.
	compressorBytes = 320 << 10
	// gzipReaderBytes is the memory needed to decompress a request body.
	gzipReaderBytes = 64 << 10
	// firstPageBytes is a threshold: a listing is compressed if its first page is larger than this. It
	// is small because a page holds keys from only one partition.
	firstPageBytes = 256
)

// compressor produces a gzip stream incrementally.
type compressor struct {
	api  *API
	gzip *gzip.Writer
	out  bytes.Buffer
}

// newCompressor returns a compressor for the response, or nil if the client does not accept gzip.
func (x *requestState) newCompressor() *compressor {
	x.setVary()
	if !wantsGzip(x.r.Header.Values("Accept-Encoding")) {
		return nil
	}
	c := &compressor{api: x.api}
	c.gzip, _ = gzip.NewWriterLevel(&c.out, gzip.StatelessCompression) // fails only for an invalid level
	return c
}

func (x *requestState) setVary() { x.w.Header().Set("Vary", "Accept-Encoding") }

// add compresses a piece. It flushes, so c.out then holds all of the piece.
func (c *compressor) add(piece []byte) {
	c.api.compressing <- struct{}{}
	c.api.config.Answers.Add(compressorBytes)
	_, _ = c.gzip.Write(piece) // writing to a bytes.Buffer never fails
	c.api.config.Answers.Release(compressorBytes)
	<-c.api.compressing
}

func (c *compressor) end() { _ = c.gzip.Close() }

// take returns the compressed bytes produced since the last call.
func (c *compressor) take() []byte {
	made := c.out.Bytes()
	c.out = bytes.Buffer{}
	return made
}

// compressWhole returns the bytes to send for a large answer, and sets the headers for them. It
// leaves the answer as it is if there is no memory for a copy, or as soon as it turns out to shrink
// by less than an eighth, as pictures and archives do.
func (x *requestState) compressWhole(body []byte) []byte {
	c := x.newCompressor()
	if c == nil {
		return body
	}
	copyShare := memory.Reservation{Of: x.answerShare.Of, For: x.answerShare.For}
	defer copyShare.Release()
	copyShare.Add(int64(len(body)))
	if !copyShare.Of.Fits(0) {
		return body
	}
	done := 0
	for piece := range slices.Chunk(body, pieceBytes) {
		c.add(piece)
		done += len(piece)
		if c.out.Len() > done-done/8 {
			return body
		}
	}
	c.end()
	x.answerShare.Add(int64(c.out.Cap()))
	x.w.Header().Set("Content-Encoding", "gzip")
	return c.take()
}

// compressStream decides whether to compress a streaming response, based on its first part.
// Server-sent events are never compressed: most are too small to shrink, and many clients read them
// as raw bytes.
func (x *requestState) compressStream(contentType mediaType, first []byte) {
	if contentType == events || len(first) <= firstPageBytes {
		return
	}
	x.compressor = x.newCompressor()
	if x.compressor != nil {
		x.w.Header().Set("Content-Encoding", "gzip")
	}
}

// wantsGzip reports whether the lines of Accept-Encoding allow gzip, and don't prefer the plain answer.
func wantsGzip(lines []string) bool {
	weights := map[string]float64{}
	for entry := range strings.SplitSeq(strings.ToLower(strings.Join(lines, ",")), ",") {
		coding, q, _ := strings.Cut(entry, ";")
		// A malformed q-value counts as 0.
		weights[strings.TrimSpace(coding)], _ = strconv.ParseFloat(cmp.Or(strings.TrimPrefix(strings.TrimSpace(q),
			"q="), "1"), 64)
	}
	weight, named := weights["gzip"]
	if !named {
		weight = weights["*"]
	}
	return weight > 0 && weight >= weights["identity"]
}

// isGzipped reports whether the body of the request is in gzip. It refuses other codings.
func (x *requestState) isGzipped() (bool, error) {
	switch coding := strings.Join(x.r.Header["Content-Encoding"], ", "); strings.ToLower(coding) {
	case "", "identity":
		return false, nil
	case "gzip":
		return true, nil
	default:
		x.w.Header().Set("Accept-Encoding", "gzip")
		return false, withStatus(http.StatusUnsupportedMediaType, replica.Invalid("Content-Encoding",
			"is %.40q: use gzip, or send the body as it is, without this header", coding))
	}
}

// gzipBodyReader reads a body in gzip. Unlike gzip.NewReader, it reads nothing before its first Read.
type gzipBodyReader struct {
	packed io.Reader
	gzip   *gzip.Reader
}

// Read implements io.Reader.
func (u *gzipBodyReader) Read(to []byte) (n int, err error) {
	if u.gzip == nil {
		u.gzip, err = gzip.NewReader(u.packed)
		if err != nil {
			return 0, err
		}
	}
	return u.gzip.Read(to)
}
