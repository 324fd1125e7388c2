package feed

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// crashedActors returns a vector of n actors, from the given one on.
func crashedActors(first, n int) (v causal.Vector) {
	for i := range n {
		v = append(v, causal.Entry{Actor: causal.Actor(1<<60 + first + i), Counter: 100})
	}
	return v
}

// Each reader gets its own position back, whether it is behind or ahead of the others.
func TestSharedPositionsAreExact(t *testing.T) {
	const readers = 2000
	random, limit := rand.New(rand.NewPCG(1, 2)), noLimit()
	member := NewChangeWaiter(nil, limit)
	var told causal.Vector
	var wanted []replica.Position
	var tables []*PositionTable
	unshared := 0
	for i := range readers {
		actor := causal.Actor(1 + random.Uint64N(40))
		goal := slices.DeleteFunc(told.Clone(), func(e causal.Entry) bool { return e.Actor == actor })
		goal = goal.With(causal.Dot{Actor: actor, Counter: random.Uint64N(4)})
		at := replica.Position{Told: told, At: int64(i), Pass: replica.Pass{Goal: goal, Key: "k"}}
		table := member.newPositionTable(smallSource)
		if err := table.Set(0, at); err != nil {
			t.Fatal(err)
		}
		wanted = append(wanted, at)
		tables = append(tables, table)
		unshared += vectorBytes(at)
		told = goal
	}
	if limit.Used() == 0 || limit.Used() > int64(unshared/8) {
		t.Errorf("the limit counts %d bytes for vectors of %d", limit.Used(), unshared)
	}
	for i, table := range tables {
		if got := table.Get(0); !slices.Equal(replica.AppendPosition(nil, got), replica.AppendPosition(nil, wanted[i])) {
			t.Fatalf("position %d is %v, want %v", i, got, wanted[i])
		}
		table.Clear()
	}
	if limit.Used() != 0 {
		t.Errorf("%d bytes are left", limit.Used())
	}
}

// memberWithLimit returns a member whose readers' positions may take the given number of bytes.
func (b bench) memberWithLimit(bytes int64) (func(*streamOf), *memory.Limit) {
	link, _ := b.newMember()
	limit := memory.Unpooled(bytes)[memory.FeedPositions]
	waits := NewChangeWaiter(link, limit)
	return func(r *streamOf) { r.waits = waits }, limit
}

func TestAllKindsOfReadersShareTheMemoryOfOldActors(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.crashed = crashedActors(0, 500)
		atMember, limit := b.memberWithLimit(1) // only readers that share everything get past this limit
		readers := []*streamOf{b.follow(b.T, smallSource, "", atMember)}
		once := limit.Used()
		for _, group := range []string{"", "", "h", "i"} {
			b.change(1)
			readers = append(readers, b.follow(b.T, smallSource, group, atMember))
		}
		p := b.poller(b.T, "a")
		atMember(p.streamOf)
		p.catchUp()
		time.Sleep(2 * renewAllEvery)
		if once < 8*500*entryBytes || limit.Used() != once {
			b.Errorf("the limit counts %d bytes for one reader, and %d for all", once, limit.Used())
		}
		for _, r := range readers {
			b.must(r.finish(b.T))
			wantHandledOnce(b.T, 4*8, r)
		}
		if limit.Used() != 0 {
			b.Errorf("%d bytes are left", limit.Used())
		}
	})
}

func TestReaderIsRefusedWhileOtherPositionsFillTheLimit(t *testing.T) {
	onBench(t, "", func(b bench) {
		atMember, _ := b.memberWithLimit(100 << 10)
		withActors := func(first, n int) func(*streamOf) {
			return func(r *streamOf) {
				atMember(r)
				r.from = map[ring.PartitionID]replica.Position{0: {Told: crashedActors(first, n)}}
			}
		}
		b.crashed = crashedActors(0, 1)
		large := b.follow(b.T, smallSource, "", withActors(0, 10_000))
		err := b.follow(b.T, smallSource, "", withActors(20_000, 20)).finish(b.T)
		if replica.KindOf(err) != replica.KindOverloaded || !strings.Contains(err.Error(), "--memory") {
			b.Errorf("got %v", err)
		}
		b.must(b.follow(b.T, smallSource, "", atMember).finish(b.T))
		otherUser := smallSource
		otherUser.Tenant++
		b.must(b.follow(b.T, otherUser, "", withActors(20_000, 20)).finish(b.T))
		b.must(large.finish(b.T))
		b.must(b.follow(b.T, smallSource, "", withActors(20_000, 20)).finish(b.T))
	})
}

func TestBatchesBoundTheirPositions(t *testing.T) {
	onBench(t, "", func(b bench) {
		b.crashed = crashedActors(0, batchBytes/entryBytes/2)
		var positions []int
		b.follow(b.T, smallSource, "", func(r *streamOf) {
			r.onBatch = func(batch Batch) { positions = append(positions, len(batch.Positions)) }
		})
		synctest.Wait()
		b.locked(func() {
			if len(positions) < 4 || slices.Max(positions) != 2 {
				b.Errorf("the batches have %v positions", positions)
			}
		})
	})
}
