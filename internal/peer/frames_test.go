package peer

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
)

// This file has helpers for tests that play a peer, and write its frames with generated code.

// emptyKey is the encoding of a key whose bucket type, bucket and name are empty.
var emptyKey = []byte{0, 0}

func marshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return b
}

// unmarshal decodes b into m and returns m. It drops the fields that peer.proto lacks.
func unmarshal[M proto.Message](t testing.TB, b []byte, m M) M {
	t.Helper()
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(b, m); err != nil {
		t.Fatal(err)
	}
	return m
}

// frameOf returns a frame with one message.
func frameOf(t testing.TB, m replica.Message) *peerpb.Frame {
	t.Helper()
	b, err := wire.AppendMessage(nil, 1, m)
	if err != nil {
		t.Fatal(err)
	}
	return &peerpb.Frame{Envelopes: []*peerpb.Envelope{unmarshal(t, b, new(peerpb.Envelope))}}
}

// goldenFrames reads all golden frames of package wire.
func goldenFrames(t testing.TB) (frames []*peerpb.Frame) {
	t.Helper()
	files, err := filepath.Glob("wire/testdata/frame.*.hex")
	if len(files) == 0 {
		t.Fatalf("found no golden frames: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		b, err := hex.DecodeString(strings.ReplaceAll(string(text), "\n", ""))
		if err != nil {
			t.Fatal(err)
		}
		frames = append(frames, unmarshal(t, b, new(peerpb.Frame)))
	}
	return frames
}
