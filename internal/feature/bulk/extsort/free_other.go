//go:build !linux

package extsort

import "math"

// freeBytes reports unlimited space, because it is only measured on Linux.
func freeBytes(string) int64 { return math.MaxInt64 }
