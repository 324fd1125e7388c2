package backupfile

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
)

// A frame's checksum depends only on the frame and on the 32 bytes before it. So the intact frames of
// a damaged stream can be found and verified without those that are lost.

// trustedBytesMin is the least size of a span between two gaps. A stored value may itself contain
// frames, but DEFLATE copies less than this of it in one piece.
const trustedBytesMin = 64 << 10

// span is a sequence of intact frames in a damaged stream.
type span struct {
	from, to   framePosition
	followsGap bool
	// isLast is true if the span ends with an end frame.
	isLast bool
}

// intactFrames describes what is left of a damaged stream.
type intactFrames struct {
	// open returns the stream, with any bytes in place of the lost ones.
	open  func() io.Reader
	spans []span
	// hasSecondHeader is true if another backup seems to begin within the stream.
	hasSecondHeader bool
}

// findIntactFrames reads a damaged stream to its end.
func findIntactFrames(open func() io.Reader) (*intactFrames, error) {
	found := &intactFrames{open: open}
	s := &frameScanner{in: bufio.NewReader(open())}
	for {
		kind, err := s.skipToHead()
		if err == io.EOF {
			break
		} else if err != nil {
			return nil, err
		}
		if err := found.addFrame(s, kind); err != nil {
			return nil, err
		}
	}
	found.spans = slices.DeleteFunc(found.spans, func(p span) bool {
		endsStream := p.isLast && p.to.offset == s.at.offset
		return p.followsGap && !endsStream && p.to.offset-p.from.offset < trustedBytesMin
	})
	return found, nil
}

// addFrame reads the frame at which s stands, and adds it to the spans if it is intact.
func (f *intactFrames) addFrame(s *frameScanner, kind byte) error {
	from := s.at
	isFirst := from.offset == int64(len(magic))
	if isFirst {
		from.sum = [sha256.Size]byte{}
	} else if kind == headerFrame {
		f.hasSecondHeader = true
	}
	to := from
	_, _, err := to.readFrame(s)
	last := len(f.spans) - 1
	switch {
	case errors.Is(err, ErrCorrupt), errors.Is(err, ErrTruncated):
	case err != nil:
		return err
	case isFirst:
		f.spans = append(f.spans, span{from: to, to: to}) // readers begin after the header
	case last >= 0 && f.spans[last].to == from:
		f.spans[last].to = to
		f.spans[last].isLast = kind == endFrame
	default:
		f.spans = append(f.spans, span{from: from, to: to, followsGap: true, isLast: kind == endFrame})
	}
	return nil
}

func (f *intactFrames) bytes() (n int64) {
	for _, p := range f.spans {
		n += p.to.offset - p.from.offset
	}
	return n
}

// newReader returns a reader of the intact frames, for a stream with the given header.
func (f *intactFrames) newReader(h Header) *reader {
	return &reader{in: f.open(), header: h, isSalvaged: true, spans: f.spans}
}

// skipGap moves the reader of a damaged stream to its next intact frame, or ends it.
func (r *reader) skipGap() error {
	for ; len(r.spans) > 0; r.spans = r.spans[1:] {
		next := r.spans[0]
		if r.at.offset < next.from.offset {
			if _, err := io.CopyN(io.Discard, r.in, next.from.offset-r.at.offset); err != nil {
				return err
			}
			r.at = next.from
			r.hasSkipped = r.hasSkipped || next.followsGap
		}
		if r.at.offset < next.to.offset {
			return nil
		}
	}
	r.ended = true
	r.hasSkipped = true
	return nil
}

// frameScanner searches a stream for frames.
type frameScanner struct {
	in *bufio.Reader
	// at is the position of a frame that would begin here. Its checksum is the bytes that were read last.
	at framePosition
}

func (s *frameScanner) Read(p []byte) (int, error) {
	n, err := s.in.Read(p)
	tail := p[max(0, n-sha256.Size):n]
	kept := copy(s.at.sum[:], s.at.sum[len(tail):])
	copy(s.at.sum[kept:], tail)
	s.at.offset += int64(n)
	return n, err
}

// skipToHead skips the bytes before the next valid head of a frame, and returns the frame's kind. It
// returns io.EOF if there is none.
func (s *frameScanner) skipToHead() (kind byte, _ error) {
	skipped := make([]byte, 1)
	for {
		head, err := s.in.Peek(headBytes)
		if err != nil {
			return 0, err
		}
		if isValidHead(head) {
			return head[0], nil
		}
		if _, err := s.Read(skipped); err != nil {
			return 0, err
		}
	}
}
