// Package connlimit bounds how many connections a server has accepted. Each connection is an open
// file. A process that runs out of file descriptors can't write its data either.
//
// Each connection has a [Kind], and each kind has its own bound. So connections of one kind can't
// keep out those of another. A new connection is [Unused]. If there are too many unused
// connections, the oldest one from the host that has the most is closed to make room. So a
// client that connects and sends a request at once always gets in. The first request that passes
// the login turns the connection into one of a [Client] or of a [Member]. If there are too many of
// that kind already, in all, from that host or of that user, the request is refused.
package connlimit
