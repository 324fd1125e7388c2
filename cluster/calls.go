package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The calls that members make to each other. The answer to all but callClaim, callKeys, callQuery,
// callClock and callRoles contains the cluster state.
const (
	callJoin      = "join"      // a new member asks to be added to the cluster
	callReturn    = "return"    // a restarted member asks how many of its starts are recorded
	callState     = "state"     // a member asks for the cluster state
	callApply     = "apply"     // a member sends a command to the leader
	callClaim     = "found"     // a new member asks for permission to create the cluster
	callRecovered = "recovered" // a member sends its state, and asks for a newer one
	callKeys      = "keys"      // a member asks for the fingerprints of the gossip keys
	callQuery     = "query"     // a member asks for another member's status
	callClock     = "clock"     // a member asks for another member's time
	callRoles     = "roles"     // a removed member asks for the raft configuration
	callFork      = "fork"      // a member that doubts its state asks or tells whether the log has forked
)

// callRequest is the body of a call. Most fields belong to one kind of call.
type callRequest struct {
	// Cluster is the id of the caller's cluster. It is empty if the caller has none.
	Cluster string          `json:"cluster,omitempty"`
	From    ring.MemberID   `json:"from"`
	Member  *state.Member   `json:"member,omitempty"`
	Command json.RawMessage `json:"command,omitempty"`
	// Succeeds is true if the joining member wants to replace a lost member of the same name
	// (Config.Succeeds).
	Succeeds bool `json:"succeeds,omitempty"`
	// Rejoins is true if the joining member is a gateway that has reset its directory. It takes its
	// name from a gateway that is down even if Succeeds is set.
	Rejoins bool `json:"rejoins,omitempty"`
	// GRPC is the caller's address, and Process tells its process from others with the same id.
	GRPC    string `json:"grpc,omitempty"`
	Process uint64 `json:"process,omitempty"`
	// Starts is how many times a restarted member has started, according to its data directory.
	Starts uint64 `json:"starts,omitempty"`
	// Rival is set in a callClock that looks for another process of the same member; see copies.go.
	Rival *memberProcess `json:"rival,omitempty"`
	// Poll is set in a callClock that looks for a gateway's signs of life.
	Poll *pollQuery `json:"poll,omitempty"`
	// Founder is the caller's latest request for permission to create the cluster (see founder.go).
	// It is set if the caller may create a cluster, or is still alone in a cluster that it created.
	// The field Claims is true if the receiver's consent is to be binding, and false if the caller
	// only asks whether the receiver would consent.
	Founder *datadir.FounderClaim `json:"founder,omitempty"`
	Claims  bool                  `json:"claims,omitempty"`
	// State is the caller's state.
	State json.RawMessage `json:"state,omitempty"`
	// Known identifies the cluster state that the caller already has. If the receiver has the same
	// state, it omits the state from its response.
	Known *state.ID `json:"known,omitempty"`
	// Served has the contentHash of the caller's state. If the receiver has another state of that version,
	// it refuses the call.
	Served *state.Fingerprint `json:"served,omitempty"`
	// VoteOn makes callState return a vote on that state, and nothing else.
	VoteOn *state.ID `json:"vote_on,omitempty"`
	// Forked is set in callFork if the caller knows that the log of its state has forked.
	Forked bool `json:"forked,omitempty"`
	// Confirmed makes callState fail unless the member confirms that it is the leader.
	Confirmed bool `json:"confirmed,omitempty"`
	// Query is the opaque request that Node.Query sends to the receiver's Config.AnswerQuery.
	Query []byte `json:"query,omitempty"`

	// omitsServed keeps the method ask from filling in the field Served.
	omitsServed bool
}

// carriesState reports whether a call of the given kind, or its answer, may contain a cluster state.
func (q callRequest) carriesState(kind string) bool {
	return q.VoteOn == nil && slices.Contains([]string{callJoin, callReturn, callState, callApply, callRecovered}, kind)
}

