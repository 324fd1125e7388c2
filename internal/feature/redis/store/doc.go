// Package store executes Redis commands on strict keys. Its only caller is package request, which
// checks the grants that [Call.Needs] names. Package keyset makes the decisions, and this package
// has the queues, timers and messages.
//
// A [Call] takes the first of these paths that applies:
//
//   - It only reads one keyset: a majority read, which waiting calls share (read.go).
//   - It only reads several keysets: reads that are repeated until they agree (snapshot.go).
//   - It stays in one keyset: a step in this member's next batch (sender.go, delivery.go), which an
//     owner executes and stores with one conditional write (runner.go).
//   - Otherwise this member locks the keys, executes the commands, and commits their writes
//     (transaction.go). Package txn has that protocol, and commit.go and host.go carry its steps to
//     the keysets.
//
// A call that turns out not to fit its execution path has changed nothing, and falls through to the
// next path. A few event loops (loop.go) run the per-keyset workers that read, send and execute
// commands (keyset_queues.go). See DESIGN.md for the rationale.
package store
