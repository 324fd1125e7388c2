// Package enginetest tests that an implementation of storage.Engine keeps the contract of that interface.
package enginetest

import (
	"testing"

	"github.com/ringd/ringd/storage"
)

// Subject is an engine implementation under test, with the hooks to open, reopen and crash it.
type Subject struct {
	// Open returns an empty engine, on a disk of its own.
	Open func(t *testing.T) storage.Engine
	// Reopen opens the data of a closed engine again.
	Reopen func(t *testing.T, closed storage.Engine) storage.Engine
	// Crash simulates a loss of power. It returns an engine that was opened on exactly what had
	// been synced. The crashed engine is not used any more.
	Crash func(t *testing.T, e storage.Engine) storage.Engine
	// Checkpoint makes a checkpoint and opens it. It is nil if the engine has no checkpoints.
	Checkpoint func(t *testing.T, e storage.Engine) storage.Engine
}

// Run runs the suite.
func Run(t *testing.T, s Subject) {
	for _, c := range []struct {
		name string
		test func(*testing.T, Subject)
	}{
		{"visible at once", testVisible},
		{"operations in order", testOrderInBatch},
		{"range deletes", testDeleteRange},
		{"an empty range deletes nothing", testEmptyRange},
		{"empty values", testEmptyValue},
		{"get copies", testGetCopies},
		{"batches are used again", testBatchReuse},
		{"scan in order", testScanOrder},
		{"scan backwards", testScanReverse},
		{"scan stops", testScanStops},
		{"scan sees one state", testScanIsStable},
		{"scan without a range", testScanEmpty},
		{"snapshots don't change", testSnapshot},
		{"closed snapshots", testSnapshotClosed},
		{"random operations against a model", testModel},
		{"acknowledged is durable", testDurable},
		{"a wait covers the batches before", testWaitCoversEarlier},
		{"an empty batch waits for those before", testEmptyBatch},
		{"a commit is waited for many times", testWaitAgain},
		{"filled ranges", testFill},
		{"a crash after filled ranges", testCrashAfterFill},
		{"close and reopen", testReopen},
		{"after close", testClosed},
		{"close during a scan", testCloseDuringScan},
		{"concurrent use", testConcurrent},
		{"checkpoint", testCheckpoint},
	} {
		t.Run(c.name, func(t *testing.T) { c.test(t, s) })
	}
}
