package executor_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/executor"
)

// stalling is an engine that needs three seconds to take a batch.
type stalling struct{ *gated }

func (s stalling) Apply(b *storage.Batch) (storage.Commit, error) {
	time.Sleep(3 * time.Second)
	return s.gated.Apply(b)
}

func TestAnswersSayWhereTheirTimeWent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine, c := stalling{newGated()}, config(t, 1)
		c.Executors = 1
		pool, err := executor.Open(c, engine)
		if err != nil {
			t.Fatal(err)
		}
		defer pool.Close()
		time.Sleep(time.Minute)
		var spent [2]replica.Spent // of each write's last answer
		for i := range spent {
			_, m := put(i)
			err := pool.Submit(replica.Envelope{From: self, To: self, Epoch: epoch, Partition: 3, Message: m}, func(a replica.Envelope) { spent[i] = a.Spent })
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if u := pool.Usage(); u.Queued != 1 || u.Unsynced < 2*time.Second {
			t.Errorf("while the engine stalls: %+v", u)
		}
		time.Sleep(8 * time.Second)
		close(engine.gate)
		synctest.Wait()
		if want := [2]replica.Spent{{Disk: 10 * time.Second}, {Queue: 2 * time.Second, Disk: 7 * time.Second}}; spent != want {
			t.Errorf("got %+v, want %+v", spent, want)
		}
		if u := pool.Usage(); u.Requests != 2 || u.QueueTime != 2*time.Second || u.Unsynced != 0 {
			t.Errorf("afterwards: %+v", u)
		}
	})
}
