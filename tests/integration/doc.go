// Package integration and its subfolders have the tests of clusters that run inside the test's process.
// "make integration" runs them under the race detector. Package internal/testing/clustertest starts such a cluster.
// Package internal/testing/membertest starts single members, for tests that reach into them.
package integration
