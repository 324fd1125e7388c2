package peer

import (
	"bytes"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
)

// Requests and answers above gRPC's size limit arrive whole, and so do small messages that are sent meanwhile.
func TestLargeMessages(t *testing.T) {
	t.Parallel()
	var n network
	object := make([]byte, grpcBytesMax+3*wire.PieceBytes/2)
	for i := range object {
		object[i] = byte(i / 1000)
	}
	a := startMember(t, &n, 1, echo{}, nil)
	startMember(t, &n, 2, echo{answer: func(env replica.Envelope) replica.Message {
		if _, ok := env.Message.(replica.Read); ok {
			return replica.ReadAnswer{Object: object}
		}
		return replica.StoreAnswer{Changed: bytes.Equal(env.Message.(replica.Store).Object, object)}
	}}, nil)
	eagerly.Until(t, "connected", func() bool { return a.Reachable(id(2)) })
	stored := a.ask(2, 0, replica.Store{Object: object}, time.Time{})
	if o := get(t, stored); o.err != nil || !o.env.Message.(replica.StoreAnswer).Changed {
		t.Errorf("a large request: %v", o.err)
	}
	read := a.ask(2, 0, replica.Read{Full: true}, time.Time{})
	small := a.ask(2, 0, store(1), time.Time{})
	if o := get(t, small); o.err != nil {
		t.Errorf("a small request behind one with a large answer: %v", o.err)
	}
	if a, ok := get(t, read).env.Message.(replica.ReadAnswer); !ok || !bytes.Equal(a.Object, object) {
		t.Errorf("a large answer: %v, %d bytes", ok, len(a.Object))
	}
}

// Over gRPC, nothing comes between the pieces of a message.
func TestPiecesOverGRPC(t *testing.T) {
	inMemory(t, func(t *testing.T, n *network) {
		a := startMember(t, n, 1, echo{}, nil)
		b := startMember(t, n, 2, echo{answer: func(env replica.Envelope) replica.Message {
			return replica.ReadAnswer{Object: make([]byte, len(env.Message.(replica.Read).Key.Key))}
		}}, nil)
		b.onlyGRPC.Store(true)
		outs := make(map[int]<-chan outcome)
		for i := range 6 {
			size := i + i%2*6*wire.PieceBytes
			outs[size] = a.ask(2, 0, replica.Read{Key: replica.Key{Key: string(make([]byte, size))}}, time.Time{})
		}
		for size, out := range outs {
			if o := get(t, out); o.err != nil || len(o.env.Message.(replica.ReadAnswer).Object) != size {
				t.Errorf("%d bytes: %v", size, o.err)
			}
		}
	})
}
