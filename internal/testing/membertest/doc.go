// Package membertest starts members one by one in the process of a test, and lets the test reach into
// them. Choose it if the test needs a member before its first commit, TLS and accounts, lost messages,
// or a look at a store. A test that only needs a running cluster and its clients uses clustertest.
//
//   - [Start] and its variants start one member. [Stop] checks that it has released everything.
//   - [StartCluster] starts members that have a [Filter], which takes their messages.
//   - [StartSecured] starts a member with TLS and accounts.
//
// Each member ends with its test. The other functions make requests that tests of several features share.
package membertest
