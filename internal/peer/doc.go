// Package peer carries messages between the members of a cluster. A member has a stream to each
// other member for clients' requests, one more for anti-entropy and rebalancing, and connections
// for the raft log. Rare requests, such as joining, are gRPC calls of their own.
//
// A stream is a TCP connection of its own. It is *direct*, without gRPC, unless a proxy passes only
// HTTP/2. Two members share one stream for their clients' requests. All messages that wait
// for a stream are sent in one frame, and small messages overtake large ones. Package wire encodes
// the messages and frames. DESIGN.md has the reasons.
//
// The caller creates its gRPC server with [Config.ServerOptions], passes direct connections on that
// server's port to [Transport.ServeDirect], and calls [Transport.Handle] before it serves. The
// caller's callbacks must not block. After [Transport.Close], nothing of the transport runs any
// more.
package peer
