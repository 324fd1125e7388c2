package member_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func TestBackgroundWorkYieldsOnlyWhileThereAreClients(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 3)
	other := c.Members[1]
	wait.Until(t, "a replica to yield", func() bool {
		expect.NoError(t, expect.ErrOf(c.Members[0].Coordinator.Get(t.Context(), replica.Get{
			Key:     replica.Key{Type: "default", Bucket: "b", Key: "k"},
			Options: replica.Options{R: replica.All, Timeout: time.Minute},
		})))
		return other.Yielder().IsEnabled()
	})
	wait.Until(t, "the replica to stop yielding", func() bool { return !other.Yielder().IsEnabled() })
}
