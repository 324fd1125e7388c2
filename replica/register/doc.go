// Package register decides how the owners of a strict key agree on its state. The protocol is
// CASPaxos (Rystsov, "CASPaxos: Replicated State Machines without logs", 2018), run for each key by
// itself.
//
// Any owner may become the leader of a key by campaigning (Paxos phase 1): it gets a majority to
// promise a new ballot, and learns their latest state. From then on it applies each write to its
// own state, and asks a majority to accept the result. It leads until another owner obtains a
// higher promise, its vnode restarts or loses data, or its term (range of ballots) is closed or
// exhausted. Leadership does not depend on timeouts or clocks.
//
//   - ballot.go says how ballots are made.
//   - acceptor.go has what every owner does: [Owner.Promise] and [Owner.Accept].
//   - leader.go has what the leader does: [Owner.Propose]. write.go applies a write to a state.
//   - offer.go saves the campaign at a key's first write: [Owner.ProposeOrOffer] and [Owner.AcceptOffer].
//   - read.go says when a read can answer after one round trip: [Chosen].
//
// Everything here is a pure function. Package vnode stores the results, and must not answer before
// they are durable. Package quorum sends the messages. DESIGN.md says why the protocol stays safe
// when slots move, when owners lose their data, and when deleted keys are forgotten.
package register
