package pebblestore

import "testing"

// The log waits before the next sync after one that many writes shared, and not if the next client would only have
// to wait for it.
func TestSyncDelayWhileMuchIsWritten(t *testing.T) {
	var d syncDelay
	for _, c := range []struct {
		operations int
		waits      bool
	}{{0, false}, {busyOperations - 1, false}, {busyOperations, true}, {1, false}, {10 * busyOperations, true}} {
		d.wrote(c.operations)
		if got := d.next() > 0; got != c.waits {
			t.Errorf("after %d operations it waits: %v", c.operations, got)
		}
	}
}

func TestNoSyncDelayOnManyCores(t *testing.T) {
	d := syncDelay{cores: 8}
	d.wrote(10 * busyOperations)
	if got := d.next(); got != 0 {
		t.Errorf("the log waits for %v", got)
	}
}
