package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// script answers calls in place of a member. An error stands for a broken connection.
type script func(ctx context.Context, kind string, q callRequest) (callResponse, error)

func (s script) call(ctx context.Context, kind string, body []byte) ([]byte, error) {
	var q callRequest
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	a, err := s(ctx, kind, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// play lets scripts answer the calls to addr, one call each. The last script answers all further calls. play
// returns a counter of the calls.
func (f *fakeNet) play(addr string, scripts ...script) *atomic.Int64 {
	calls := new(atomic.Int64)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.scripts[addr] = func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
		return scripts[min(int(calls.Add(1)), len(scripts))-1](ctx, kind, q)
	}
	return calls
}

func answers(a callResponse) script {
	return func(context.Context, string, callRequest) (callResponse, error) { return a, nil }
}

func refuses(kind replica.Kind, field string) script {
	return answers(callResponse{Err: &callError{Kind: kind, Field: field, Message: "scripted refusal"}})
}

var (
	ofOtherCluster = refuses(replica.KindPrecondition, "cluster")
	saysRemoved    = refuses(replica.KindPrecondition, "removed")
	unavailable    = refuses(replica.KindUnavailable, "")
	ledByM1        = map[ring.MemberID]string{memberID(1): raftlog.RoleLeader}
)

func disconnects(context.Context, string, callRequest) (callResponse, error) {
	return callResponse{}, errDown
}

func neverAnswers(ctx context.Context, _ string, _ callRequest) (callResponse, error) {
	<-ctx.Done()
	return callResponse{}, ctx.Err()
}

// leads plays m1 as a leader that applies commands to s.
func leads(s *state.State) script {
	var mu sync.Mutex
	return func(_ context.Context, kind string, q callRequest) (callResponse, error) {
		mu.Lock()
		defer mu.Unlock()
		var err error
		switch kind {
		case callJoin:
			s, err = s.Apply(state.Command{AddMember: &state.AddMember{Member: *q.Member}})
		case callApply:
			s, err = s.Apply(must(state.DecodeCommand(q.Command)))
		}
		if err != nil {
			return callResponse{Err: &callError{Kind: replica.KindOf(err), Message: err.Error()}}, nil
		}
		return callResponse{State: must(s.Encode()), Roles: ledByM1, Starts: s.Members[q.From].Starts, Nonce: s.Members[q.From].Nonce}, nil
	}
}

// idleHost returns a member that is not started, so it uses neither sockets nor goroutines. In its state, the
// members m1, m2 and m3, at "m1:1" and so on, own all slots. If it is a gateway, it takes m1 for the leader.
func idleHost(t *testing.T, change ...func(*Config)) *host {
	t.Helper()
	h := newHost(t, newFakeNet(), "idle")
	check(t, h.prepare(change...))
	s := after(firstState(t), addMember(2), addMember(3))
	slots := slices.Repeat([][]ring.MemberID{{memberID(1), memberID(2), memberID(3)}}, s.Ring.Partitions())
	s = after(s, state.Command{CommitPlan: &state.CommitPlan{Slots: slots}}, state.Command{AddMember: &state.AddMember{Member: h.node.member()}})
	check(t, h.dir.SetCluster(s.ClusterID, false))
	h.adopt(s)
	h.node.consensus.setRolesHeard(ledByM1)
	return h
}

func (h *host) adopt(s *state.State) {
	h.t.Helper()
	check(h.t, h.node.Adopt(must(s.Encode())))
}

// failure returns the error with which the member has ended, or nil.
func (h *host) failure() error {
	select {
	case err := <-h.node.Failed():
		return err
	default:
		return nil
	}
}

// awaitFailure waits until the member ends, and returns the reason.
func (h *host) awaitFailure() error {
	select {
	case err := <-h.node.Failed():
		return err
	case <-within(h.t).Done():
		return nil
	}
}

// breakFile makes writes of a file in the data directory fail, until mend is called.
func (h *host) breakFile(name string) (mend func()) {
	check(h.t, os.Mkdir(h.dir.Path(name+".new"), 0o700))
	return func() { check(h.t, os.Remove(h.dir.Path(name+".new"))) }
}

func addMember(n byte) state.Command {
	m := state.Member{ID: memberID(n), Name: fmt.Sprint("m", n), GRPC: fmt.Sprintf("m%d:1", n), Weight: 1, Role: state.RoleStorage}
	return state.Command{AddMember: &state.AddMember{Member: m}}
}

func startMember(id ring.MemberID, before uint64, grpc string) state.Command {
	return state.Command{StartMember: &state.StartMember{ID: id, Before: before, Nonce: "nonce", GRPC: grpc, Weight: 1}}
}

func removeMember(id ring.MemberID) state.Command {
	return state.Command{RemoveMember: &state.RemoveMember{ID: id}}
}

func stageChange(n byte, c state.Change) state.Command {
	return state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{memberID(n): c}}}
}

// after returns the state after some commands.
func after(s *state.State, cs ...state.Command) *state.State {
	for _, c := range cs {
		s = must(s.Apply(c))
	}
	return s
}

// afterCommit returns the state after some commands and the commit of the resulting plan.
func afterCommit(s *state.State, cs ...state.Command) *state.State {
	s = after(s, cs...)
	from := must(s.Planned())
	return after(s, state.Command{CommitPlan: new(s.CommitOf(must(ring.Plan(from.Ring, from.Candidates())), false))})
}

// replaceM3 returns a state in which m3 is gone, and m4 rebuilds its slots.
func replaceM3(s *state.State) *state.State {
	return afterCommit(s, addMember(4), stageChange(4, state.Change{Join: true}), stageChange(3, state.Change{Remove: true}))
}

func recoveredBy(s *state.State, n byte) *state.State {
	return must(s.Recover(memberID(n), time.Time{}))
}

// must returns v. It panics on an error, which means that a test could not be set up.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantKind checks the kind of an error. An error must say MaybeApplied if and only if it is of KindUnknown.
func wantKind(t *testing.T, err error, kind replica.Kind) {
	t.Helper()
	if e, ok := errors.AsType[*replica.Error](err); !ok || e.Kind != kind || e.MaybeApplied != (kind == replica.KindUnknown) {
		t.Errorf("got %#v, want an error of kind %v", err, kind)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// virtually runs a subtest in virtual time.
func virtually(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}
