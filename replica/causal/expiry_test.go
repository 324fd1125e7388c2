package causal_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// The first write has a timestamp that is far ahead of its own expiry.
func TestExpiredSiblingFromAFastClockHidesNoLaterWrite(t *testing.T) {
	stamp := func(ms int64) causal.HLC { return causal.HLC(0).Next(time.UnixMilli(ms)) }
	o := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Time: stamp(50_000), Expiry: 4000})
	later := causal.Sibling{Dot: causal.Dot{Actor: 2, Counter: 1}, Time: stamp(10_000), Expiry: 14_000}
	got := causal.Write(o, causal.Context{}, later).Current(11_000).Siblings
	if len(got) != 1 || got[0].Dot != later.Dot {
		t.Errorf("got %+v, want only %v", got, later.Dot)
	}
}
