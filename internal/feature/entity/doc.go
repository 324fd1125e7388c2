// Package entity runs the services of one member. Package service is its public API.
//
// A [Host] has a runner for each service. The runner keeps the service's entities in memory, and
// gives each of them one call at a time (runner.go). What happens around a handler depends on where
// the state is kept: strict.go, merging.go and memory.go. Timers are in timers.go and wake.go, and
// restore.go and repair.go keep them alive through a restore. placement.go says which member a call
// goes to.
//
// A message between entities passes send.go, deliver.go and receive.go, in that order. mailbox.go
// retries it, and stores its outcome.
//
// Nothing here prevents two members from running the same entity. DESIGN.md says why that does no harm.
package entity
