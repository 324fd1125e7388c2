package topic

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/peer/peerpb"
)

// BenchmarkInterests shows what the subscriptions of other members cost a member: their memory, the time to learn them,
// and the time to route a message that one of them matches.
func BenchmarkInterests(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for _, form := range []string{"users.%07d.inbox", "users.%07d.*", "*.%07d.inbox"} {
		for _, n := range []int{1000, 100_000, 1_000_000} {
			b.Run(fmt.Sprintf(form+"/%d", 0, n), func(b *testing.B) {
				h := NewHub(Config{Memory: memory.Unpooled(512 << 20)})
				o := &deliveryLink{mailbox: h.openMailboxLocked(), interests: make(map[interestKey]*interest)}
				before, began := heap(), time.Now()
				for i := range n {
					if err := h.applyLocked(o, &peerpb.Interest{Pattern: fmt.Appendf(nil, form, i), Subscribers: 1}); err != nil {
						b.Fatal(err)
					}
				}
				learned, bytes, messages := time.Since(began), heap()-before, [][]byte{nil}
				for i := 0; b.Loop(); i++ {
					if got, _ := h.Publish(Batch{Topic: fmt.Appendf(nil, "users.%07d.inbox", i*7919%n), Messages: messages}, nil); got != 1 {
						b.Fatalf("%d receivers", got)
					}
					h.takeLocked(o.mailbox, func([]mailboxItem) {})
				}
				began = time.Now()
				h.closeDeliveryLink(o)
				b.ReportMetric(float64(time.Since(began))/float64(n), "ns/forget")
				b.ReportMetric(float64(learned)/float64(n), "ns/learn")
				b.ReportMetric(bytes/float64(n), "B/interest")
			})
		}
	}
}
