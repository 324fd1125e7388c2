//go:build !linux

package extsort

import "math"

// freeBytes knows no limit on this system.
func freeBytes(string) int64 { return math.MaxInt64 }
