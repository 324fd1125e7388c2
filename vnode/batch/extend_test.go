package batch_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/batch"
)

// After a crash or a clean stop, growing records have the values of the last batch, however often the journal has wrapped.
func TestExtendMeansSet(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	engine := simstore.New()
	want := make(map[string]string)
	for range 300 {
		b := batch.New[string]()
		b.OpenJournal(0, rng.IntN(6))
		var records [4]batch.Growing
		for i := range records {
			key := fmt.Sprint("p", i)
			records[i] = batch.Growing{Key: []byte(key), Value: []byte(want[key])}
		}
		for range rng.IntN(30) {
			b.Begin(engine)
			for range 1 + rng.IntN(3) {
				g := &records[rng.IntN(len(records))]
				changeGrowing(rng, b, g)
				want[string(g.Key)] = string(g.Value)
			}
			if rng.IntN(50) == 0 {
				b.CloseJournal()
			}
			made, _, _ := b.End()
			apply(t, engine, made)
		}
		mustRecover(t, engine)
		maps.DeleteFunc(want, func(_, value string) bool { return value == "" })
		if got := everything(t, engine); !maps.Equal(got, want) {
			t.Fatalf("the engine has\n%q, want\n%q", got, want)
		}
	}
}

func changeGrowing(rng *rand.Rand, b *batch.Batcher[string], g *batch.Growing) {
	switch rng.IntN(12) {
	case 0:
		g.Value = nil
		b.SetGrowing(g)
	case 1:
		g.Value = fmt.Append(g.Value[:0], rng.Uint64())
		b.SetGrowing(g)
	default:
		g.Value = fmt.Append(g.Value, rng.Uint64())
		b.Extend(g)
	}
}
