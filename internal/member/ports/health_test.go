package ports

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/health"
)

func TestOnlyStalledHealthCallsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLimitedHealth(health.NewServer())
		served, oldest := h.await(t.Context()), h.await(t.Context())
		h.arrived(served)
		for range healthAwaitedMax - 1 {
			h.await(t.Context())
		}
		newest := h.await(t.Context())
		ended := func() []bool { return []bool{served.Err() != nil, oldest.Err() != nil, newest.Err() != nil} }
		equal(t, "ended at once", ended(), []bool{false, true, false})
		time.Sleep(handshakeWithin + time.Second)
		equal(t, "ended later", ended(), []bool{false, true, true})
	})
}
