// Package member puts the parts of one ringd process together: the data directory and the store, the vnodes, the
// cluster node, and the services for clients and other members. The protocols are step machines in other packages.
// This package drives them with goroutines, timers and the network.
//
// A Member consists of parts, each with its own state. They share a foundation, and newMember gives each the other parts
// that it needs. start.go opens them in order, features.go lists the work that they do then, and stop.go closes them.
//   - access has the certificates and the guard, and servers takes connections.
//   - admitter decides whether a request begins, waits or is refused.
//   - coordinator carries out a request. For each one, a flight drives an op of package quorum.
//   - handler receives the messages of other members.
//   - Store has the store and the vnodes, and watches the disk. LargeCollections searches that store.
//   - services passes calls to the members that run their services.
//   - keeper drives the background work that package upkeep decides on. Its transfers drive the ops of package handoff.
//   - TimeOfDay compares the clocks, and elastic has the member join and leave by itself.
//   - observer counts requests (observe.go), and gives readings of the member (read.go) to package monitor.
//
// Member itself implements api.Backend and request.Member, through which the requests of clients arrive.
//
// The caller of [Start] has to watch [Member.Failed], and to call [Member.Close] once.
package member
