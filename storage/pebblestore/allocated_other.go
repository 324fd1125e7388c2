//go:build !linux

package pebblestore

import "io/fs"

// allocatedTo returns how much of the disk a file takes. Pebble allocates space in advance only on Linux.
func allocatedTo(info fs.FileInfo) uint64 { return uint64(info.Size()) }
