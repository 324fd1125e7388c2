// Package member puts the parts of one ringd process together: the data directory and the store, the vnodes, the
// cluster node, and the services for clients and other members. The protocols are step machines in other packages.
// This package drives them with goroutines, timers and the network.
//
// The main types are:
//   - Member owns all parts. It implements api.Backend, through which requests of clients arrive.
//   - admitter decides whether a request begins, waits or is refused.
//   - coordinator carries out a request. For each one, a flight drives an op of package quorum.
//   - handler receives the messages of other members.
//   - services passes calls to the members that run their services, and local lets a program reach its own member.
//   - keeper drives the background work that package upkeep decides on.
//   - transfers drives the ops of package handoff, and limits their rate.
//
// The member counts its requests (observe.go), and gives readings of itself (read.go) to package monitor.
//
// The caller of [Start] has to watch [Member.Failed], and to call [Member.Close] once.
package member
