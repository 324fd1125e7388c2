// Package clustertest starts clusters inside the process of a test, as any program would. Package membertest
// starts single members, for tests that reach into them. Package proctest starts clusters of real processes.
package clustertest

import (
	"context"
	"testing"

	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/wait"
)

// Start starts a cluster in a temporary directory, and returns when it serves. The cluster ends with the test.
func Start(t testing.TB, config devcluster.Config) *devcluster.Cluster {
	t.Helper()
	config.Dir = t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 2*wait.Within)
	defer cancel()
	cluster, err := devcluster.Start(ctx, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Errorf("closing the cluster: %v", err)
		}
	})
	return cluster
}
