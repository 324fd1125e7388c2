// Package workload holds what clients do to a cluster while it is being broken,
// and the checkers that judge what they saw.
package workload

import (
	"context"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// Workload is one kind of work with a property that has to hold. Each client calls Run, and several
// clients run at the same time. If a workload is an io.Closer, it is closed at the end of the run.
type Workload interface {
	Name() string
	// Property names in a sentence what Check verifies.
	Property() string
	// Setup creates what the clients need, such as bucket types. Nothing is broken yet.
	Setup(ctx context.Context, s *Session) error
	// Run works as one client until ctx ends. It returns no error: failed operations are in the
	// history.
	Run(ctx context.Context, s *Session)
	// Final reads everything once all faults are healed.
	Final(ctx context.Context, s *Session) error
	// Check returns all violations of the property. It uses nothing but the history.
	Check(h history.History) []history.Anomaly
}

// Summarizer is a workload that adds figures to the verdict.
type Summarizer interface {
	// Summarize returns lines of text. It uses nothing but the history.
	Summarize(h history.History) []string
}

// All returns new values of all workloads. A value keeps the state of one run.
func All() []Workload {
	return []Workload{
		&setWorkload{}, &registerWorkload{}, &deletesWorkload{}, &sessionsWorkload{},
		&keyspaceWorkload{}, &replicasWorkload{}, &ringsWorkload{}, &cartWorkload{}, &hotKeyWorkload{},
		&topologyWorkload{}, &countersWorkload{exactly: true},
		&countersWorkload{}, &basketWorkload{}, &batchesWorkload{}, &strictKeys{}, &locksWorkload{},
		&entitiesWorkload{}, &entitiesWorkload{inMemory: true}, &feedWorkload{},
		throughHTTP(&setWorkload{}), throughHTTP(&registerWorkload{}), &rangesWorkload{},
		&rangesWorkload{byIndex: true}, &topicsWorkload{}, &redisKeys{},
		redisBank{},
		&redisQueue{},
		&callsWorkload{}, &defaultsWorkload{},
		&lastWriteWinsWorkload{}, &transfersWorkload{}, &appendsWorkload{}, &idempotencyWorkload{},
		&paymentsWorkload{},
	}
}

// Program returns the import path of the program that the members run for a workload.
func Program(w Workload) string {
	if _, ok := w.(interface{ needsServices() }); ok {
		return "github.com/ringd/ringd/jepsen/servicemember"
	}
	return "github.com/ringd/ringd/cmd/ringd"
}

// NeedsRingctl reports whether a workload uses Processes.Ringctl.
func NeedsRingctl(w Workload) bool {
	_, ok := w.(interface{ needsRingctl() })
	return ok
}

// Args returns the arguments that a member needs for a workload.
func Args(w Workload, redisAddr string) []string {
	if _, ok := w.(interface{ needsRedis() }); ok {
		return []string{"--redis", redisAddr}
	}
	if _, ok := w.(interface{ needsHTTP() }); ok {
		return []string{"--http-api=open"} // the clients are on another host, and accounts are off
	}
	return nil
}

// FinalWriter is a workload whose Final writes strict keys. Such a write may reach only a majority
// of the owners, and leaves no hint. So the owners have to be compared again before they can be
// expected to agree.
type FinalWriter interface {
	Workload
	writesInFinal()
}
