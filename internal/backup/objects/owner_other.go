//go:build !unix

package objects

// handOver does nothing, because new files inherit the rights of their directory.
func (dir) handOver(string) {}
