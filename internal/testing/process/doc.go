// Package process is the one harness for real ringd processes. It builds the programs ([Build]),
// starts, signals and stops members ([Process]), forms a cluster of them ([BootstrapArgs]), and runs
// ringctl ([Ctl]). All processes end with the one that started them.
//
// The package returns errors, and judges nothing. Its callers say what a failure means: proctest
// fails a test, jepsen's package cluster breaks members on purpose, and the benchmarks measure them.
package process
