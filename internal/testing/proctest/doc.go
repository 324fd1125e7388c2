// Package proctest starts real ringd processes for tests, and runs ringctl against them. The
// processes listen on free ports of 127.0.0.1, keep their data in the test's directory, and end
// with the test. Package process does the work, and this one fails the test if that goes wrong.
//
// Start returns a cluster that serves. A test whose members differ describes each with New, and
// calls Bootstrap. The programs are built into .testbin, where all packages of tests share them.
package proctest
