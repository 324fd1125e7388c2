package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// handle passes a call to the member. The call comes from its own cluster.
func (h *host) handle(kind string, q callRequest) (a callResponse) {
	q.Cluster = h.dir.ClusterID()
	q.Process = cmp.Or(q.Process, 1)
	check(h.t, json.Unmarshal(must(h.node.HandleCall(within(h.t), kind, must(json.Marshal(q)))), &a))
	return a
}

// TestRefusedCalls checks the kind and field of each refusal, on which the caller's next step depends.
func TestRefusedCalls(t *testing.T) {
	h := idleHost(t, gateway)
	h.adopt(replaceM3(h.node.State()))
	h.net.play("m1:1", disconnects, saysRemoved)
	refused := func(call string, q callRequest, want callError) {
		t.Helper()
		a := h.handle(call, q)
		if a.Err != nil {
			a.Err.Message = ""
		}
		wantEqual(t, call, a.Err, &want)
	}
	refused("later", callRequest{}, callError{Kind: replica.KindInvalid, Field: "kind"})
	refused(callApply, callRequest{Command: []byte("{}")}, callError{Kind: replica.KindInvalid, Field: "command"})
	refused(callApply, callRequest{Command: must(create("b").Encode())}, callError{Kind: replica.KindUnavailable, Field: "no_leader"})
	refused(callRecovered, callRequest{State: []byte("{}")}, callError{Kind: replica.KindInvalid, Field: "state"})
	refused(callJoin, callRequest{Member: &addMember(9).AddMember.Member}, callError{Kind: replica.KindUnknown, MaybeApplied: true})
	ofRemoved := callRequest{From: memberID(3), State: must(h.node.State().Encode())}
	wantEqual(t, "a gateway's answer to a removed member", h.handle(callReturn, ofRemoved), callResponse{IsGateway: true})
	h = idleHost(t)
	h.adopt(replaceM3(h.node.State()))
	ofRemoved.State = must(h.node.State().Encode())
	for _, call := range []string{callJoin, callReturn, callState, callApply, callRecovered} {
		refused(call, ofRemoved, callError{Kind: replica.KindPrecondition, Field: "removed"})
		if raw := must(h.node.HandleCall(t.Context(), call, []byte(`{"cluster":"other","a_later_field":1}`))); !bytes.Contains(raw, []byte(`"field":"cluster"`)) {
			t.Errorf("%s from another cluster: %s", call, raw)
		}
	}
	// A member that has saved a state, but not yet the id of its cluster, may still lose that state.
	check(t, h.dir.SetCluster("", false))
	refused(callJoin, callRequest{}, callError{Kind: replica.KindUnavailable})
	refused(callClaim, callRequest{}, callError{Kind: replica.KindInvalid, Field: "founder"})
}

// TestRecoveryUndoesARemoval checks that a member accepts the recovery of another member from a caller that it took for removed.
func TestRecoveryUndoesARemoval(t *testing.T) {
	h := idleHost(t)
	recovered := recoveredBy(h.node.State(), 2)
	h.adopt(replaceM3(h.node.State()))
	wantEqual(t, "error", h.handle(callRecovered, callRequest{From: memberID(3), State: must(recovered.Encode())}).Err, nil)
	wantEqual(t, "log", h.node.State().Log(), recovered.Log())
}

// TestAnswerContents checks that an answer has the caller's latest start, and the state unless the caller has it.
func TestAnswerContents(t *testing.T) {
	h := idleHost(t)
	base := after(h.node.State(), startMember(memberID(1), 0, "m1:1"))
	own := recoveredBy(base, 2)
	h.adopt(own)
	for i, known := range []*state.State{own, base, after(base, create("b")), recoveredBy(base, 1), after(own, create("b"))} {
		wantEqual(t, fmt.Sprint("state sent to caller ", i), h.handle(callState, callRequest{Known: new(state.IDOf(known))}).State != nil, known != own)
	}
	for heard, want := range []state.StartRecord{{Count: 1, Nonce: "nonce"}, {Count: 1, Nonce: "nonce"}, {Count: 2}} {
		h.transport.mu.heard = map[ring.MemberID]uint64{memberID(1): uint64(heard)}
		a := h.handle(callReturn, callRequest{From: memberID(1)})
		wantEqual(t, "last start", state.StartRecord{Count: a.Starts, Nonce: a.Nonce}, want)
	}
}

// TestExchangeOfStates checks that both sides get the other's state, and that only its own cluster can end a member.
func TestExchangeOfStates(t *testing.T) {
	h := idleHost(t)
	for _, c := range []struct {
		peer script
		want error
	}{
		{disconnects, nil},
		{unavailable, nil},
		{ofOtherCluster, nil},
		{refuses(replica.KindInvalid, "state"), nil},
		{saysRemoved, ErrRemoved},
		{refuses(replica.KindPrecondition, "left"), ErrLeft},
		{func(_ context.Context, _ string, q callRequest) (callResponse, error) {
			return callResponse{State: must(after(must(state.Decode(q.State)), create("b")).Encode())}, nil
		}, nil},
	} {
		h.net.play("m1:1", c.peer)
		h.node.exchangeStates("m1:1")
		wantEqual(t, "failure", h.failure(), c.want)
	}
	wantEqual(t, "the newer state is adopted", hasType(h, "b")(), true)
}
