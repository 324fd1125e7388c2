// Package joint explores exhaustively what can happen to joint writes, which commit a transaction
// in one phase if all its keys have the same three owners. The package has only tests, and its own
// version of the protocol. The flag -short leaves out the large scenarios.
//
// # The protocol
//
// One owner, the coordinator, holds the keys. It syncs their new states as a pending record, and
// offers them to the two other owners (coordinator_test.go). Each state has a mark, which later
// states inherit. An acceptor holds and checks the keys one by one, and accepts all with one decided
// record, or none (acceptor_test.go). One acceptance commits, and two refusals abort.
//
// After a timeout or a crash, the coordinator recovers in rounds (recovery_test.go). It sends a
// Revoke for each key to both sides. A side is the slot of one acceptor, so after a move it may have
// several members. The receiver promises a ballot above all offers, the fence. It answers with its
// state, and says if it has lost data. The first rule that fits ends the round:
//
//   - R0. The last offer's mark shows. The coordinator decides that offer.
//   - R1. Each side and each key have an answer. It decides the latest marked offer, or aborts.
//   - R2. One member has answered for all keys. It offers the latest states to that member.
//   - R3. One side has answered for all keys, and the other is lost. It decides the latest states,
//     with a ballot above the fence.
//   - R4. All have answered or are lost. It decides by the marks that it has seen.
//
// R3 and R4 need a round without silence, new losses, or promises above the fence. If no rule fits,
// another round follows.
//
// # What is checked
//
// The scenarios have up to two keys, each in a partition of its own, two joint writes and two plain
// writes. They add repeated offers, crashes between executors, anti-entropy, moves, new disks,
// rebuilds, a fourth slot, corrupt records, conditions, retries, locks, closed terms, and a backup.
//
// In every state, each majority that would answer gets one further read, scan and campaign
// (check_test.go). None may miss a write that a client could have seen, and none may show half a
// transaction or an aborted one. A ballot names one state, a request takes effect once, and a
// backup has whole transactions.
//
// From every state, all holds and records can end and all vnodes can become complete, even if no
// further offer arrives. If any one owner stops for good, the other two can free their keys with
// one more offer.
//
// The tables in rule_test.go name, for each rule, the scenario that fails without it. They also
// list four rules that the model does not need.
//
// # Known limits
//
// TestKnownLimits shows four. The keys stay held until an owner returns:
//
//   - if a move has split one side between two members, and the other side is down;
//   - if two coordinators hold the same key, and the third owner is down.
//
// R4 may abort a transaction that shows later, if its only acceptor has lost its data, and:
//
//   - a fourth owner has got the offer while the record was pending;
//   - or two coordinators hold the key, and a copy from the lost disk is still in flight.
//
// If two owners of a key lack data at once, only progress is checked.
//
// # What is left out
//
// Package strict covers what plain writes do with unsynced data, and the steps of sessions and
// moves. Here each write to a disk is durable, and a session or a move is one step. Only single
// copies arrive late. All owners close a term at once, and a removed member stops at once. An
// expiry is a plain deletion, and a lock is a plain write that leaves an intent.
//
// A Revoke of an earlier round never arrives late, and the fence rises only where R3 or R4 depends on
// it. There are no feeds, no gaps in a backup, no fifth owner, no limits of mailboxes, and no
// restarts with another number of executors. Package internal/testing/sim runs the real code.
package joint
