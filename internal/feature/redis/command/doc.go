// Package command has the table of Redis's commands, and executes those that work on keys. Options,
// replies and the texts of errors are those of Redis 7.2.
//
// [Find] returns the [Spec] of a request, which says which component serves it and which keys it names.
// [Execution.Run] executes it on a [Keyspace]. The result depends only on the keys, the arguments,
// a time and a seed. So a caller may execute a command on a copy of some keys, and execute it again
// if the copy turns out to be stale or incomplete.
//
// An error that Redis would also return is a [Refusal]. An error specific to ringd is an
// [OwnRefusal], which aborts all commands of the execution.
//
// To add a command, add a row to table.go, a function to the file for its data type, and a line to
// the grammar in tests/integration/differential, which compares ringd with a real Redis. A member
// of the previous release doesn't know the command, so it must not be forwarded there during an upgrade.
package command