// callResponse is the answer to a call. If Err is set, the other fields are empty.
type callResponse struct {
	Err *callError `json:"error,omitempty"`
	// The fields From and Yields are the response to callClaim. From is the responding member, which
	// has no cluster yet. Yields is true if that member lets the caller create the cluster.
	From   ring.MemberID `json:"from,omitzero"`
	Yields bool          `json:"yields,omitempty"`
	// The fields Name, Role and Leads are set in the response to a callClaim from a member with
	// --bootstrap-expect. Name and Role describe the responding member. Leads lists the addresses of
	// other members that it has recently reached.
	Name  string     `json:"name,omitempty"`
	Role  state.Role `json:"role,omitempty"`
	Leads []string   `json:"leads,omitempty"`
	// Keys is the response to callKeys. The field From is set too.
	Keys KeyReport `json:"keys,omitzero"`
	// Reply is the response to callQuery. The field From is set too.
	Reply []byte `json:"reply,omitempty"`
	// Time is the response to callClock. The fields From and Process then describe the answering
	// member, and HasPoll is the response to callRequest.Poll.
	Time    time.Time `json:"time,omitzero"`
	Process uint64    `json:"process,omitempty"`
	HasPoll bool      `json:"has_poll,omitempty"`
	// Vote is the response to callRequest.VoteOn. The field From is set too.
	Vote stateVote `json:"vote,omitzero"`
	// IsGateway is true if a gateway answers in place of a storage member. Only Gossip is then set too.
	IsGateway bool `json:"gateway,omitempty"`
	// State is the state of the member that answers.
	State json.RawMessage `json:"state,omitempty"`
	// Roles holds each member's role in raft, as the answering member sees it (see Node.Roles).
	Roles map[ring.MemberID]string `json:"roles,omitempty"`
	// Gossip lists the gossip addresses of the members that the answering member sees.
	Gossip []string `json:"gossip,omitempty"`
	// Starts is how many times the caller has started, as far as the answering member knows. Nonce
	// is the random id that the caller chose for the last of these starts.
	Starts uint64 `json:"starts,omitempty"`
	Nonce  string `json:"nonce,omitempty"`
	// SawStart is true if the answering process has seen the caller run as callRequest.Starts; see Node.MayBeRestored.
	SawStart bool `json:"saw_start,omitempty"`
	// Seen is where the answering process has last seen the caller's disk. Releases up to 0.8 omit it.
	Seen seenPosition `json:"seen,omitzero"`
}

// callError is a replica.Error in an answer.
type callError struct {
	Kind         replica.Kind `json:"kind"`
	Field        string       `json:"field,omitempty"`
	Message      string       `json:"message"`
	MaybeApplied bool         `json:"maybe_applied,omitempty"`
}

