package pipe

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"strings"
	"sync"
	"testing"
)

// loop is a stream that receives what it has sent.
type loop chan []byte

func (l loop) Send(piece []byte) error {
	l <- piece
	return nil
}

func (l loop) Receive() ([]byte, error) {
	if piece, ok := <-l; ok {
		return piece, nil
	}
	return nil, io.EOF
}

// Each record is sent only after the one before has arrived, so none may stay in a buffer.
func TestRecordsArriveAtOnceUpToTheLimit(t *testing.T) {
	const limit = 3 << 20
	noise := make([]byte, limit+1)
	_, _ = rand.Read(noise)
	sizes := []int{0, 1, pieceBytes, historyBytes/2 - 4, historyBytes - 4, historyBytes, limit, limit + 1}
	p := New(make(loop, 1000))
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel()
	writing.Go(func() { _ = p.Write(ctx) })

	sendNext := func() error { return p.Send(Record{Kind: byte(len(sizes)), Body: noise[:sizes[0]]}) }
	if err := sendNext(); err != nil {
		t.Fatal(err)
	}
	err := p.Read(limit, func(r Record) error {
		if int(r.Kind) != len(sizes) || !bytes.Equal(r.Body, noise[:sizes[0]]) {
			t.Errorf("a record of %d bytes has arrived with kind %d and %d bytes", sizes[0], r.Kind, len(r.Body))
		}
		sizes = sizes[1:]
		return sendNext()
	})
	if len(sizes) != 1 || !strings.Contains(err.Error(), "the limit is") {
		t.Errorf("with %v left: %v", sizes, err)
	}
}

func TestWaitingRecordsAreBounded(t *testing.T) {
	p := New(nil)
	for i := range waitingMax + 1 {
		if err := p.Send(Record{}); (err != nil) != (i == waitingMax) {
			t.Fatalf("record %d: %v", i, err)
		}
	}
}

// The bytes are a Zstandard frame with one block that is not compressed.
func TestReadsVersion1(t *testing.T) {
	stream := make(loop, 1)
	stream <- []byte("\x28\xb5\x2f\xfd\x00\x38" + "\x20\x00\x00" + "\x07\x02hi")
	close(stream)
	var got Record
	err := New(stream).Read(2, func(r Record) error { got = r; return nil })
	if err == nil || got.Kind != 7 || string(got.Body) != "hi" {
		t.Errorf("got %+v, and then %v", got, err)
	}
}
