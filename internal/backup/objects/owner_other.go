//go:build !unix

package objects

import "os"

// handOver does nothing, because new files inherit the rights of their directory.
func (dir) handOver(string) {}

// inherit does nothing, for the same reason.
func inherit(*os.File, os.FileInfo) {}
