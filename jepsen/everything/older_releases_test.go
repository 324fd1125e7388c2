//go:build nightly

package everything

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/released"
)

// TestOlderReleases does with the other releases what TestEverything does with the last one.
func TestOlderReleases(t *testing.T) {
	programs := build(t)
	var operations []operation
	for _, commit := range released.All {
		if commit != released.Last {
			testUpgrades(t, programs, commit)
			operations = append(operations, operationsFrom(commit)...)
		}
	}
	testOperations(t, programs, operations)
}
