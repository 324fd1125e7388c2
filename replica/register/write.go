package register

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// RecentMax is how many recent writes a key remembers, so that a retry can learn the outcome of its
// first attempt. That works if fewer than RecentMax writes followed the attempt. Each costs about ten
// bytes in every message and record of the key. Exactly-once writes are remembered in addition.
const RecentMax = 16

// apply applies the write in m to the key's latest Paxos state. If that produces a new state, it is
// proposed with the given ballot.
func (p Proposer) apply(latest causal.Object, m replica.Propose, class int, ballot causal.Ballot) Decision {
	var d Decision
	next := stateOf(latest)
	state := next.State
	ledger, decodeErr := txn.LedgerIn(&next)
	isLocked := len(ledger.Intents) > 0
	// A locked value must not expire, because the transaction that holds the lock has already read it.
	hasExpired := next.Expired(p.Now.UnixMilli()) && !isLocked
	if hasExpired {
		// Replicate the expiry as a deletion. Otherwise a member with a slower clock could still return the
		// value.
		expired := causal.Sibling{Tombstone: true, Time: p.Time, State: state}
		if next.Tombstone {
			expired.Request = next.Request // change feeds use this id to distinguish a deletion from an expiry
		}
		if !next.Tombstone || state.Version != 0 {
			// Keep version 0 if the key only ever recorded rejected writes, so that change feeds skip it.
			state.Version = ballot
		}
		next = expired
		state.Once = p.stillNeeded(state.Once, causal.RequestID{})
	}
	hasChanged := hasExpired
	switch {
	case decodeErr != nil:
		d.Refusal = decodeErr
	case m.Write.Step != nil:
		d.Step = new(replica.StepAnswer)
		hasChanged = p.takeStep(&d, &next, &ledger, &m, ballot) || hasChanged
	case !m.Write.Confirm:
		d.Version, d.Refusal = p.judge(&next, m, isLocked)
	}
	if m.Write.Patch != nil && m.Write.Step == nil && d.Version == 0 && d.Refusal == nil {
		m.Write, d.Refusal = p.Patcher.Patched(m.Write, next)
	}
	isNewWrite := !m.Write.Confirm && m.Write.Step == nil && d.Version == 0
	if isNewWrite && m.Write.Mirrored == nil && p.keepRefusal(&d, state, &m.Write) {
		hasChanged = true
	}
	switch w := &m.Write; {
	case isNewWrite && d.Refusal == nil:
		next = w.Sibling(p.Time)
		next.State = state
		if w.Mirrored != nil && !w.Delete {
			next.Time = w.Mirrored.Time
		}
		d.Version, state.Version = ballot, ballot
		p.remember(state, w)
	case !hasChanged && ballot > termStart(ballot)+1 && ballot == latest.Ballots().Accepted+1:
		// Nothing changed, and the stored state is from this leader's term, so propose it again under
		// its existing ballot. Add the leader's own vote, which is still missing if the state skipped
		// Paxos phase 1 (Decision.Offer). A new leader can't do this: it must propose under its own
		// ballot.
		d.Register = latest.WithVote(true)
		return d
	}
	d.Register = p.registerOf(next, class, ballot)
	return d
}

// registerOf returns the register with which the proposer votes for next, under the given ballot. It
// modifies next.State.
func (p Proposer) registerOf(next causal.Sibling, class int, ballot causal.Ballot) causal.Object {
	if next.Tombstone && next.Expiry == 0 && len(next.State.Once) > 0 {
		// A tombstone can't be removed while it holds ids of exactly-once writes. Give it an expiry, so
		// that the expiry sweep revisits the key and drops the ids.
		next.Expiry = p.Now.Add(p.OnceWindow + p.OnceWindow/2).UnixMilli()
	}
	next.State.Leader = p.Incarnation
	return votedFor(next, class, ballot)
}

func votedFor(next causal.Sibling, class int, ballot causal.Ballot) causal.Object {
	next.Dot = ballot.Dot(class)
	next.State.Voted = true
	return causal.Object{
		Context:  causal.Ballots{Accepted: ballot, Promised: termStart(ballot)}.Vector(class),
		Siblings: []causal.Sibling{next},
	}
}

// stateOf returns a copy of the value in o, or a tombstone if o has none. The State field is copied
// too, so the caller may modify it.
func stateOf(o causal.Object) causal.Sibling {
	s, state := causal.Sibling{Tombstone: true}, causal.State{}
	if have := o.State(); have != nil {
		s, state = *have, *have.State
	}
	if ballot := o.Ballots().Accepted; ballot > causal.Ballot(s.Dot.Counter) {
		// Discard the list of recent writes, which can't be trusted. The accepted ballot is above the
		// stored state's, so it comes from the vnode-wide version vector. That means that later states
		// of the key may have been removed, and that the stored one may never have been chosen.
		state.Recent, state.Forgotten = nil, ballot
	}
	s.State = &state
	return s
}

