package store

import (
	"testing"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/keyset"
	"github.com/ringd/ringd/replica"
)

// The cluster has lost the root of a large key, but not its pages. They last until a slow salvage has read them.
func TestSalvageKeepsThePagesThatItReads(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.collect()
		id := keyset.Of(command.Key{Name: "list"})
		c.expect(repeated("rpush list", "%01000d", 0, 2500), "2500")
		time.Sleep(2 * searchAfter)
		old := OldKeyset{Value: storedIn(c.liveKeys()[id.Key()]).value}
		old.Read = func(replica.Key) (causal.Object, error) {
			time.Sleep(time.Second)
			return causal.Object{}, nil
		}
		c.mu.Lock()
		delete(c.mu.keys, id.Key())
		c.mu.Unlock()
		counts, err := c.members[gateway].store.Salvage(t.Context(), id, old, true) // its cache is empty
		c.must(err)
		c.equal("counts", counts, SalvageCounts{Written: 1})
		time.Sleep(2 * keepFor)
		c.expect("lrange list 0 -1", repeated("", "%01000d", 0, 2500)[1:])
	})
}
