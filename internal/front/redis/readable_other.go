//go:build !unix

package redis

import "net"

// isReadable can't tell here. So a client that hangs up at the moment of its wake-up may take an element with it.
func isReadable(net.Conn) bool { return false }
