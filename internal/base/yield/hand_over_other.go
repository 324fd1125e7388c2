//go:build !linux

package yield

import "runtime"

// handOver lets the goroutines run that are ready. It does not make Go poll the network.
func handOver() { runtime.Gosched() }
