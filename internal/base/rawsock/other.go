//go:build !linux

package rawsock

import (
	"net"
	"time"
)

// Supported reports whether Wrap has an effect on this system.
const Supported = false

// Wrap returns conn.
func Wrap(conn net.Conn) net.Conn { return conn }

// Bound does nothing.
func Bound(net.Conn, int, time.Duration) error { return nil }

// HasHungUp reports false.
func HasHungUp(net.Conn) bool { return false }

// SinceLastSend reports false.
func SinceLastSend(net.Conn) (time.Duration, bool) { return 0, false }
