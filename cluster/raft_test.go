package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// TestChangesAreAnsweredWhenTheLogCloses: when the log closes, all callers get an answer, also those whose
// change was committed and waits for a slow disk.
func TestChangesAreAnsweredWhenTheLogCloses(t *testing.T) {
	t.Parallel()
	n := newCluster(t, newFakeNet(), 1)[0].node
	ctx, log := within(t), n.consensus.raft.Load()
	const changes = 10
	answers := make(chan error, changes)
	n.serving.Lock()
	for i := range changes {
		before := log.Raft().CommitIndex()
		go func() {
			answers <- n.consensus.propose(state.Command{CreateBucketType: newBucketType(fmt.Sprint("t", i), 1)})
		}()
		for log.Raft().CommitIndex() == before {
			if !clock.Sleep(ctx, time.Millisecond) {
				t.Fatal("a change is not agreed on")
			}
		}
	}
	closed := make(chan error, 1)
	go func() { closed <- log.Close() }()
	wait.Until(t, "the log closes", log.IsClosing)
	n.serving.Unlock()
	if err := <-closed; err != nil {
		t.Error(err)
	}
	for i := range changes {
		select {
		case <-answers:
		case <-ctx.Done():
			t.Fatalf("%d of %d changes were answered", i, changes)
		}
	}
}

// TestStopsAtUnknownCommand: after a command that it does not know, a member applies nothing more, takes no
// snapshot, and ends.
func TestStopsAtUnknownCommand(t *testing.T) {
	h := newHost(t, newFakeNet(), "m")
	if err := h.prepare(begin); err != nil {
		t.Fatal(err)
	}
	apply := func(data []byte) error {
		return (*fsm)(h.node.consensus).Apply(&raft.Log{Data: data}).(applyResult).err
	}
	first, err := state.Command{Bootstrap: firstState(t)}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if err := apply(first); err != nil {
		t.Fatal(err)
	}
	if err := apply([]byte(`{"format":1,"a_later_command":{}}`)); err == nil {
		t.Error("an unknown command was applied")
	}
	known, err := state.Command{CreateBucketType: newBucketType("b", 2)}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if err := apply(known); err == nil {
		t.Error("a command after the unknown one was applied")
	}
	if got := h.node.State().Version; got != 1 {
		t.Errorf("version %d is served", got)
	}
	if _, err := (*fsm)(h.node.consensus).Snapshot(); err == nil {
		t.Error("a snapshot was taken of a state that lacks a command")
	}
	mustSay(t, <-h.node.Failed(), "later release")
}

func TestSnapshotAndRestore(t *testing.T) {
	h, other := newHost(t, newFakeNet(), "m"), newHost(t, newFakeNet(), "n")
	for _, m := range []*host{h, other} {
		if err := m.prepare(begin); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := (*fsm)(h.node.consensus).Snapshot(); err == nil {
		t.Error("a snapshot of nothing")
	}
	h.node.consensus.logged.Store(firstState(t))
	snap, err := (*fsm)(h.node.consensus).Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if err := (*fsm)(other.node.consensus).Restore(io.NopCloser(bytes.NewReader(snap.(fsmSnapshot)))); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(other.node.State(), h.node.consensus.logged.Load()) {
		t.Error("another state was restored")
	}
	if err := (*fsm)(other.node.consensus).Restore(io.NopCloser(bytes.NewReader([]byte(`{"a_later_field":1}`)))); err == nil {
		t.Error("a snapshot of a later release was restored")
	}
	mustSay(t, <-other.node.Failed(), "later release")
}

func TestErrorsSurviveTheCall(t *testing.T) {
	f := newFakeNet()
	a, b := newHost(t, f, "a"), newHost(t, f, "b")
	a.start(begin)
	a.started()
	if err := b.prepare(); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		kind, addr string
		q          callRequest
		want       replica.Kind
		words      string
	}{
		"other cluster": {callState, a.addr, callRequest{}, replica.KindPrecondition, "belongs to cluster"},
		"no member":     {callJoin, a.addr, callRequest{}, replica.KindInvalid, "member"},
		"nobody there":  {callJoin, "nobody:1", callRequest{}, replica.KindUnavailable, ""},
	} {
		_, err := b.node.ask(within(t), c.addr, c.kind, c.q)
		if err == nil || replica.KindOf(err) != c.want {
			t.Errorf("%s: %v", name, err)
		}
		mustSay(t, err, c.words)
	}
}

// TestErrorsOfTheLog checks that a command counts as not applied only if raft has certainly rejected it.
func TestErrorsOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := logOf(t, 2)
		leader := hosts[0]
		leader.updateServers(leader.node.State(), true)
		wantKind(t, hosts[1].node.consensus.propose(create("a")), replica.KindUnavailable)
		hosts[1].stop()
		wantKind(t, leader.node.Apply(within(t), create("a")), replica.KindUnknown)
	})
}

// TestDialingAnotherLogExchangesStates checks that a member learns of a recovery from a refused connection.
func TestDialingAnotherLogExchangesStates(t *testing.T) {
	h := idleHost(t)
	dial := h.node.consensus.logConfig("").Dial
	_, err := dial(t.Context(), memberID(9), time.Second)
	mustSay(t, err, "is not known")
	h.transport.RaftConns("other")
	calls := h.net.play(h.addr, disconnects)
	_, err = dial(t.Context(), h.node.ID(), time.Minute)
	wantEqual(t, "the dial is refused", errors.Is(err, ErrOtherLog), true)
	wantEqual(t, "exchanges", calls.Load(), 1)
}
