package ports

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestWaitsForItsName: the member keeps looking up a host name that is still unknown, and reports the delay once.
func TestWaitsForItsName(t *testing.T) {
	asked := 0
	_, err := Lookup(t.Context(), "unknown.invalid", 3*nameEvery, func(error) { asked++ })
	if err == nil || asked != 1 {
		t.Errorf("%v, told %d times", err, asked)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := Resolve(ctx, slog.New(slog.DiscardHandler), "listen", "unknown.invalid:1"); err == nil || !strings.Contains(err.Error(), "--listen unknown.invalid:1") {
		t.Error(err)
	}
}
