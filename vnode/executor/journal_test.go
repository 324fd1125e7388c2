package executor_test

import (
	"sync"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/executor"
)

// putTogether has the executors make batches with puts of several partitions. It returns their dots once they are durable.
func putTogether(t *testing.T, pool *executor.Pool, engine *gated, puts int) []causal.Dot {
	t.Helper()
	dots := make([]causal.Dot, puts)
	var committed sync.WaitGroup
	for i := range puts {
		p, m := put(i)
		committed.Add(1)
		if err := pool.Submit(replica.Envelope{From: self, To: self, Epoch: epoch, Partition: p, Message: m}, func(a replica.Envelope) {
			if prepared, ok := a.Message.(replica.Prepared); ok {
				dots[i] = decode(t, prepared.Object).Siblings[0].Dot
			} else {
				committed.Done()
			}
		}); err != nil {
			t.Fatal(err)
		}
	}
	close(engine.gate)
	committed.Wait()
	return dots
}

func hasJournal(t *testing.T, engine storage.Reader) (found bool) {
	t.Helper()
	all := storage.JournalsRange()
	if err := engine.Scan(all.Lower, all.Upper, func(_, _ []byte) bool { found = true; return false }); err != nil {
		t.Fatal(err)
	}
	return found
}

// TestCountersOutlastACrashInTheJournal: after a crash, each vnode has seen exactly the writes that it coordinated, even
// with another number of executors. A clean stop leaves no journal.
func TestCountersOutlastACrashInTheJournal(t *testing.T) {
	const puts = 10 * partitions
	c, engine := config(t, 1), newGated()
	c.SyncsMax, c.StepMax = 1, 8
	pool, err := executor.Open(c, engine)
	if err != nil {
		t.Fatal(err)
	}
	dots := putTogether(t, pool, engine, puts)
	crashed := copyOf(t, engine)
	if err := pool.Close(); err != nil {
		t.Fatal(err)
	}
	if before, after := hasJournal(t, crashed), hasJournal(t, engine); !before || after {
		t.Errorf("there is a journal: %v before the stop, %v after it", before, after)
	}

	c = config(t, 2)
	c.Executors++
	if pool, err = executor.Open(c, crashed); err != nil {
		t.Fatal(err)
	}
	for i := range partitions {
		p, m := put(i)
		answer, _ := ask(t, pool, p, replica.Read{Key: m.Write.Key, Full: true}, nil).(replica.ReadAnswer)
		if answer.Seen.Get(dots[i].Actor) != puts/partitions {
			t.Errorf("partition %d has seen %v, want %d writes of actor %d", p, answer.Seen, puts/partitions, dots[i].Actor)
		}
	}
	if err := pool.Close(); err != nil {
		t.Fatal(err)
	}
}

// copyOf returns a new engine with the same keys.
func copyOf(t *testing.T, engine storage.Reader) *simstore.Store {
	t.Helper()
	var b storage.Batch
	copied, all := simstore.New(), storage.AllRange()
	err := engine.Scan(all.Lower, all.Upper, func(key, value []byte) bool { b.Set(key, value); return true })
	if err == nil {
		_, err = copied.Apply(&b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return copied
}
