package topic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/ring"
)

// world has hubs that are linked in memory.
type world struct {
	t     testing.TB
	bytes int
	// mu guards the elements of hubs against dials.
	mu      sync.Mutex
	hubs    []*node
	serving sync.WaitGroup
	// links counts the open links, and crossed the messages that were sent on any.
	links, crossed atomic.Int64
	// lacksTime makes the time of day unknown.
	lacksTime atomic.Bool
}

func (w *world) timeOfDay() clock.Span {
	if w.lacksTime.Load() {
		return clock.Unknown(time.Now())
	}
	return clock.Exactly(time.Now())
}

// node is a hub. Its faults hit the links that others have dialed to it.
type node struct {
	*Hub
	w  *world
	id ring.MemberID
	// start is the number of the present start.
	start       uint64
	isUncounted atomic.Bool
	mu          sync.Mutex
	// reachable ends with cut, and thawed is closed unless the links stand still.
	reachable    context.Context
	cut          context.CancelFunc
	thawed       chan struct{}
	refusesLinks bool
	// holds chooses the frames that wait for thawed. Nil chooses all.
	holds func(frame any) bool
}

const testBytes = 32 << 20

func newWorld(t testing.TB, members, bytes int) *world {
	w := &world{t: t, bytes: bytes}
	t.Cleanup(w.serving.Wait)
	for i := range members {
		w.hubs = append(w.hubs, w.newNode(ring.MemberID{byte(i)}, 1))
	}
	w.setMembers(members)
	return w
}

func (w *world) newNode(id ring.MemberID, start uint64) *node {
	n := &node{w: w, id: id, start: start, thawed: make(chan struct{})}
	n.Hub = NewHub(Config{Memory: memory.Unpooled(int64(w.bytes / 2)), Dial: w.dial, Starts: n.starts, TimeOfDay: w.timeOfDay, Logger: slog.New(slog.DiscardHandler)})
	n.reachable, n.cut = context.WithCancel(w.t.Context())
	close(n.thawed)
	w.t.Cleanup(n.Close)
	return n
}

func (n *node) starts() (earlier, present uint64) {
	if n.isUncounted.Load() {
		return n.start - 1, 0
	}
	return n.start - 1, n.start
}

func withThree(t *testing.T, test func(t *testing.T, a, b, c *node)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, testBytes)
		test(t, w.hubs[0], w.hubs[1], w.hubs[2])
	})
}

// setMembers makes the first n hubs the cluster.
func (w *world) setMembers(n int) {
	for self, h := range w.hubs {
		names := make(map[ring.MemberID]Member)
		for i := range n {
			names[ring.MemberID{byte(i)}] = Member{fmt.Sprint("m", i), w.hubs[i].start}
		}
		delete(names, ring.MemberID{byte(self)})
		h.SetMembers(names)
	}
}

func (w *world) dial(ctx context.Context, to ring.MemberID) (DialedLink, error) {
	w.mu.Lock()
	n := w.hubs[to[0]]
	w.mu.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.reachable.Err() != nil || n.refusesLinks {
		return nil, errors.New("cut off")
	}
	ctx, hangUp := context.WithCancelCause(ctx)
	context.AfterFunc(n.reachable, func() { hangUp(nil) })
	up, down := make(chan *peerpb.Interests), make(chan *peerpb.Deliveries)
	w.serving.Go(func() {
		w.links.Add(1)
		defer w.links.Add(-1)
		n.Serve(ctx, end[peerpb.Deliveries, peerpb.Interests]{ctx, n, down, up}, hangUp)
	})
	return end[peerpb.Interests, peerpb.Deliveries]{ctx, n, up, down}, nil
}

type end[Out, In any] struct {
	ctx context.Context
	at  *node
	out chan *Out
	in  chan *In
}

func (e end[Out, In]) Send(frame *Out) error {
	if f, ok := any(frame).(*peerpb.Deliveries); ok {
		for _, d := range f.Deliveries {
			e.at.w.crossed.Add(int64(len(d.Messages)))
		}
	}
	e.at.mu.Lock()
	thawed, holds := e.at.thawed, e.at.holds
	e.at.mu.Unlock()
	if holds == nil || holds(frame) {
		select {
		case <-thawed:
		case <-e.ctx.Done():
			return e.ctx.Err()
		}
	}
	select {
	case e.out <- frame:
	case <-e.ctx.Done():
	}
	return e.ctx.Err()
}

func (e end[Out, In]) Recv() (*In, error) {
	select {
	case frame := <-e.in:
		return frame, nil
	case <-e.ctx.Done():
		return nil, e.ctx.Err()
	}
}

// heal ends a cut, and lets the bubble's time pass until the others have dialed again.
func (n *node) heal() {
	n.reconnect()
	time.Sleep(redialMax)
}

func (n *node) reconnect() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reachable, n.cut = context.WithCancel(n.w.t.Context())
}

// refuseLinks closes the listener. Open links stay.
func (n *node) refuseLinks() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refusesLinks = true
}

func (n *node) freeze() (thaw func()) { return n.hold(nil) }

// hold makes the chosen frames wait from now on. Frames that wait already go on with the thaw that was returned for them.
func (n *node) hold(chosen func(frame any) bool) (thaw func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	thawed := make(chan struct{})
	n.thawed, n.holds = thawed, chosen
	return func() { close(thawed) }
}

// is reports whether a frame has the type F.
func is[F any](frame any) bool {
	_, ok := frame.(*F)
	return ok
}

func (n *node) subscribe(text, queue string) *Subscription {
	n.w.t.Helper()
	pattern, err := ParsePattern(text)
	equal(n.w.t, "the error of the pattern", err, nil)
	s, err := n.Subscribe(n.w.t.Context(), pattern, queue, "")
	equal(n.w.t, "the error of Subscribe", err, nil)
	return s
}

func (n *node) publish(topic string, messages ...string) (receivers int) {
	n.w.t.Helper()
	b := Batch{Topic: []byte(topic)}
	for _, m := range messages {
		b.Messages = append(b.Messages, []byte(m))
	}
	receivers, err := n.Publish(b, nil)
	equal(n.w.t, "the error of Publish", err, nil)
	return receivers
}

// drain returns what has come. An ongoing gap is "(", and any other ")". Messages lose their trailing spaces.
func drain(s *Subscription) string {
	synctest.Wait()
	var all []string
	for p := s.Take(); p.Gap != nil || len(p.Batches) > 0; p = s.Take() {
		if p.Gap != nil {
			all = append(all, map[bool]string{true: "(", false: ")"}[p.Gap.IsOngoing])
		}
		for _, b := range p.Batches {
			for _, m := range b.Messages {
				word, _, _ := strings.Cut(string(m), " ")
				all = append(all, word)
			}
		}
	}
	return strings.Join(all, " ")
}

func equal[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}
