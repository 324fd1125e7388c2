package turns

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestATimeoutPassesOnOnlyTheKeysThatAreFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queues[string, struct{}]
		began := time.Now()
		// wait queues a request, and returns when its wait ends.
		wait := func(timeout time.Duration, keys ...string) <-chan time.Duration {
			ended := make(chan time.Duration, 1)
			go func() {
				end, _ := q.AwaitAlone(keys, began.Add(timeout))
				end()
				ended <- time.Since(began)
			}()
			synctest.Wait()
			return ended
		}
		end, _ := q.AwaitAlone([]string{"held"}, began)
		time.AfterFunc(time.Minute, end)
		wait(time.Second, "held", "free", "held")
		held, free := wait(time.Hour, "held"), wait(time.Hour, "free")
		if got := <-free; got != time.Second {
			t.Errorf("the free key was reserved after %v", got)
		}
		if got := <-held; got != time.Minute {
			t.Errorf("the held key was reserved after %v", got)
		}
	})
}
