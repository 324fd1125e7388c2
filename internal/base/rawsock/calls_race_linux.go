//go:build race

package rawsock

import "syscall"

// Only the ordinary calls tell the race detector which bytes they touch, and that a write happens before its read.

func read(fd int, p []byte) (int, error)  { return syscall.Read(fd, p) }
func write(fd int, p []byte) (int, error) { return syscall.Write(fd, p) }
