//go:build unix

package redis

import (
	"net"
	"syscall"
)

// isReadable reports whether a read would find bytes, the end of the connection or an error. It does not block.
func isReadable(conn net.Conn) (is bool) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { // Go's sockets are non-blocking
			_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
			is = err != syscall.EAGAIN
		})
	}
	return is || err != nil
}
