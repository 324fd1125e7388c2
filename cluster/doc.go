// Package cluster keeps the cluster state the same on all members, and tracks which members are up.
// It contains the code with which a member starts, joins and leaves, and connects these packages:
//   - state defines the state and its commands;
//   - raftlog replicates the commands;
//   - gossip finds out who is up;
//   - datadir keeps the member's files.
//
// A caller opens a datadir.Dir, creates a Node with New, routes the calls of other members to
// Node.HandleCall, and calls Node.Start. It must shut the member down when Node.Failed delivers an
// error.
//
// A Node consists of components, which node.go lists, starts and stops. Each exported method of
// Node is in the file of the component that implements it.
package cluster
