// Package e2e has the tests and benchmarks that run ringd and ringctl as real processes. "make e2e" runs the tests.
// Package internal/testing/proctest builds the programs, and starts the clusters.
package e2e
