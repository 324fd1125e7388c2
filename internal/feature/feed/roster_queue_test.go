package feed

import (
	"strings"
	"testing"
	"time"
)

func TestManyReadersKeepTheirLeases(t *testing.T) {
	onBench(t, "with slow disks", func(b bench) {
		const members, readersEach, seconds = 3, 30, 30
		b.gets(shop, 0)
		var readers []*streamOf
		writes := 0
		for m := range members {
			_, waits := b.newMember()
			takes := time.Duration(20+5*m) * time.Millisecond // the first member is closest to the roster
			for range readersEach {
				readers = append(readers, b.join(shop, true, func(r *streamOf) {
					r.waits = waits
					r.fate = func(request string) injectedFault {
						if strings.HasPrefix(request, "write") && strings.HasSuffix(request, rosterName) {
							writes++
						}
						return injectedFault{delay: takes}
					}
				}))
				time.Sleep(heartbeatEvery / readersEach)
			}
		}
		time.Sleep(seconds * time.Second)
		for i, r := range readers {
			if len(r.ended) > 0 {
				b.Fatalf("reader %d has ended: %v", i, <-r.ended)
			}
		}
		b.locked(func() {
			if heartbeats := len(readers) * seconds; writes > heartbeats {
				b.Errorf("%d writes for %d heartbeats", writes, heartbeats)
			}
		})
	})
}
