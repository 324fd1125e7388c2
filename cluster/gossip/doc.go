// Package gossip tells a member which other members are up, and at which addresses. It wraps memberlist,
// whose messages the package internal/gossipwire encrypts and checks. Each member also gossips a few
// facts about itself ([Meta]), and its pings compare the members' clocks.
//
// What gossip reports is a hint: a dead member may count as alive for half a minute. Only the cluster
// state says who is a member.
//
// The caller owes a [Gossip] these things:
//   - It supplies the current keys and members through the functions of [Config].
//   - It runs [Gossip.Rejoin] in a goroutine. Otherwise no member is contacted, and the two sides of a
//     network partition stay apart after it has healed.
//   - After a change, it calls [Gossip.ForgetDeparted], and saves the result of [Gossip.ChangedPeers] for
//     its next start.
//   - It calls [Gossip.Close] once.
package gossip