// judge decides whether to apply the write in m to the key state s. It returns the write's version
// if an earlier attempt was already applied, an error if the write must be rejected, and (0, nil)
// if it should be applied now.
func (p Proposer) judge(s *causal.Sibling, m replica.Propose, isLocked bool) (causal.Ballot, *replica.Error) {
	w := &m.Write
	if w.Mirrored != nil && !isLocked {
		return 0, checkUnchanged(s.State, w.Mirrored.UnchangedSince)
	}
	if version := versionOf(s.State, w.Request); version != 0 {
		return version, nil
	}
	if isSuperseded(s.State, w.Request) {
		return 0, errForgotten()
	}
	expected := Version(w.Context)
	if w.IfMatch && !s.Tombstone && s.State.Version == expected && !isLocked {
		return 0, p.checkOnceCapacity(s.State, w) // the key is unchanged, so no earlier attempt was applied
	}
	since := m.Since
	if w.IfMatch && w.Repeated {
		since = expected + 1
	}
	switch {
	case since != 0 && mayHaveForgotten(s.State, w, since):
		return 0, errForgotten()
	case isLocked:
		return 0, replica.ReasonKeyLocked.Errorf("a transaction has locked the key")
	case w.IfMatch && s.Tombstone:
		return 0, replica.Errorf(replica.KindPrecondition,
			"if_match: the value that the context covers no longer exists")
	case w.IfMatch:
		return 0, replica.Errorf(replica.KindPrecondition, "if_match: the key was written since the context was read")
	case w.IfAbsent && !s.Tombstone:
		return 0, replica.Errorf(replica.KindPrecondition, "if_absent: the key already has a value")
	case w.IfExists && s.Tombstone:
		return 0, replica.Errorf(replica.KindPrecondition,
			"the key has no value, but the write's condition requires an existing value")
	}
	return 0, p.checkOnceCapacity(s.State, w)
}

// mayHaveForgotten reports whether an earlier attempt of w could have been applied, at the given
// version or later, without s still recording it.
func mayHaveForgotten(s *causal.State, w *replica.Write, since causal.Ballot) bool {
	return !w.Once && (since <= s.Forgotten || w.Request == causal.RequestID{})
}

func errForgotten() *replica.Error {
	return &replica.Error{
		Kind: replica.KindUnknown, MaybeApplied: true,
		Message: "retrying write: the earlier attempt's outcome is no longer known, because the key was written too often since then",
	}
}

// checkUnchanged returns an error if the key with state s was, or may have been, written after the
// given ballot.
func checkUnchanged(s *causal.State, since causal.Ballot) *replica.Error {
	if max(s.Version, s.Forgotten) > since {
		return replica.Errorf(replica.KindPrecondition,
			"updating mirror: the key was written while its value was being fetched from the home site")
	}
	return nil
}

// versionOf returns the version written by the given request, or 0 if s has no record of it.
func versionOf(s *causal.State, request causal.RequestID) causal.Ballot {
	if request == (causal.RequestID{}) {
		return 0
	}
	hash := xxhash.Sum64(request[:])
	for _, w := range s.Recent {
		if w.Request == hash {
			return w.Version
		}
	}
	for _, w := range s.Once {
		if w.Request == request {
			return w.Version
		}
	}
	return 0
}

// Remembers reports whether the strict key with the object o lists a write of the given request.
func Remembers(o causal.Object, request causal.RequestID) bool {
	s := o.State()
	return s != nil && versionOf(s.State, request) != 0
}

// remember records in s that w wrote s.Version, so that a retry of w is recognized.
func (p Proposer) remember(s *causal.State, w *replica.Write) {
	if w.Once {
		p.rememberOnce(s, w.Request, s.Version)
		return
	}
	s.Once = p.stillNeeded(s.Once, causal.RequestID{})
	if len(s.Recent) >= RecentMax {
		s.Forgotten = max(s.Forgotten, s.Recent[0].Version)
		s.Recent = s.Recent[1:]
	}
	s.Recent = slices.Concat(s.Recent, []causal.RecentWrite{{Request: xxhash.Sum64(w.Request[:]), Version: s.Version}})
}

// Context returns the causal context that represents the given version of a strict key to clients.
func Context(version causal.Ballot, class int) causal.Context {
	return causal.Context{Seen: causal.Ballots{Accepted: version}.Vector(class)}
}

// ContextOf returns the causal context that a client receives when it reads o. It is empty if o has
// no value.
func ContextOf(o causal.Object, class int) causal.Context {
	if s := o.State(); s != nil && !s.Tombstone {
		return Context(s.State.Version, class)
	}
	return causal.Context{}
}

// ContextFor is like [ContextOf], but derives the replication class from o.
func ContextFor(o causal.Object) causal.Context {
	if !o.IsRegister() {
		return causal.Context{}
	}
	return ContextOf(o, replica.ClassOf(o.Context[0].Actor))
}

// Version extracts the version of a strict key from a client's causal context. It returns 0 if c is
// empty or does not belong to a strict key.
func Version(c causal.Context) causal.Ballot {
	return causal.Object{Context: c.Seen}.Ballots().Accepted
}
