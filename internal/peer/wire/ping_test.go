package wire

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestPing(t *testing.T) {
	ping, answer := replica.Ping{}, replica.PingAnswer{Unsynced: 1, LastSync: 2}
	checkGolden(t, frameOf(t, []replica.Message{ping, answer}, false), "testdata/frame.v9-ping.hex")
	b, err := AppendEnvelope(nil, replica.Envelope{ID: 1, Message: answer}, epoch0)
	if err != nil {
		t.Fatal(err)
	}
	if env, err := ParseEnvelope(b, epoch0); err != nil || env.Message != answer {
		t.Errorf("got %+v, %v", env.Message, err)
	}
}
