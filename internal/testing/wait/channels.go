package wait

import (
	"testing"
	"time"
)

// Receive returns the next value of a channel. After a minute, the test fails.
func Receive[T any](t *testing.T, what string, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(Within):
		t.Fatalf("timed out waiting for %s", what)
	}
	return v
}

// Async calls f in a goroutine, and returns a channel for its result.
func Async[T any](f func() T) <-chan T {
	result := make(chan T, 1)
	go func() { result <- f() }()
	return result
}
