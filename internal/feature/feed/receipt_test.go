package feed

import (
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// pollerOfOldCluster returns a reader that has caught up in a cluster with the given number of ended actors.
func (b bench) pollerOfOldCluster(actors int) *pollerOf {
	b.crashed = crashedActors(0, actors)
	b.change(1)
	p := b.poller(b.T, "a")
	p.catchUp()
	return p
}

func (b bench) storedPosition(p ring.PartitionID) replica.Position {
	at, err := b.keysOf(b.T, "g").loadPosition(b.Context(), p)
	b.must(err)
	return at
}

func TestReceiptsHoldOnlyWhatHasChanged(t *testing.T) {
	for name, changes := range map[string]uint64{"passes of one page": 1, "passes of several pages": 200} {
		onBench(t, name, func(b bench) {
			p := b.pollerOfOldCluster(500)
			b.crashed = crashedActors(0, 501)
			b.change(changes)
			for got := (PollResult{}); !got.CaughtUp; {
				got = p.handle()
				if len(got.Receipt) > 1000 {
					b.Fatalf("a receipt has %d bytes", len(got.Receipt))
				}
			}
			p.leave()
			wantHandledOnce(b.T, 8*int(1+changes), p.streamOf)
			want := b.crashed.With(causal.Dot{Actor: liveActor, Counter: 2 + changes})
			if got := b.storedPosition(3).Told; !got.Equal(want) {
				b.Errorf("the stored position has %d of %d entries, or outdated ones", len(got), len(want))
			}
		})
	}
}

// Joining them with the stored ones would only cost reads.
func TestReceiptsOfAYoungClusterHoldWholePositions(t *testing.T) {
	onBench(t, "", func(b bench) {
		const actors = 3
		p := b.pollerOfOldCluster(actors)
		b.change(1)
		receipt, err := b.groups().decodePollToken(p.id(), p.Reader, p.handle().Receipt)
		b.must(err)
		if got := len(receipt.positions[3].Told); got != actors+1 || receipt.isPartial {
			b.Errorf("the position has %d entries; partial: %v", got, receipt.isPartial)
		}
	})
}

func TestReceiptsOfAFirstReadingAreBounded(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.crashed = crashedActors(0, 10_000)
		b.change(1)
		p := b.poller(b.T, "a")
		if n := len(p.handle().Receipt); n > tokenBytesMax {
			b.Errorf("the receipt has %d bytes", n)
		}
		p.catchUp()
		wantHandledOnce(b.T, 8, p.streamOf)
	})
}
