package grpc

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica/causal"
)

// TestLargeKeyInParts: if a key is too large for one answer, the error says that it can be read in parts. No
// part is much larger than a value.
func TestLargeKeyInParts(t *testing.T) {
	kv := newKV(new(vast), admitAll{})
	ask := &ringdv1.GetRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("vast")}}
	_, err := kv.Get(t.Context(), ask)
	if said := status.Convert(err).Details(); status.Code(err) != codes.InvalidArgument || len(said) != 1 || !said[0].(*ringdv1.ErrorDetail).TooLarge {
		t.Errorf("read at once: %v, %v", err, said)
	}
	s := &sent[ringdv1.GetResponse]{ctx: t.Context()}
	if err := kv.GetInParts(ask, s); err != nil {
		t.Fatal(err)
	}
	siblings := 0
	for i, part := range s.got {
		siblings += len(part.Siblings)
		if part.Found != (i == 0) || proto.Size(part) > partBytes+len(oneMiB) {
			t.Errorf("part %d has %d bytes, found: %v", i, proto.Size(part), part.Found)
		}
	}
	if siblings != 33 {
		t.Errorf("the parts have %d siblings of 33", siblings)
	}
}

// Small siblings share a part, and all arrive in order. A failure to send a part fails the read.
func TestPartsHaveEverySibling(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		var siblings []causal.Sibling
		for _, size := range []int{partBytes / 3, partBytes/3 + 1, partBytes/3 + 2, partBytes, 1} {
			siblings = append(siblings, causal.Sibling{Value: oneMiB[:size]})
		}
		f.result.Object = objectOf(siblings...)
		get := requestFor("get", "", "")
		equal(t, "the parts add up to the whole", proto.Equal(f.askBy("in parts", get), f.ask(get)), true)
		s := &sent[ringdv1.GetResponse]{ctx: f.ctx, fails: 1}
		if err := f.kv.GetInParts(gets(1).Requests[0].GetGet(), s); err == nil {
			t.Error("the read succeeded although its second part was not sent")
		}
		equal(t, "siblings in the first part", len(s.got[0].Siblings), 2)
	})
}

// Only inPartsMax keys are read in parts at a time. A further read waits until its client gives up.
func TestReadsInPartsTakeTurns(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.latency = time.Minute
		read := func(ctx context.Context) error {
			return f.kv.GetInParts(gets(1).Requests[0].GetGet(), &sent[ringdv1.GetResponse]{ctx: ctx})
		}
		var running sync.WaitGroup
		for range inPartsMax {
			running.Go(func() { equal(t, "error", read(f.ctx), nil) })
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(f.ctx, time.Second)
		defer cancel()
		equal(t, "a further read", status.Code(read(ctx)), codes.DeadlineExceeded)
		running.Wait()
		equal(t, "keys read", len(f.calls), inPartsMax)
	})
}

// unreadParts is the stream of a client that does not read.
type unreadParts struct{ sent[ringdv1.GetResponse] }

func (s *unreadParts) Send(*ringdv1.GetResponse) error {
	<-s.ctx.Done()
	return s.ctx.Err()
}

// Clients that don't read keep their turns only until another read needs one.
func TestStalledReadsInPartsGiveWay(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		get, ended := gets(1).Requests[0].GetGet(), make(chan error, inPartsMax)
		ctx, cancel := context.WithTimeout(f.ctx, time.Minute+2*partWithin)
		for range inPartsMax {
			go func() { ended <- f.kv.GetInParts(get, &unreadParts{sent[ringdv1.GetResponse]{ctx: ctx}}) }()
		}
		time.Sleep(time.Minute)
		equal(t, "reads that ended while none waited", len(ended), 0)
		equal(t, "a further read", f.kv.GetInParts(get, &sent[ringdv1.GetResponse]{ctx: ctx}), nil)
		equal(t, "a stalled read", status.Code(<-ended), codes.ResourceExhausted)
		cancel()
		synctest.Wait()
	})
}
