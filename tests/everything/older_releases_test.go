//go:build nightly

package everything

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/released"
)

// TestOlderReleases opens what the releases before the last one have stored. TestEverything does so for the last one.
func TestOlderReleases(t *testing.T) {
	programs := build(t)
	var operations []operation
	for _, commit := range released.All {
		if commit == released.Last {
			continue
		}
		operations = append(operations, operationsFrom(commit)...)
		if !released.Before(commit, released.Sites) {
			testSitesFrom(t, programs, commit)
		}
	}
	testOperations(t, programs, operations)
}
