package rawsock

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// HasHungUp reports whether the peer has reset the connection or closed its sending side, even if
// bytes are still unread. It reports false if conn is not a socket.
func HasHungUp(conn net.Conn) (has bool) {
	withSocket(conn, func(fd uintptr) {
		ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		has = ready > 0
	})
	return has
}

// SinceLastSend returns how long ago the kernel last sent data over a TCP connection or, if it has
// sent none, established the connection. It reports false if that is unknown.
func SinceLastSend(conn net.Conn) (since time.Duration, ok bool) {
	withSocket(conn, func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			since = time.Duration(info.Last_data_sent) * time.Millisecond
			ok = true
		}
	})
	return since, ok
}

// withSocket calls use() if conn is an open socket.
func withSocket(conn net.Conn, use func(fd uintptr)) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(use)
	}
}
