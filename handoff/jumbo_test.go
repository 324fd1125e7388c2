package handoff_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
)

// sizing is a throttle that delays nothing, and allows messages of so many bytes.
type sizing int

func (sizing) Take(time.Time, int) time.Duration { return 0 }

func (s sizing) MessageBytes(time.Time) int { return int(s) }

// TestJumboMessages checks which moves send large messages, and that all objects arrive either way.
func TestJumboMessages(t *testing.T) {
	for _, test := range []struct {
		name             string
		keys, valueBytes int
		bytesPerSecond   int
		transfers        int
		isFast           bool // the move before was
		allowed          sizing
		leastMB, belowMB float64 // of the largest message
	}{
		{"large objects", 300, 50 << 10, 100 << 20, 8, false, 32 << 20, 4, 6},
		{"many transfers", 150, 50 << 10, 100 << 20, 16, false, 32 << 20, 2, 3.5},
		{"very many transfers", 150, 50 << 10, 100 << 20, 128, false, 32 << 20, 0, 0.3},
		{"a low rate", 150, 50 << 10, 100 << 20, 8, true, 512 << 10, 0, 0.3},
		{"a slow link", 150, 50 << 10, 1 << 20, 8, false, 32 << 20, 0, 0.3},
		{"a link that has become slow", 150, 50 << 10, 1 << 20, 8, true, 32 << 20, 4, 6},
		{"small objects", 11000, 100, 100 << 20, 8, true, 32 << 20, 1.1, 1.4},
		{"small objects on a slow link", 3000, 100, 256 << 10, 8, false, 32 << 20, 0, 0.1},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			for i := range test.keys {
				c.put("A", fmt.Sprintf("k%04d", i), strings.Repeat("x", test.valueBytes), nil)
			}
			var sizes []float64
			c.intercept = func(_ *host, m replica.Message) replica.Message {
				if transfer, ok := m.(replica.Transfer); ok {
					if transfer.Move == 0 {
						t.Errorf("a comparison had to bring %d objects", len(transfer.Items))
					}
					size := 0
					for _, item := range transfer.Items {
						size += len(item.Object)
					}
					sizes = append(sizes, float64(size)/(1<<20))
					c.now = c.now.Add(time.Duration(size) * time.Second / time.Duration(test.bytesPerSecond))
				}
				return nil
			}
			config := handoff.MoveConfig{
				Move: c.beginMove(1, "A", "F", false), Replicas: 3, Leaves: replica.Leaves(partitions), Transfers: test.transfers,
				Sending: handoff.Sending{Throttle: test.allowed}, IsFast: test.isFast,
			}
			move := handoff.NewMove(config)
			if err := c.run(c.host("A"), move); err != nil {
				t.Fatal(err)
			}
			if want := test.bytesPerSecond > 2<<20; move.WasFast() != want {
				t.Errorf("WasFast is %v", !want)
			}
			if largest := slices.Max(sizes); largest < test.leastMB || largest >= test.belowMB {
				t.Errorf("the messages have %.2f MiB", sizes)
			}
			if c.objects("F") != c.objects("A") {
				t.Error("the new owner has other records than the old one")
			}
		})
	}
}
