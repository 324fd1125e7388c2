package rawsock

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// HasHungUp reports whether the peer has reset the connection or closed its sending side, even if
// bytes are still unread. It reports false if conn is not a socket.
func HasHungUp(conn net.Conn) (has bool) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) {
		ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		has = ready > 0
	})
	return has
}
