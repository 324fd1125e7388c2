// Package clustertest starts clusters inside the process of a test, as any program would. Package membertest
// starts single members, for tests that reach into them. Package proctest starts clusters of real processes.
package clustertest

import (
	"context"
	"testing"

	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/process"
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

// Metric returns the sum of a metric without labels over the named members, which must be running.
func Metric(t testing.TB, cluster *devcluster.Cluster, name string, members ...string) (sum int) {
	t.Helper()
	for _, m := range members {
		value, err := process.Metric(t.Context(), cluster.Member(m).Endpoints().HTTP, name)
		if err != nil {
			t.Fatal(err)
		}
		sum += int(value)
	}
	return sum
}