// ask sends a call to the member at addr. If there is no answer, the error is of KindUnavailable,
// or for callApply of KindUnknown, because the command may have been applied. The caller limits the
// time of a call that waits for the raft log.
func (b *nodeBase) ask(ctx context.Context, addr, kind string, q callRequest) (callResponse, error) {
	q.Cluster = b.config.Dir.ClusterID()
	q.From = b.id
	q.GRPC = b.config.GRPC
	q.Process = b.process
	if q.carriesState(kind) && b.State() != nil && !q.omitsServed {
		served := b.hashedServed()
		q.Served = &state.Fingerprint{ID: served.id, Hash: served.hash()}
	}
	body, err := json.Marshal(q)
	if err != nil {
		return callResponse{}, err
	}
	waitsForLog := kind == callApply || kind == callJoin || q.Confirmed
	if !waitsForLog {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	raw, err := b.transport.Call(ctx, addr, kind, body)
	if isOtherCluster(err) {
		return callResponse{}, err
	}
	if err != nil {
		if kind == callApply {
			return callResponse{}, &replica.Error{Kind: replica.KindUnknown, Message: err.Error(), MaybeApplied: true}
		}
		if isFailedTLS(err) {
			return callResponse{}, err
		}
		return callResponse{}, replica.Errorf(replica.KindUnavailable, "%v", err)
	}
	var a callResponse
	if err := json.Unmarshal(raw, &a); err != nil {
		return callResponse{}, fmt.Errorf("cluster: decoding the answer of %s: %w", addr, err)
	}
	if a.Err != nil {
		if a.Err.Field == fieldStateHash {
			b.noteDifference()
		}
		refusal := &replica.Error{
			Kind:         a.Err.Kind,
			Field:        a.Err.Field,
			Message:      a.Err.Message,
			MaybeApplied: a.Err.MaybeApplied,
		}
		if replica.ReasonOf(refusal) == replica.ReasonRemoved {
			b.rejoinAddr.Store(new(addr))
		}
		return callResponse{}, refusal
	}
	return a, nil
}

func isOtherCluster(err error) bool { return replica.ReasonOf(err) == replica.ReasonOtherCluster }

func isFailedTLS(err error) bool { return replica.ReasonOf(err) == replica.ReasonFailedTLS }

// HandleCall answers a call of another member.
func (n *Node) HandleCall(ctx context.Context, kind string, body []byte) ([]byte, error) {
	a, err := n.answer(ctx, kind, body)
	if err != nil {
		var e *replica.Error
		if !errors.As(err, &e) {
			e = replica.Errorf(replica.KindInternal, "%v", err)
		}
		a = callResponse{
			Err: &callError{Kind: e.Kind, Field: e.Field, Message: e.Message, MaybeApplied: e.MaybeApplied},
		}
	}
	return json.Marshal(a)
}

func (n *Node) answer(ctx context.Context, kind string, body []byte) (callResponse, error) {
	var q callRequest
	d := json.NewDecoder(bytes.NewReader(body))
	if err := d.Decode(&q); err != nil {
		return callResponse{}, replica.Invalid("body", "%v", err)
	}
	if err := n.checkCaller(ctx, q); err != nil {
		return callResponse{}, err
	}
	if err := n.checkCallerNotRevoked(ctx, kind, q); err != nil {
		return callResponse{}, err
	}
	s := n.State()
	if s == nil || n.config.Dir.ClusterID() == "" {
		if kind == callClaim {
			return n.bootstrapper.answerCandidate(q)
		}
		if q.Founder != nil {
			n.bootstrapper.addDiscovered(q.Founder.GRPC)
			if err := n.config.Dir.SawCluster(q.Founder.GRPC); err != nil {
				return callResponse{}, err
			}
		}
		return callResponse{}, replica.Errorf(replica.KindUnavailable, "member %s belongs to no cluster yet",
			n.config.Name)
	}
	if q.Cluster != s.ClusterID && !(q.Cluster == "" && kind == callJoin) {
		return callResponse{}, replica.ReasonOtherCluster.Errorf(
			"the member here belongs to cluster %s, the caller belongs to cluster %s: a data directory stays with its cluster; use the address of a member of its own, or an empty directory", s.ClusterID, q.Cluster)
	}
	if err := n.checkCallerRelease(kind, q); err != nil {
		return callResponse{}, err
	}
	if err := n.checkCallerIsNoCopy(ctx, kind, q); err != nil {
		return callResponse{}, err
	}
	if !n.isGateway() {
		if err := n.checkCallerLogIsValid(q); err != nil {
			return callResponse{}, err
		}
	}
	if kind == callState {
		n.polls.record(s, q.From, clock.Now())
	}
	if q.carriesState(kind) && !n.isGateway() {
		if err := n.checkExchange(q); err != nil {
			return callResponse{}, err
		}
	}
	if kind == callRecovered {
		// Adopt the caller's state before checking whether the caller was removed: a recovery at another
		// member may have undone the removal.
		if err := n.adoptSent(ctx, q); err != nil {
			return callResponse{}, replica.Invalid("state", "%v", err)
		}
		s = n.State()
	}
	if n.isGateway() && slices.Contains([]string{callReturn, callState, callRecovered, callFork}, kind) {
		return n.answerAsGateway(), nil
	}
	if kind == callRoles {
		return callResponse{Roles: n.consensus.roles()}, nil
	}
	if err := s.CheckNotOut(q.From); err != nil {
		return callResponse{}, err
	}
	switch kind {
	case callJoin:
		if err := n.admit(ctx, q); err != nil {
			return callResponse{}, err
		}
	case callApply:
		c, err := state.DecodeCommand(q.Command)
		if err != nil {
			return callResponse{}, replica.Invalid("command", "%v", err)
		}
		if leader, ok := n.consensus.leader(); !ok || leader != n.id {
			return callResponse{}, errNoLeader
		}
		err = n.consensus.propose(c)
		// Check again: a new leader may have replayed its log only now.
		if differs := n.checkExchange(q); differs != nil && (err == nil || state.IsRefusal(err)) {
			err = notFollowed(differs)
		}
		if err != nil {
			return callResponse{}, err
		}
	case callReturn:
		// Record the restarted caller's address now: gossip would accept a new address only after
		// declaring the member dead at the old one. Do so only if the caller's count of its starts
		// matches the cluster state.
		if m, ok := s.Members[q.From]; ok && q.GRPC != "" && q.Starts == m.Starts {
			if g := n.peers.gossip.Load(); g != nil {
				g.SetAddress(q.From, q.GRPC, q.Starts)
			}
		}
	case callFork:
		return n.answerAboutFork(q)
	case callKeys:
		return callResponse{From: n.id, Keys: n.keyReport()}, nil
	case callQuery:
		return n.answerQuery(q)
	case callClock:
		return n.answerProbe(q), nil
	case callState:
		if q.VoteOn != nil {
			return callResponse{From: n.id, Vote: n.voteOn(*q.VoteOn)}, nil
		}
		if q.Confirmed {
			if err := n.consensus.confirmLead(ctx); err != nil {
				return callResponse{}, err
			}
		}
	case callRecovered:
	default:
		return callResponse{}, replica.ReasonUnknownCall.Errorf("%q is no call that this member knows", kind)
	}
	a, err := n.report(q)
	if kind == callReturn {
		a.Seen = n.seenOf(q.From)
	}
	return a, err
}

// answerProbe answers callClock, which also serves to find out who runs at an address.
func (n *Node) answerProbe(q callRequest) callResponse {
	n.reportRival(q.Rival)
	a := callResponse{From: n.id, Time: clock.Now().UTC(), Process: n.process}
	if q.Poll != nil {
		a.HasPoll = n.polls.has(*q.Poll, clock.Now())
	}
	return a
}

// report answers q with this member's cluster state, raft roles and gossip addresses, and the
// caller's start count.
func (n *Node) report(q callRequest) (callResponse, error) {
	// Keep the order of these two reads. The transport may have learned how often the caller has
	// started from a new cluster state. Reading the state second ensures that it is at least as
	// new, and so has the nonce (the random id) of the caller's last start.
	heard := n.transport.LastStart(q.From)
	s := n.State()
	a := callResponse{Roles: n.consensus.roles(), Starts: s.Members[q.From].Starts, Nonce: s.Members[q.From].Nonce}
	if heard > a.Starts {
		// The caller's messages show a start that this member's raft log has not recorded yet. Omit
		// the nonce, by which the caller would recognize that start: the caller had already saved
		// the new count when it sent those messages.
		a.Starts = heard
		a.Nonce = ""
	}
	if q.Known == nil || *q.Known != state.IDOf(s) {
		b, err := s.Encode()
		if err != nil {
			return callResponse{}, err
		}
		a.State = b
	}
	if g := n.peers.gossip.Load(); g != nil {
		a.Gossip = g.LiveAddresses()
		a.SawStart = g.SawStart(q.From, q.Starts)
	}
	return a, nil
}
